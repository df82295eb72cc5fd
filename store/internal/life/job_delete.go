package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Remove hides a job, and ends those of its executions that have not started or wait for
// another attempt.
func Remove(tx *txn.Tx, j *txn.Job, reason orrery.Reason) {
	j.Deleted = true
	j.NextNs = 0
	history.DisownCut(tx, j.Cut)
	tx.KV.Del(records.Names.Key(j.Name))
	catalog.ReindexJob(tx, j, j.Def)
	catalog.EndFailurePause(tx, j)
	owed.ClearUndone(tx, j)
	alerts.RenewFinishCheck(tx, j)
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.JobDeleted, Reason: string(reason)})
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() { // the end of a backfill may have skipped it
			Abandon(tx, x)
		}
	}
	for _, version := range catalog.KeptVersions(tx.KV, j.Uid, j.Oldest, j.Version) {
		history.DropVersionIfUnused(tx, j, version)
	}
	tx.DropJobIfUnused(j)
	DeleteUnneeded(tx, slices.Concat(j.Def.Job.Needs, j.Def.Job.WaitFor))
}

// Abandon closes the slots in back-off of a deleted job's execution, and the execution unless
// an attempt is running.
func Abandon(tx *txn.Tx, x *txn.Execution) {
	switch {
	case !facts.HasSlots(x.ExecutionRecord):
		Close(tx, x, orrery.OutcomeCancelled, orrery.ReasonDeleted)
	case x.Elsewhere: // no ping can reach it any more
		StopAttempts(tx, x, orrery.ReasonDeleted)
	default:
		attempts.CloseWaiting(tx, x, orrery.OutcomeCancelled)
		CloseIfDone(tx, x)
	}
}
