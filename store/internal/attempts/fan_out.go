package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The slots of a fan-out do not all start at once. The store decides which slots are due, and the leader places a due
// slot as it places a retry: in the record, a due slot is in an expired back-off and has no attempt.
//
//	waiting ──has room──▶ due ──Assign──▶ running ◀──▶ back-off
//	   ▲                   │                 │
//	   └────── a pause ────┘                 ▼
//	   └──▶ stop_after, cancel ──────────▶ closed

// MaxDue is how many slots of one execution the leader is asked to place at a time, so that the leader's work does not
// grow with the length of a list. Each slot that is assigned makes room for another.
const MaxDue = 64

// startFanOut creates the slots of a fan-out and begins its first attempts: one item of a list, or as many members of a
// roll as may run at once.
func startFanOut(tx *txn.Tx, x *txn.Execution, places []*orrerypb.Place) {
	members := make([]string, len(places))
	for i, place := range places {
		members[i] = place.Member
	}
	createWaitingSlots(tx, x, members, places[0].Away)
	if x.Progress.Items {
		beginAttempt(tx, x, firstSlotFor(tx, x, places[0].Member), places[0])
	} else {
		for i, place := range places[:min(len(places), int(x.Progress.Parallel))] {
			beginAttempt(tx, x, i, place)
		}
	}
	AdvanceSlots(tx, x)
}

// AdvanceSlots moves a fan-out on after its slots have changed. If too many slots have failed, it skips the slots that
// have not started. Otherwise it makes waiting slots due, in order, as far as parallel allows and unless the fan-out is
// held. It does nothing for an execution that does not fan out.
func AdvanceSlots(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p == nil {
		return
	}
	if p.Canary {
		setWindow(tx, x)
	}
	if p.Waiting+p.Due > 0 && failedTooOften(tx, x) && slices.ContainsFunc(tx.Slots(x), AwaitsFirstAttempt) {
		for i, slot := range tx.Slots(x) {
			if AwaitsFirstAttempt(slot) {
				CloseSlot(tx, x, i, execution.OutcomeSkipped)
			}
		}
		p.Stopped = true
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsStopped})
	}
	// makeDue updates the counts in p, which ends the loop when the window is full.
	for ; p.Held == "" && p.Waiting > 0 && p.Due < MaxDue && p.Due+p.Running+p.Backoff < p.Parallel; p.Next++ {
		if tx.Slot(x, int(p.Next)).State == uint32(execution.StateQueued) {
			makeDue(tx, x, int(p.Next))
		}
	}
	syncDeadlineWithHold(tx, x)
}

// AwaitsFirstAttempt reports whether a slot is open and has had no attempt.
func AwaitsFirstAttempt(slot *orrerypb.SlotRecord) bool {
	return slot.N == 0 && slot.State != uint32(execution.StateClosed)
}

// setWindow sets how many slots of a fan-out may be in progress at once. With a canary, a few slots run first, and the
// window widens once they have succeeded.
func setWindow(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	succeeded := int(p.Succeeded)
	if len(x.DoneElsewhere) > 0 { // otherwise no slot is spared, and none needs to be loaded
		succeeded -= CountSpared(tx.Slots(x))
	}
	size, canary := job.Window(&x.Def.Job, int(x.Total), succeeded)
	p.Parallel = uint32(size)
	p.Canary = canary
	if tx.Knob("too-many-items") {
		p.Parallel++
	}
}

// CountSpared returns for how many slots [items.IsSpared] is true. They are no canaries, since they have run nothing.
func CountSpared(slots []*orrerypb.SlotRecord) (n int) {
	for _, slot := range slots {
		if items.IsSpared(slot) {
			n++
		}
	}
	return n
}

// failedTooOften reports whether a fan-out must start no further slots: as many slots have failed as stop_after allows,
// or any slot has failed during the canary.
func failedTooOften(tx *txn.Tx, x *txn.Execution) bool {
	limit := job.FailureLimit(&x.Def.Job, int(x.Total))
	if x.Progress.Canary && !tx.Knob("ignore-canary-failure") {
		limit = 1
	}
	return limit > 0 && int(x.Progress.Failed) >= limit && !tx.Knob("ignore-stop-after")
}

// makeDue asks the leader to place a slot that has no attempt yet, or that has passed its turn.
func makeDue(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.State = uint32(execution.StateBackoff)
	slot.BackoffSetNs = tx.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = tx.State.Term
	tx.SaveSlot(x, i)
	tx.EmitAttempt(x, i, &orrerypb.AttemptRecord{N: slot.N, Member: slot.Member}, &orrerypb.Event{Kind: event.SlotDue})
}

// deferSlot is the inverse of [makeDue]: the slot waits until [AdvanceSlots] makes it due again.
func deferSlot(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.State = uint32(execution.StateQueued)
	slot.BackoffSetNs = 0
	slot.BackoffTerm = 0
	x.Progress.Next = min(x.Progress.Next, uint32(i))
	tx.SaveSlot(x, i)
}

// DeferSurplus makes due slots of a fan-out wait again, last first, while more slots are in progress than parallel
// allows. Such a surplus arises when a lost attempt is resumed after another slot has taken its place.
func DeferSurplus(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	for i, slot := range slices.Backward(tx.Slots(x)) {
		if hasUnusedTurn(slot) && p.Due+p.Running+p.Backoff > p.Parallel {
			deferSlot(tx, x, i)
		}
	}
}

// FinishFanOut completes the record of a fan-out whose slots have all closed, so that the execution can close. The
// slots, which were stored separately, return to the execution's record.
func FinishFanOut(tx *txn.Tx, x *txn.Execution) {
	tx.GatherSlots(x)
	chains.RecallRows(tx, x)
	// Awaited items have no slot, because they have not yet succeeded in the parent job. stop_after and the canary
	// apply to these items too. Stopped is computed afresh: the losses that set it at an earlier end of the execution
	// may have been taken back since.
	if p := x.Progress; p.Awaited > 0 {
		p.Stopped = (p.Stopped && p.Unstarted > 0) || failedTooOften(tx, x)
	}
}

// SetHold keeps further slots of a fan-out from starting, or lets them start again if wait is "". wait is the kind of
// hold, and pause the name of the pause that causes it, if any. Slots that have had an attempt continue, with their
// retries. SetHold saves the execution if anything has changed.
func SetHold(tx *txn.Tx, x *txn.Execution, wait gate.Wait, pause string) {
	p := x.Progress
	if (p.Held == string(wait) && p.HeldBy == pause) || tx.Knob("items-in-pause") {
		syncDeadlineWithHold(tx, x) // the hold may have begun under an older version, which did not stop deadlines
		return
	}
	p.Held = string(wait)
	p.HeldBy = pause
	if p.Waiting+p.Due > 0 {
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsHeld, Reason: p.Held, Name: pause})
	}
	if wait != "" && p.Due+p.Backoff > 0 {
		for i, slot := range tx.Slots(x) {
			if hasUnusedTurn(slot) {
				deferSlot(tx, x, i)
			}
		}
	}
	AdvanceSlots(tx, x)
	tx.SaveExecution(x)
}

// SlotsHeld reports whether a fan-out has slots that wait for the end of a pause, or for the job to be enabled.
func SlotsHeld(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetHeld() != "" && x.Progress.Waiting > 0
}

// syncDeadlineWithHold stops the clock of a fan-out's deadline while slots are held, and restarts the clock afterwards.
// For example, a pause of ten minutes postpones the deadline by ten minutes.
func syncDeadlineWithHold(tx *txn.Tx, x *txn.Execution) {
	p, held := x.Progress, SlotsHeld(x.ExecutionRecord)
	if held == (p.HeldSinceNs != 0) || x.Def.Job.Deadline == 0 || tx.Knob("deadline-in-pause") {
		return
	}
	e := &orrerypb.Event{Kind: event.SlotsHeld}
	if held {
		p.HeldSinceNs = tx.At
		e.Reason, e.Name = p.Held, p.HeldBy
	} else {
		p.HeldForNs += max(0, tx.At-p.HeldSinceNs)
		p.HeldSinceNs = 0
	}
	x.Revision++ // invalidates the leader's timer for the previous deadline
	tx.SaveExecution(x)
	tx.EmitExecution(x, e)
}
