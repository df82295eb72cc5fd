package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var cancelCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Cancel]{
	Since: feature.Basics,
	Fields: func(command *orrerypb.Cancel) feature.Feature {
		return pick.If(len(command.GetItems()) > 0, feature.ItemRows, 0)
	},
	Permit: func(tx *txn.Tx, command *orrerypb.Cancel) error {
		if x := tx.Execution(command.Execution); x != nil {
			return tx.CheckRole(orrery.RoleRun, catalog.OwningScope(tx, x),
				orrery.Errorf(orrery.NotFound, "no execution %d", x.Id))
		}
		return nil
	},
	Apply: cancel,
	Audit: func(tx *txn.Tx, command *orrerypb.Cancel, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		x := tx.Executions[command.Execution] // it may have left the history already
		if x.Gone && !tx.State.Has(feature.Ungated) {
			return &orrerypb.AuditRecord{Action: action.CancelExecution, Execution: x.Id}
		}
		about := AboutItems(command.Items)
		return &orrerypb.AuditRecord{Action: action.CancelExecution, Job: x.JobName, Execution: x.Id, About: about}
	},
})

// cancel prevents further attempts of an execution, on request or because one of its deadlines
// has passed by the leader's clock.
func cancel(tx *txn.Tx, command *orrerypb.Cancel) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil {
		return apply.Refuse(orrery.NotFound, "no execution %d", command.Execution)
	}
	if len(command.Items) > 0 {
		return cancelItems(tx, x, command.Items)
	}
	reason := orrery.Reason(command.Reason)
	if x.Closed() && reason == orrery.ReasonUser && mayStillRun(tx, x) {
		cancelLost(tx, x)
		return txn.ChangedExecution(x)
	}
	if x.Closed() {
		return apply.Refuse(orrery.Conflict, "execution %d is closed", x.Id)
	}
	if reason != orrery.ReasonUser && command.Revision != x.Revision {
		return apply.Unchanged() // it has other timers now
	}
	switch reason {
	case orrery.ReasonUser:
	case orrery.ReasonDeadline:
		if deadlineRestarted(tx, x) {
			return apply.Unchanged()
		}
	case orrery.ReasonStartDeadline:
		if facts.HasSlots(x.ExecutionRecord) {
			return apply.Unchanged() // it started in time
		}
		if tx.Has(feature.StartDeadline) {
			life.SkipLate(tx, x)
			return txn.ChangedExecution(x)
		}
	default:
		return apply.Refuse(orrery.Invalid, "cancel reason %q; user, deadline and start_deadline are accepted",
			command.Reason)
	}
	answer := &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id}
	answer.Changed = life.StopAttempts(tx, x, reason)
	if reason != orrery.ReasonUser {
		return answer
	}
	if giveUpOrphans(tx, x) {
		answer.Changed = true
	}
	return answer
}

// deadlineRestarted reports whether an execution was released under this leader less than its deadline ago. A timer
// that has expired was then read before that.
func deadlineRestarted(tx *txn.Tx, x *txn.Execution) bool {
	return tx.Has(feature.Rechecks) && x.ReleasedTerm == tx.State.Term && tx.At < facts.AddCapped(x.ReleasedNs, int64(x.Def.Job.Deadline))
}
