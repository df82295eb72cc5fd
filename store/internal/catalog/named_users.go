package catalog

import (
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// SetHead sets a job's next due time, which the leader computed from the current definitions, and
// releases the job from its pause.
func SetHead(tx *txn.Tx, j *txn.Job, next int64) {
	j.NextNs = next
	if defs.UsesCalendars(j.Def) {
		j.Revision = tx.Meta.Revision
	}
	tx.HoldDueTime(j, "", 0)
}

// ReleaseAll releases all jobs from their pauses. The Scheduler holds them again if need be.
func ReleaseAll(tx *txn.Tx) {
	for _, uid := range records.AllIDs(tx.KV, records.Users.Of(wire.KindPause)) {
		tx.HoldDueTime(tx.Job(uid), "", 0)
		tx.SaveJob(tx.Job(uid))
	}
}

// AdvanceWalk records the progress of a walk, and reports whether that walk was in progress.
func AdvanceWalk(tx *txn.Tx, command *orrerypb.MoveDue) bool {
	_, walking := tx.KV.Get(records.Walks.Key(command.Walk))
	if walking && command.Walked != 0 {
		tx.KV.Put(records.Walks.Key(command.Walk), records.Number(command.Walked))
	} else {
		tx.KV.Del(records.Walks.Key(command.Walk))
	}
	return walking
}
