package attempts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// BackOff makes a slot whose attempt has ended wait for a retry. The slot stores the length of the wait instead of its
// end, so a new leader with a different clock at most doubles the wait.
func BackOff(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	if slot.PassedTurn { // the attempt was lost and resumed, and meanwhile another item has got the turn
		deferSlot(tx, x, i)
		AdvanceSlots(tx, x)
		return
	}
	slot.State = uint32(execution.StateBackoff)
	last := facts.LastAttempt(slot)
	// A resumed attempt was declared lost earlier. The back-off that began with that loss continues.
	if !last.Resumed {
		slot.BackoffForNs = BackoffFor(x.Def, x.Id, i, slot.N)
		slot.BackoffForNs = max(slot.BackoffForNs, min(last.GetResult().GetRetryAfterNs(), LongestAsked(x.Def)))
		slot.BackoffSetNs = tx.At
		slot.BackoffTerm = tx.State.Term
	}
	if tx.Knob("no-backoff") {
		slot.BackoffForNs = 0
	}
	tx.SaveSlot(x, i)
	tx.EmitAttempt(x, i, last, &orrerypb.Event{Kind: event.BackoffSet, ForNs: slot.BackoffForNs})
}

// BackoffFor returns the delay after the n-th attempt of a slot, in nanoseconds. The jitter is derived from the
// execution's id and the slot's index, so every server computes the same delay.
func BackoffFor(def *defs.Definition, execution uint64, slot int, n uint32) int64 {
	return int64(def.Job.Retry.Delay(int(n), execution<<16|uint64(slot)))
}

// LongestAsked returns up to how many nanoseconds a server can prolong the back-off of a job's call: the job's maximum.
func LongestAsked(def *defs.Definition) int64 { return int64(def.Job.Retry.Backoff.WithDefaults().Max) }

// CloseSlot gives a slot its outcome. The caller must then call [life.CloseIfDone], because the slot may have been the
// execution's last open slot.
func CloseSlot(tx *txn.Tx, x *txn.Execution, i int, outcome execution.Outcome) {
	slot := tx.Slot(x, i)
	slot.State = uint32(execution.StateClosed)
	slot.Outcome = uint32(outcome)
	tx.SaveSlot(x, i)
}

// CloseWaiting closes all slots that wait for a first attempt or a retry, with the given outcome. Running slots stay
// open, and late slots that wait are removed.
func CloseWaiting(tx *txn.Tx, x *txn.Execution, outcome execution.Outcome) {
	DropLateSlots(x)
	for i, slot := range tx.Slots(x) {
		if slot.State == uint32(execution.StateBackoff) || slot.State == uint32(execution.StateQueued) {
			CloseSlot(tx, x, i, outcome)
		}
	}
}

// CancelSlot cancels one open slot at a user's request. A waiting slot closes at once. For a running slot, an event
// asks the leader to stop the attempt, and the slot closes when the attempt ends.
func CancelSlot(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.Cancelling = true
	if slot.State != uint32(execution.StateRunning) {
		CloseSlot(tx, x, i, execution.OutcomeCancelled)
		return
	}
	tx.SaveSlot(x, i)
	attempt := &orrerypb.AttemptRecord{
		N: slot.N, Fence: slot.Fence, Member: slot.Member, Reason: string(execution.ReasonUser),
	}
	tx.EmitAttempt(x, i, attempt, &orrerypb.Event{Kind: event.Cancelling})
}

// GiveUpWaiting closes the slots in back-off of an execution that does not fan out. Each slot gets the outcome of its
// last attempt, or counts as lost if it had no attempt. Late slots that wait are removed.
func GiveUpWaiting(tx *txn.Tx, x *txn.Execution) {
	DropLateSlots(x)
	for i, slot := range x.Slots {
		if slot.State == uint32(execution.StateBackoff) {
			giveUpSlot(tx, x, i)
		}
	}
}

// GiveUpAbsent closes the slots of a roll whose members have been absent for too long, so that the roll can continue.
// The leader reports such slots by assignments without a member. GiveUpAbsent reports whether it has closed any slot,
// and does nothing unless x is a roll.
func GiveUpAbsent(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	if x.Progress == nil || x.Progress.Items {
		return false
	}
	for _, s := range slots {
		if s.Place.GetMember() == "" && awaitsAttempt(tx, x, s) {
			giveUpSlot(tx, x, int(s.Slot))
			changed = true
		}
	}
	return changed
}

// TakeOver records that the execution by does the work of an open slot, which then gets no further attempt. A slot that
// waits closes at once, so the caller must call [life.CloseIfDone].
func TakeOver(tx *txn.Tx, x *txn.Execution, i int, by uint64) {
	slot := tx.Slot(x, i)
	slot.TakenOverBy = by
	if slot.State == uint32(execution.StateRunning) {
		tx.SaveSlot(x, i)
		return
	}
	giveUpSlot(tx, x, i)
}

// Spare closes a slot of a repair that has had no attempt as succeeded, because the lost attempt that it was to repeat
// has succeeded after all. That attempt ran on member, in the execution by. The caller must then call
// [life.CloseIfDone].
func Spare(tx *txn.Tx, x *txn.Execution, i int, by uint64, member string) {
	slot := tx.Slot(x, i)
	slot.TakenOverBy = by
	slot.Member = member
	CloseSlot(tx, x, i, execution.OutcomeSucceeded)
}

// giveUpSlot closes a waiting slot with the outcome of its last attempt, or as lost if it had no attempt.
func giveUpSlot(tx *txn.Tx, x *txn.Execution, i int) {
	CloseSlot(tx, x, i, cmp.Or(execution.Outcome(facts.LastAttempt(tx.Slot(x, i)).GetOutcome()), execution.OutcomeLost))
}
