package retention

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var ClearHistoryCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.ClearHistory]{
	Since: feature.ClearHistory,
	Permit: func(tx *txn.Tx, command *orrerypb.ClearHistory) error {
		return tx.CheckRoleOnJob(orrery.RoleWrite, command.Job)
	},
	Apply: clearHistory,
	Audit: func(_ *txn.Tx, command *orrerypb.ClearHistory, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.ClearHistory, Job: command.Job, Version: answer.Version}
	},
})

// clearHistory deletes the closed executions of a job and resets its counters and latest
// outcomes, with its undone work. Open executions stay, and count when they end. Those of a former scope stay too,
// unless the author may write there.
//
// Its cost is bounded by the limits of the job's history, like that of an edit that shortens the history.
func clearHistory(tx *txn.Tx, command *orrerypb.ClearHistory) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(orrery.NotFound, "no job %q", command.Job)
	}
	past := slices.DeleteFunc(load.AllClosedIDs(tx.KV, j.Uid), func(id uint64) bool {
		return tx.Has(feature.Reach) && !tx.Rights.May(orrery.RoleWrite, catalog.OwningScope(tx, tx.Execution(id))) &&
			!tx.Knob("clear-reaches-all")
	})
	if len(past) == 0 && !hasCounts(j) {
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	owed.ClearUndone(tx, j)
	for _, id := range past {
		history.Drop(tx, tx.Execution(id))
	}
	j.SuccessCount = 0
	j.ErrorCount = 0
	j.LastOutcome = 0
	j.DroppedRun = 0
	j.DroppedOutcome = 0
	j.Partly = false
	j.LastSuccessNs = 0
	j.LastErrorNs = 0
	j.SkipCount = j.SkipsKept
	j.LastSkipNs = 0
	j.CpuUs = 0
	j.LastMemoryBytes = 0
	j.CountsSinceNs = tx.At
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.HistoryCleared, Count: uint64(len(past))})
	return txn.ChangedJob(j)
}

// hasCounts reports whether a job has any record of how its executions ended.
func hasCounts(j *txn.Job) bool {
	return j.LastOutcome != 0 || j.SuccessCount+j.ErrorCount+j.Undone > 0 || j.SkipCount > j.SkipsKept
}
