package attempts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution of a job with each, parallel or stop_after fans out: its slots do not all start at once. The state
// decides which are due, and the leader places those as it places a retry.
//
//	waiting ──has room──▶ due ──Assign──▶ running ◀──▶ back-off
//	   ▲                   │                 │
//	   └────── a pause ────┘                 ▼
//	   └──▶ stop_after, cancel ──────────▶ closed

// MaxDue bounds the slots of an execution that the leader is asked to place, so that its work does not grow with a long
// list. Each Assign makes room for as many more.
const MaxDue = 64

// LineUp creates the slots of an execution that fans out: one for each item, or else for each member. All of them wait.
// away are the members that a new roll must do without.
func LineUp(tx *txn.Tx, x *txn.Execution, members, away []string) {
	var slots []*orrerypb.SlotRecord
	if x.Def.Job.Each.IsZero() {
		for i, member := range members {
			slots = append(slots, &orrerypb.SlotRecord{
				Member: member,
				Item:   cmp.Or(RerunAt(x, i), &orrerypb.Item{Index: uint32(i)}),
			})
		}
		Adopt(x, planRoll(x, len(members), away), true)
	} else {
		plan, _ := chains.PlanItems(tx, x) // see EndsUnstarted
		for _, item := range plan.Items {
			slots = append(slots, &orrerypb.SlotRecord{Item: item})
		}
		Adopt(x, plan, false)
	}
	setWindow(tx, x)
	for _, carried := range x.Carried {
		x.Progress.ResultBytes += uint64(len(records.Encode(carried)))
	}
	tx.SetApart(x, slots)
}

// planRoll returns the plan of a roll with some slots. The members that are away come after them.
func planRoll(x *txn.Execution, slots int, away []string) chains.ItemPlan {
	plan := chains.PlanRows(x, x.Others)
	plan.Total = cmp.Or(plan.Total, slots)
	for i, member := range away {
		row := &orrerypb.ItemRow{Index: uint32(plan.Total + i), Text: member, State: string(items.Away)}
		plan.Others = append(plan.Others, row)
	}
	return plan
}

// setWindow sets how many slots may be in progress. With a canary, that depends on how many have succeeded.
func setWindow(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	size, canary := jobs.Window(&x.Def.Job, int(x.Total), int(p.Succeeded))
	p.Parallel = uint32(size)
	p.Canary = canary
	if tx.Knob("too-many-items") {
		p.Parallel++
	}
}

// RerunAt returns the position that a slot of a repair had in the first run, or nil.
func RerunAt(x *txn.Execution, slot int) *orrerypb.Item {
	if slot < len(x.Rerun) {
		return x.Rerun[slot]
	}
	return nil
}

// startFanOut starts an execution that fans out: its first item, or as many of its members as may run at once.
func startFanOut(tx *txn.Tx, x *txn.Execution, places []*orrerypb.Place) {
	members := make([]string, len(places))
	for i, place := range places {
		members[i] = place.Member
	}
	LineUp(tx, x, members, pick.If(tx.Has(feature.ItemRows), places[0].Away, nil))
	if x.Progress.Items {
		BeginAttempt(tx, x, firstSlotFor(tx, x, places[0].Member), places[0])
	} else {
		for i, place := range places[:min(len(places), int(x.Progress.Parallel))] {
			BeginAttempt(tx, x, i, place)
		}
	}
	AdvanceSlots(tx, x)
}

// AdvanceSlots makes slots due, as far as parallel allows, or ends those that stop_after keeps from starting. It does
// nothing for an execution that does not fan out.
func AdvanceSlots(tx *txn.Tx, x *txn.Execution) {
	p := x.Progress
	if p == nil {
		return
	}
	if p.Canary {
		setWindow(tx, x)
	}
	if p.Waiting+p.Due > 0 && FailedTooOften(tx, x) {
		for i, slot := range tx.Slots(x) {
			if slot.N == 0 && slot.State != uint32(orrery.StateClosed) {
				CloseSlot(tx, x, i, orrery.OutcomeSkipped)
			}
		}
		p.Stopped = true
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsStopped})
	}
	for ; p.Held == "" && p.Waiting > 0 && p.Due < MaxDue && p.Due+p.Running+p.Backoff < p.Parallel; p.Next++ {
		if tx.Slot(x, int(p.Next)).State == uint32(orrery.StateQueued) {
			MakeDue(tx, x, int(p.Next))
		}
	}
	HoldDeadline(tx, x)
}

func FailedTooOften(tx *txn.Tx, x *txn.Execution) bool {
	limit := jobs.FailureLimit(&x.Def.Job, int(x.Total))
	if x.Progress.Canary && !tx.Knob("ignore-canary-failure") {
		limit = 1
	}
	return limit > 0 && int(x.Progress.Failed) >= limit && !tx.Knob("ignore-stop-after")
}

// MakeDue asks the leader to place a waiting slot.
func MakeDue(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs = tx.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = tx.State.Term
	tx.SaveSlot(x, i)
	tx.EmitAttempt(x, i, &orrerypb.AttemptRecord{Member: slot.Member}, &orrerypb.Event{Kind: event.SlotDue})
}

// DeferSlot makes a slot without an attempt wait again.
func DeferSlot(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.State = uint32(orrery.StateQueued)
	slot.BackoffSetNs = 0
	slot.BackoffTerm = 0
	x.Progress.Next = min(x.Progress.Next, uint32(i))
	tx.SaveSlot(x, i)
}

// HoldDeadline stops the deadline of a fan-out while slots of it are held, and lets it continue afterwards.
func HoldDeadline(tx *txn.Tx, x *txn.Execution) {
	p, held := x.Progress, SlotsHeld(x.ExecutionRecord)
	if held == (p.HeldSinceNs != 0) || x.Def.Job.Deadline == 0 || !tx.Has(feature.Rechecks) || tx.Knob("deadline-in-pause") {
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
	x.Revision++
	tx.Save(x)
	tx.EmitExecution(x, e)
}

// SlotsHeld reports whether slots of an execution wait for the end of a pause, or for their job to be enabled.
func SlotsHeld(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetHeld() != "" && x.Progress.Waiting > 0
}
