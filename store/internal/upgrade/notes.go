package upgrade

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The kinds of [orrerypb.UpgradeChange]. The converter writes the first five.
const (
	WrittenKey = catalog.WrittenKey
	Limit      = "limit"     // a member that is cut off now kills the attempts that count against the key's limit
	Output     = "output"    // the key takes a parent's output, which is now only stdout, and must be whole
	Param      = "param"     // the key has {{param "NAME"}} as plain text, so the job was disabled
	Elsewhere  = "elsewhere" // the executor was a plugin of that name

	PendingCount = "pending_count" // the job was about to count working days in another way, and does not
	LostWrite    = "lost_write"    // the upgrade to 1.0.0 lost a confirmed write of the job
	LostDelete   = "lost_delete"   // likewise, of its deletion
)

// notesListed bounds the notes in one answer.
const notesListed = 100

// Notes returns the first notes that the reader of a query may see, and the number of the others.
func Notes(q txn.Query) (first []*orrerypb.UpgradeNote, more uint64) {
	q.KV.Scan(records.UpgradeNotes.Prefix, "", func(_, value string) bool {
		note := new(orrerypb.UpgradeNote)
		records.Decode(value, note)
		switch {
		case !q.Sees(note.Scope):
		case len(first) < notesListed:
			first = append(first, note)
		default:
			more++
		}
		return true
	})
	return first, more
}

// addChange adds a change to the note of a job, which need not exist.
func addChange(t *kv.Tx, job string, change *orrerypb.UpgradeChange) {
	key := records.UpgradeNotes.Key(job)
	note := records.Load[orrerypb.UpgradeNote](t, key)
	if note == nil {
		note = &orrerypb.UpgradeNote{Job: job}
		if uid, exists := load.UID(t, job); exists {
			note.Scope = load.Job(t, uid).Scope
		}
	}
	note.Changes = append(note.Changes, change)
	t.Put(key, records.Encode(note))
}
