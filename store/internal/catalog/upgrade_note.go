package catalog

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// WrittenKey is the kind of an [orrerypb.UpgradeChange] whose key a conversion has written to keep a job's meaning. The
// key is named like its field of [orrerypb.Job].
const WrittenKey = "key"

// CheckWrittenKeys refuses a definition that changes a key which a conversion has written, until the job's note has
// ended. The job's file is older than the conversion, and would silently undo it. j may be nil.
func CheckWrittenKeys(tx *txn.Tx, j *txn.Job, next *orrerypb.Job) *orrerypb.Answer {
	if j == nil || tx.KV.Count(records.UpgradeNotes.Prefix) == 0 {
		return nil
	}
	stored, written := j.Def.Record.Job.ProtoReflect(), next.ProtoReflect()
	for _, change := range records.Load[orrerypb.UpgradeNote](tx.KV, records.UpgradeNotes.Key(j.Name)).GetChanges() {
		field := stored.Descriptor().Fields().ByName(protoreflect.Name(change.Key))
		if change.Kind == WrittenKey && !stored.Get(field).Equal(written.Get(field)) {
			return apply.Refuse(check.Conflict, "the upgrade has written %s to keep the job's meaning, and this would change "+
				"that: copy the key from orrery job export %s, with a client of this release, or first run "+
				"orrery problem acknowledge %s", change.Key, j.Name, attention.UpgradeProblem+j.Name)
		}
	}
	return nil
}

// EndUpgradeNote deletes the note of a conversion about a job, if there is one.
func EndUpgradeNote(tx *txn.Tx, name string) {
	if tx.KV.Count(records.UpgradeNotes.Prefix) > 0 {
		tx.KV.Del(records.UpgradeNotes.Key(name))
	}
}

// MoveUpgradeNote lets the note of a conversion follow a job to its new name.
func MoveUpgradeNote(tx *txn.Tx, from, to string) {
	if note := records.Load[orrerypb.UpgradeNote](tx.KV, records.UpgradeNotes.Key(from)); note != nil {
		note.Job = to
		tx.KV.Del(records.UpgradeNotes.Key(from))
		tx.KV.Put(records.UpgradeNotes.Key(to), records.Encode(note))
	}
}
