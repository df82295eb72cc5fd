package leader

import (
	"math"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Outbox returns up to limit pending chain decisions, ordered by parent execution. Each row says that a child job is to
// be triggered because its parent has ended.
func Outbox(s *txn.State, limit int) (rows []*orrerypb.OutboxRow) {
	if s.Meta.Restored.GetDrill() {
		return nil
	}
	scanFirst(s, records.ChainOutbox.Prefix, "", limit, func(value string) {
		row := new(orrerypb.OutboxRow)
		records.Decode(value, row)
		rows = append(rows, row)
	})
	return rows
}

// Notifications returns up to limit undelivered notifications with ids greater than after, oldest first.
func Notifications(s *txn.State, after uint64, limit int) (notes []*orrerypb.Notification) {
	scanFirst(s, records.Notifications.Prefix, records.Notifications.Key(after+1), limit, func(value string) {
		note := new(orrerypb.Notification)
		records.Decode(value, note)
		notes = append(notes, note)
	})
	return notes
}

// scanFirst calls fn with the first limit records that have the key prefix space, beginning at the key from.
func scanFirst(s *txn.State, space, from string, limit int, fn func(value string)) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(space, from, func(_, value string) bool {
			if limit <= 0 {
				return false
			}
			limit--
			fn(value)
			return true
		})
	})
}

// ArchiveWork is what the leader has to do to move rows of history from the state's outbox into files of the archive.
// The value is comparable and changes only a few times per file, so the leader acts only when it changes. The zero
// value means that no archive is set.
type ArchiveWork struct {
	URL, Endpoint, Region string // where the archive is stored

	Copy    bool      // the command CopyHistory should add more of the existing history to the outbox
	Sealed  string    // the name of the file whose rows are fixed and which is to be written; "" if none
	Flush   uint64    // not 0 while rows wait that a user wants written at once; grows with each such request
	Prompt  bool      // rows about accepted work wait, which are written within seconds
	Full    bool      // the outbox has enough rows to fill a file
	Waiting time.Time // when the oldest row entered the outbox; zero if the outbox is empty

	// Addressing is how the bucket is addressed. ID, Writer and Term are the archive's identity, which says who may
	// write to it; ID is "" for an archive without an identity.
	Addressing, ID, Writer string
	Term                   uint64

	SSE, SSEKMSKeyID string // the server-side encryption that writes ask for, and its key; "" if none
}

// NextArchiveWork returns what the leader currently has to do for the archive.
func NextArchiveWork(s *txn.State) ArchiveWork {
	a := s.Meta.Archive
	if a.GetLocation() == nil {
		return ArchiveWork{}
	}
	w := ArchiveWork{
		URL:      a.Location.Url,
		Endpoint: a.Location.Endpoint,
		Region:   a.Location.Region,
		Copy:     s.ArchiveLimits.MayCopy(a),
		Sealed:   a.Sealed.GetName(),
		Full:     s.ArchiveLimits.FillsFile(a),

		Addressing: a.Location.Addressing,
		ID:         a.Location.Identity.GetId(),
		Writer:     a.Location.Identity.GetWriter(),
		Term:       a.Location.Identity.GetTerm(),

		SSE:         a.Location.Sse,
		SSEKMSKeyID: a.Location.SseKmsKeyId,
	}
	s.KV.View(func(t *kv.Tx) {
		oldest, added := archive.Oldest(t)
		w.Waiting = wire.Time(added)
		if oldest != 0 && oldest <= a.Flush {
			w.Flush = a.Flush
		}
		w.Prompt = oldest != 0 && oldest <= a.Prompt
	})
	return w
}

// SealedRows returns, in order, the rows of the archive file that is to be written next. Sealing a file fixes its name
// and its rows, so that every leader writes the same file. The result is empty if no file is sealed.
func SealedRows(s *txn.State) (rows []*orrerypb.ArchiveRow) {
	last := s.Meta.Archive.GetSealed().GetLast()
	if last != 0 && s.Knobs["write-before-seal"] {
		last = math.MaxUint64
	}
	s.KV.View(func(t *kv.Tx) { rows = archive.RowsUpTo(t, last) })
	return rows
}
