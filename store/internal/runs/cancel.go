package runs

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var cancelCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Cancel]{
	Permit: func(tx *txn.Tx, command *orrerypb.Cancel) error {
		if x := tx.Execution(command.Execution); x != nil {
			return tx.CheckRole(access.RoleRun, catalog.OwningScope(tx, x),
				check.Errorf(check.NotFound, "no execution %d", x.Id))
		}
		return nil
	},
	Apply: cancel,
	Audit: func(tx *txn.Tx, command *orrerypb.Cancel, _ *orrerypb.Answer) *orrerypb.AuditRecord {
		x := tx.Executions[command.Execution] // tx.Execution would miss an execution that has just left the history
		about := DescribeItems(command.Items)
		return &orrerypb.AuditRecord{Action: action.CancelExecution, Job: x.JobName, Execution: x.Id, About: about}
	},
})

// cancel stops an execution, or some of its items. A user sends the command, or the leader when one of the execution's
// deadlines has passed. A user may even cancel a closed execution, if one of its lost attempts may still be running.
func cancel(tx *txn.Tx, command *orrerypb.Cancel) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil {
		return apply.Refuse(check.NotFound, "no execution %d", command.Execution)
	}
	if len(command.Items) > 0 {
		return cancelItems(tx, x, command.Items)
	}
	reason := execution.Reason(command.Reason)
	if x.Closed() && reason == execution.ReasonUser && mayStillRun(tx, x) {
		cancelLost(tx, x)
		return txn.ChangedExecution(x)
	}
	if x.Closed() {
		return apply.Refuse(check.Conflict, "execution %d is closed", x.Id)
	}
	if reason != execution.ReasonUser && command.Revision != x.Revision {
		return apply.Unchanged() // an edit or a hold has changed the deadlines since the leader set its timer
	}
	switch reason {
	case execution.ReasonUser:
	case execution.ReasonDeadline:
		if deadlineRestarted(tx, x) {
			return apply.Unchanged()
		}
	case execution.ReasonStartDeadline:
		if facts.HasSlots(x.ExecutionRecord) {
			return apply.Unchanged() // the execution has started in time
		}
		life.SkipLate(tx, x)
		return txn.ChangedExecution(x)
	default:
		return apply.Refuse(check.Invalid, "cancel reason %q; user, deadline and start_deadline are accepted",
			command.Reason)
	}
	answer := &orrerypb.Answer{Uid: x.Uid, Version: x.JobVersion, Execution: x.Id}
	answer.Changed = life.StopAttempts(tx, x, reason)
	if reason != execution.ReasonUser {
		return answer
	}
	if giveUpOrphans(tx, x) {
		answer.Changed = true
	}
	return answer
}

// deadlineRestarted reports whether an execution's deadline began anew under the current leader, and has not passed
// since. A timer that has expired nevertheless was set before the restart, and must be ignored.
func deadlineRestarted(tx *txn.Tx, x *txn.Execution) bool {
	return x.ReleasedTerm == tx.State.Term &&
		tx.At < facts.AddCapped(x.ReleasedNs, int64(x.Def.Job.Deadline))
}

// cancelLost cancels a closed execution whose lost attempts may still be running. The attempts can no longer be
// resumed, so the leader stops them if their members return. The execution's outcome and its consequences stay.
func cancelLost(tx *txn.Tx, x *txn.Execution) {
	x.Cancelling = string(execution.ReasonUser)
	tx.SaveExecution(x)
	history.Archive(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Cancelling, Reason: x.Cancelling, Outcome: x.Outcome})
}

// cancelItems cancels the named items or members of an open fan-out. The other slots continue, and the execution is
// incomplete without the cancelled items. If any name is unknown or its item has ended, nothing is cancelled.
func cancelItems(tx *txn.Tx, x *txn.Execution, names []string) *orrerypb.Answer {
	if x.Closed() {
		return apply.Refuse(check.Conflict, "execution %d has ended; retry the item, or mark it as done", x.Id)
	}
	if x.Progress == nil {
		return RefuseWithoutItems(x)
	}
	var all []*orrerypb.ItemRow
	for i, slot := range tx.Slots(x) {
		all = append(all, items.RowOf(x.ExecutionRecord, i, slot))
	}
	rows, err := items.FindAll(all, names)
	if err != nil {
		return apply.Refuse(check.CodeOf(err), "execution %d: %v", x.Id, err)
	}
	for _, row := range rows {
		if items.StateOf(row) != items.Open {
			return apply.Refuse(check.Conflict,
				"item %.100q of execution %d has ended (%s)", row.Text, x.Id, row.State)
		}
	}
	for _, row := range rows {
		attempts.CancelSlot(tx, x, int(row.Slot))
	}
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsStopped, Reason: string(execution.ReasonUser)})
	life.CloseIfDone(tx, x)
	return txn.ChangedExecution(x)
}
