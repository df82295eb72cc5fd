package retention

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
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

// ClearHistoryCommand declares ClearHistory, by which a user with the role write deletes the history of a job.
var ClearHistoryCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.ClearHistory]{
	Permit: func(tx *txn.Tx, command *orrerypb.ClearHistory) error {
		return tx.CheckRoleOnJob(access.RoleWrite, command.Job)
	},
	Apply: clearHistory,
	Audit: func(_ *txn.Tx, command *orrerypb.ClearHistory, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		return &orrerypb.AuditRecord{Action: action.ClearHistory, Job: command.Job, Version: answer.Version}
	},
})

// clearHistory deletes a job's closed executions and its records of undone work, and resets its counters and latest
// outcomes. Open executions stay, and are counted when they end. Executions from a scope that the job has left stay
// too, unless the command's author may write in that scope.
//
// The work needs no batches, because the limits of the job's history bound it.
func clearHistory(tx *txn.Tx, command *orrerypb.ClearHistory) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refuse(check.NotFound, "no job %q", command.Job)
	}
	past := slices.DeleteFunc(load.AllClosedIDs(tx.KV, j.Uid), func(id uint64) bool {
		return !tx.Rights.May(access.RoleWrite, catalog.OwningScope(tx, tx.Execution(id))) &&
			!tx.Knob("clear-reaches-all")
	})
	if len(past) == 0 && !hasCounts(j) {
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	owed.ClearUndone(tx, j)
	for _, id := range past {
		history.Drop(tx, tx.Execution(id))
	}
	// Reset the job last: history.Drop may infer the cut from the counters, and it sets DroppedRun.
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

// hasCounts reports whether a job has an outcome, a counter or undone work that clearing its history would reset.
func hasCounts(j *txn.Job) bool {
	return j.LastOutcome != 0 || j.SuccessCount+j.ErrorCount+j.Undone > 0 || j.SkipCount > j.SkipsKept
}
