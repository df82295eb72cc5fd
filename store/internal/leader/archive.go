package leader

import (
	"math"
	"time"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ArchiveWork is what the leader has to do for the archive. It changes only a few times for each file, so the leader
// only acts when it differs. The zero value is nothing.
type ArchiveWork struct {
	URL, Endpoint, Region string

	Copy    bool      // CopyHistory is due
	Sealed  string    // the name of the file to write; "": none
	Flush   uint64    // grows with each request to write now, while its rows wait; 0: none
	Full    bool      // the rows fill a file
	Waiting time.Time // when the oldest row was added; zero: there is none

	// The rest of the location. Without an ID, it has no identity.
	Addressing, ID, Writer string
	Term                   uint64
}

// NextArchiveWork returns the current work.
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
	}
	s.KV.View(func(t *kv.Tx) {
		oldest, added := archive.Oldest(t)
		w.Waiting = wire.Time(added)
		if oldest != 0 && oldest <= a.Flush {
			w.Flush = a.Flush
		}
	})
	return w
}

// SealedRows returns the rows of the sealed file in order, or none.
func SealedRows(s *txn.State) (rows []*orrerypb.ArchiveRow) {
	last := s.Meta.Archive.GetSealed().GetLast()
	if last != 0 && s.Knobs["write-before-seal"] {
		last = math.MaxUint64
	}
	s.KV.View(func(t *kv.Tx) { rows = archive.RowsUpTo(t, last) })
	return rows
}
