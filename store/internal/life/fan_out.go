package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// HoldSlots keeps further slots of an execution from starting while its job is paused or disabled, and
// frees them afterwards.
func HoldSlots(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	p := x.Progress
	wait, pause := HoldOf(tx, j, x)
	if (p.Held == string(wait) && p.HeldBy == pause) || tx.Knob("items-in-pause") {
		attempts.HoldDeadline(tx, x) // the hold may be older than the version of the state
		return
	}
	p.Held = string(wait)
	p.HeldBy = pause
	if p.Waiting+p.Due > 0 {
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsHeld, Reason: p.Held, Name: pause})
	}
	if wait != "" && p.Due > 0 {
		for i, slot := range tx.Slots(x) {
			if slot.N == 0 && slot.State == uint32(orrery.StateBackoff) {
				attempts.DeferSlot(tx, x, i)
			}
		}
	}
	attempts.AdvanceSlots(tx, x)
	tx.Save(x)
}

// plantSlotBugs breaks, as the knobs say, what follows the end of a slot of a fan-out.
func plantSlotBugs(tx *txn.Tx, x *txn.Execution, i int) {
	switch slot := tx.Slot(x, i); {
	case tx.Knob("item-twice") && slot.N == 1 && slot.Outcome == uint32(orrery.OutcomeSucceeded) && x.Cancelling == "":
		slot.Outcome = 0
		attempts.BackOff(tx, x, i)
	case tx.Knob("close-before-items") && x.Progress.Running == 0:
		attempts.CloseWaiting(tx, x, orrery.OutcomeSkipped)
	case tx.Knob("chain-per-item") && facts.HasOpenSlots(x.Progress) && x.Root == x.Id:
		early := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: slot.Outcome}
		for _, uid := range load.ChildIDs(tx.KV, x.JobName) {
			child := tx.NewExecution(tx.Job(uid), orrery.CauseChain)
			child.Parents = []*orrerypb.Parent{early}
			child.Parent = x.Id
			child.Date = x.Date
			Admit(tx, tx.Job(uid), child, nil)
		}
	}
}
