package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CloseIfDone must follow the closing of any slot. While slots remain open, it advances a fan-out and saves the
// execution. Otherwise it closes the execution with the worst outcome of its slots, in this order: cancelled, failed,
// lost, succeeded, skipped.
func CloseIfDone(tx *txn.Tx, x *txn.Execution) {
	attempts.AdvanceSlots(tx, x)
	if x.Progress != nil {
		if facts.HasOpenSlots(x.Progress) {
			tx.SaveExecution(x)
			return
		}
		attempts.FinishFanOut(tx, x)
	}
	if attempts.AwaitsOnlyLate(x) && hasQueued(tx.Job(x.Uid)) {
		attempts.DropLateSlots(x)
	}
	var worst *orrerypb.SlotRecord // stays nil if every slot was cancelled individually
	for _, slot := range x.Slots {
		if slot.State != uint32(execution.StateClosed) {
			tx.SaveExecution(x)
			return
		}
		if !isCancelledAlone(x, slot) && (worst == nil || severity(slot) > severity(worst)) {
			worst = slot
		}
	}
	switch {
	case worst != nil && worst.Outcome != uint32(execution.OutcomeSucceeded):
		Close(tx, x, execution.Outcome(worst.Outcome), closeReason(tx, x, worst))
	case x.Progress.GetStopped():
		// Lost attempts triggered stop_after, and then turned out to have succeeded. The slots that stop_after
		// has skipped still need a repair, so the execution must not succeed.
		Close(tx, x, execution.OutcomeLost, execution.ReasonSilent)
	default:
		closeUnfailed(tx, x)
	}
}

// CloseWithoutSlots closes an execution that has no item to run, after [attempts.AdoptPlan]. The execution succeeds,
// unless other items of its list remain to be done.
func CloseWithoutSlots(tx *txn.Tx, x *txn.Execution) {
	x.StartedNs = tx.At
	closeUnfailed(tx, x)
}

// closeUnfailed closes an execution in which no slot has failed. The execution succeeds only if its whole list is done.
// It fails as incomplete if an item still needs a repair, waits for the parent job, or was cancelled individually.
func closeUnfailed(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p.GetLeft()+p.GetAwaited()+countCancelledAlone(x) > 0 && !tx.Knob("ignore-other-items") {
		Close(tx, x, execution.OutcomeFailed, execution.ReasonIncomplete)
		return
	}
	Close(tx, x, execution.OutcomeSucceeded, execution.ReasonNone)
}

// severity ranks the outcome of a slot; the execution gets the outcome with the highest rank. Skipped ranks below
// succeeded, so an execution only counts as skipped if no slot ran.
func severity(slot *orrerypb.SlotRecord) int {
	switch execution.Outcome(slot.Outcome) {
	case execution.OutcomeCancelled:
		return 3
	case execution.OutcomeFailed:
		return 2
	case execution.OutcomeLost:
		return 1
	case execution.OutcomeSkipped:
		return -1
	}
	return 0
}

// closeReason returns the reason to record for an execution, given the slot that decides its outcome: why the execution
// was stopped, or else why the slot's last attempt ended.
func closeReason(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord) execution.Reason {
	last := facts.LastAttempt(slot)
	switch {
	case x.Cancelling != "" && slot.Outcome == uint32(facts.StoppedOutcome(x.Cancelling)):
		return execution.Reason(x.Cancelling)
	case slot.Outcome == uint32(execution.OutcomeCancelled):
		return execution.ReasonDeleted // only the deletion of the job cancels slots without recording a reason
	case last == nil && slot.TakenOverBy != 0:
		return execution.ReasonSilent // as the lost attempt that the slot was to repeat
	case last == nil:
		return execution.ReasonUnplaced
	}
	return execution.Reason(last.Reason)
}

// isCancelledAlone reports whether a user has cancelled a slot individually, and not as part of its whole execution.
func isCancelledAlone(x *txn.Execution, slot *orrerypb.SlotRecord) bool {
	wholly := x.Cancelling != "" && facts.StoppedOutcome(x.Cancelling) == execution.OutcomeCancelled
	return slot.Cancelling && slot.Outcome == uint32(execution.OutcomeCancelled) && !wholly
}

// countCancelledAlone returns how many slots of a closing execution were cancelled individually.
func countCancelledAlone(x *txn.Execution) (n uint32) {
	for _, slot := range x.Slots {
		if isCancelledAlone(x, slot) {
			n++
		}
	}
	return n
}
