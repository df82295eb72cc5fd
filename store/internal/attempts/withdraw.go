package attempts

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Withdraw removes the newest attempt of a slot, which is known never to have started. The attempt uses up no retry,
// and the slot gets an expired back-off so that the leader places it again. A slot of a fan-out may close or wait
// instead, if the fan-out was stopped or paused meanwhile.
//
// Withdraw returns since when the execution has lacked a member, in Unix nanoseconds. That time only has a meaning if
// the execution has no attempt left.
func Withdraw(tx *txn.Tx, x *txn.Execution, i int, reason string) (since int64) {
	slot := tx.Slot(x, i)
	last := len(slot.Attempts) - 1
	a := slot.Attempts[last]
	a.Reason = reason
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptWithdrawn, Incarnation: slot.Incarnation})
	slot.Attempts = slot.Attempts[:last]
	slot.N--
	slot.Fence = 0
	slot.Incarnation = 0
	if former := facts.LastAttempt(slot); former != nil {
		slot.Member = former.Member
		slot.Fence = former.Fence
	}
	slot.State = uint32(execution.StateBackoff)
	slot.BackoffSetNs = tx.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = tx.State.Term
	tx.SaveSlot(x, i)
	since = lacksMemberSince(tx, x) // reads StartedNs, which may be cleared next
	if reason == string(execution.ReasonRefused) && x.Def != nil &&
		job.RunsPods(&x.Def.Job) {
		since = tx.At // it had a member all along, while its pod waited for Kubernetes
	}
	if !work.HasStarted(x.ExecutionRecord) {
		x.StartedNs = 0
		x.StartNotified = true
		if !x.Watch.GetSlow() { // a slow alert stays until the execution ends
			x.Watch = nil
		}
	}
	if x.Progress != nil {
		reviewWithdrawnSlot(tx, x, i)
	}
	return since
}

// reviewWithdrawnSlot decides what becomes of a slot of a fan-out whose attempt was withdrawn. Since the slot was
// assigned, the execution may have been cancelled, stopped by stop_after, or paused.
func reviewWithdrawnSlot(tx *txn.Tx, x *txn.Execution, i int) {
	switch slot := tx.Slot(x, i); {
	case x.Cancelling != "", slot.Cancelling, tx.Job(x.Uid).Deleted:
		CloseSlot(tx, x, i, facts.StoppedOutcome(x.Cancelling))
	case slot.N > 0: // a retry stays in back-off: stop_after and pauses only prevent first attempts
	case failedTooOften(tx, x):
		x.Progress.Stopped = true
		CloseSlot(tx, x, i, execution.OutcomeSkipped)
	case x.Progress.Held != "":
		deferSlot(tx, x, i)
	default:
		if x.Progress.Items {
			slot.Member = "" // unlike a slot of a roll, an item may go to another member
		}
		makeDue(tx, x, i)
	}
}

// lacksMemberSince returns since when an execution whose first attempts are withdrawn has been without a member. Waits
// for the overlap policy, other jobs, a resource or the end of a pause do not count. So the result is the time of the
// withdrawn assignment, or the due time if the execution was assigned as soon as it was created.
func lacksMemberSince(tx *txn.Tx, x *txn.Execution) int64 {
	if execution.CauseKind(x.Cause) == execution.CauseScheduled && x.StartedNs == x.CreatedNs {
		return x.DueNs
	}
	return x.StartedNs
}
