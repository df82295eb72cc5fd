// Package notes keeps what the conversion of an earlier release's data has to tell about each job
// (records.UpgradeNotes): the keys that it has written, and the meanings that it could not keep.
//
// A written key guards itself until somebody acknowledges the note, since only a person knows whether the job's file
// has got it. Any other change ends when the job is edited.
package notes

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The kinds of [orrerypb.UpgradeChange]. The converter writes the first six.
const (
	WrittenKey = "key"       // the key keeps the job's meaning, and is named like its field of [orrerypb.Job]
	Limit      = "limit"     // a member that is cut off now kills the attempts that count against the key's limit
	Output     = "output"    // the key takes a parent's output, which is now only stdout, and must be whole
	Param      = "param"     // the key has {{param "NAME"}} as plain text, so the job was disabled
	Elsewhere  = "elsewhere" // the executor was a plugin of that name
	From       = "from"      // the key, a parameter, names a job outside of needs, and has always got its default

	PendingCount = "pending_count" // the job was about to count working days in another way, and does not
	LostWrite    = "lost_write"    // the upgrade to 1.0.0 lost a confirmed write of the job
	LostDelete   = "lost_delete"   // likewise, of its deletion
)

// Add adds a change to the note of a job, which need not exist.
func Add(t *kv.Tx, job string, change *orrerypb.UpgradeChange) {
	note := find(t, job)
	if note == nil {
		note = &orrerypb.UpgradeNote{Job: job}
		if uid, exists := load.UID(t, job); exists {
			note.Scope = load.Job(t, uid).Scope
		}
	}
	note.Changes = append(note.Changes, change)
	save(t, note)
}

// listed bounds the notes in one answer.
const listed = 100

// List returns the first notes that the reader of a query may see, and the number of the others.
func List(q txn.Query) (first []*orrerypb.UpgradeNote, more uint64) {
	q.KV.Scan(records.UpgradeNotes.Prefix, "", func(_, value string) bool {
		note := new(orrerypb.UpgradeNote)
		records.Decode(value, note)
		switch {
		case !q.Sees(note.Scope):
		case len(first) < listed:
			first = append(first, note)
		default:
			more++
		}
		return true
	})
	return first, more
}

// CheckWrite refuses a definition that changes a written key. The job's file is older than the conversion, and would
// silently undo it. j may be nil.
func CheckWrite(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) *orrerypb.Answer {
	if j == nil {
		return nil
	}
	for _, change := range find(tx.KV, j.Name).GetChanges() {
		stored := j.Def.Record.Job.ProtoReflect()
		field := stored.Descriptor().Fields().ByName(protoreflect.Name(change.Key))
		if change.Kind == WrittenKey && !stored.Get(field).Equal(next.ProtoReflect().Get(field)) {
			return apply.Refuse(check.Conflict, "this changes %s, where the upgrade has written %s to keep the job's meaning: "+
				"copy that from orrery job export %s to the job's file, and then run orrery problem acknowledge %s",
				change.Key, change.Value, j.Name, attention.UpgradeProblem+j.Name)
		}
	}
	return nil
}

// FollowEdit ends the changes that an edit of the job settles.
func FollowEdit(tx *txn.Tx, j *txn.Job) {
	if note := find(tx.KV, j.Name); note != nil {
		note.Scope = j.Scope
		note.Changes = slices.DeleteFunc(note.Changes, func(c *orrerypb.UpgradeChange) bool { return c.Kind != WrittenKey })
		save(tx.KV, note)
	}
}

// Acknowledge ends the note that a command is about. It returns nil if the command is about another problem.
func Acknowledge(tx *txn.Tx, command *orrerypb.AcknowledgeProblem) *orrerypb.Answer {
	job, isOfNote := strings.CutPrefix(command.Id, attention.UpgradeProblem)
	if !isOfNote || command.Withdraw {
		return nil
	}
	switch note := find(tx.KV, job); {
	case note == nil, note.Scope != command.Scope: // the caller's role was checked for that scope
		return nil
	case command.ForNs != 0:
		return apply.Refuse(check.Invalid, "%s cannot come back, so it is acknowledged for good: give no duration", command.Id)
	}
	End(tx, job)
	return apply.Changed()
}

// End deletes the note of a job, if it has one.
func End(tx *txn.Tx, job string) {
	if find(tx.KV, job) != nil {
		tx.KV.Del(records.UpgradeNotes.Key(job))
	}
}

// Move lets a note follow its job to a new name.
func Move(tx *txn.Tx, from, to string) {
	if note := find(tx.KV, from); note != nil {
		End(tx, from)
		note.Job = to
		save(tx.KV, note)
	}
}

// find returns the note of a job, or nil. Every write of a job asks, and most states have no notes.
func find(t *kv.Tx, job string) *orrerypb.UpgradeNote {
	if t.Count(records.UpgradeNotes.Prefix) == 0 {
		return nil
	}
	return records.Load[orrerypb.UpgradeNote](t, records.UpgradeNotes.Key(job))
}

func save(t *kv.Tx, note *orrerypb.UpgradeNote) {
	if key := records.UpgradeNotes.Key(note.Job); len(note.Changes) > 0 {
		t.Put(key, records.Encode(note))
	} else {
		t.Del(key)
	}
}
