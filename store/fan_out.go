package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// An execution of a job with each, parallel or stop_after fans out: its slots do not all start at once. The state
// decides which are due, and the leader places those as it places a retry.
//
//	waiting ──has room──▶ due ──Assign──▶ running ◀──▶ back-off
//	   ▲                   │                 │
//	   └────── a pause ────┘                 ▼
//	   └──▶ stop_after, cancel ──────────▶ closed

// maxDue bounds the slots of an execution that the leader is asked to place, so that its work does not grow with a long
// list. Each Assign makes room for as many more.
const maxDue = 64

// fansOut reports whether the slots of an execution will start one by one.
func (x *execution) fansOut() bool { return x.def.Job.FansOut() }

// lineUp creates the slots of an execution that fans out: one for each item, or else for each member. All of them wait.
// away are the members that a new roll must do without.
func (c *transaction) lineUp(x *execution, members, away []string) {
	var slots []*orrerypb.SlotRecord
	if x.def.Job.Each.IsZero() {
		for i, member := range members {
			slots = append(slots, &orrerypb.SlotRecord{
				Member: member,
				Item:   cmp.Or(rerunAt(x, i), &orrerypb.Item{Index: uint32(i)}),
			})
		}
		x.adopt(planRoll(x, len(members), away), true)
	} else {
		plan, _ := c.planItems(x) // see endsUnstarted
		for _, item := range plan.items {
			slots = append(slots, &orrerypb.SlotRecord{Item: item})
		}
		x.adopt(plan, false)
	}
	c.setWindow(x)
	for _, carried := range x.Carried {
		x.Progress.ResultBytes += uint64(len(records.Encode(carried)))
	}
	c.setApart(x, slots)
}

// planRoll returns the plan of a roll with some slots. The members that are away come after them.
func planRoll(x *execution, slots int, away []string) itemPlan {
	plan := planRows(x, x.Others)
	plan.total = cmp.Or(plan.total, slots)
	for i, member := range away {
		row := &orrerypb.ItemRow{Index: uint32(plan.total + i), Text: member, State: string(items.Away)}
		plan.others = append(plan.others, row)
	}
	return plan
}

// setWindow sets how many slots may be in progress. With a canary, that depends on how many have succeeded.
func (c *transaction) setWindow(x *execution) {
	p := x.Progress
	size, canary := jobs.Window(&x.def.Job, int(x.Total), int(p.Succeeded))
	p.Parallel = uint32(size)
	p.Canary = canary
	if c.Knob("too-many-items") {
		p.Parallel++
	}
}

// rerunAt returns the position that a slot of a repair had in the first run, or nil.
func rerunAt(x *execution, slot int) *orrerypb.Item {
	if slot < len(x.Rerun) {
		return x.Rerun[slot]
	}
	return nil
}

// startFanOut starts an execution that fans out: its first item, or as many of its members as may run at once.
func (c *transaction) startFanOut(x *execution, places []*orrerypb.Place) {
	members := make([]string, len(places))
	for i, place := range places {
		members[i] = place.Member
	}
	c.lineUp(x, members, ifElse(c.Has(feature.ItemRows), places[0].Away, nil))
	if x.Progress.Items {
		c.beginAttempt(x, c.firstSlotFor(x, places[0].Member), places[0])
	} else {
		for i, place := range places[:min(len(places), int(x.Progress.Parallel))] {
			c.beginAttempt(x, i, place)
		}
	}
	c.advanceSlots(x)
}

// advanceSlots makes slots due, as far as parallel allows, or ends those that stop_after keeps from starting. It does
// nothing for an execution that does not fan out.
func (c *transaction) advanceSlots(x *execution) {
	p := x.Progress
	if p == nil {
		return
	}
	if p.Canary {
		c.setWindow(x)
	}
	if p.Waiting+p.Due > 0 && c.failedTooOften(x) {
		for i, slot := range c.slots(x) {
			if slot.N == 0 && slot.State != uint32(orrery.StateClosed) {
				c.closeSlot(x, i, orrery.OutcomeSkipped)
			}
		}
		p.Stopped = true
		c.emitExecution(x, &orrerypb.Event{Kind: EventSlotsStopped})
	}
	for ; p.Held == "" && p.Waiting > 0 && p.Due < maxDue && p.Due+p.Running+p.Backoff < p.Parallel; p.Next++ {
		if c.slot(x, int(p.Next)).State == uint32(orrery.StateQueued) {
			c.makeDue(x, int(p.Next))
		}
	}
	c.holdDeadline(x)
}

func (c *transaction) failedTooOften(x *execution) bool {
	limit := jobs.FailureLimit(&x.def.Job, int(x.Total))
	if x.Progress.Canary && !c.Knob("ignore-canary-failure") {
		limit = 1
	}
	return limit > 0 && int(x.Progress.Failed) >= limit && !c.Knob("ignore-stop-after")
}

// makeDue asks the leader to place a waiting slot.
func (c *transaction) makeDue(x *execution, i int) {
	slot := c.slot(x, i)
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs = c.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = c.s.term
	c.saveSlot(x, i)
	c.emitAttempt(x, i, &orrerypb.AttemptRecord{Member: slot.Member}, &orrerypb.Event{Kind: EventSlotDue})
}

// deferSlot makes a slot without an attempt wait again.
func (c *transaction) deferSlot(x *execution, i int) {
	slot := c.slot(x, i)
	slot.State = uint32(orrery.StateQueued)
	slot.BackoffSetNs = 0
	slot.BackoffTerm = 0
	x.Progress.Next = min(x.Progress.Next, uint32(i))
	c.saveSlot(x, i)
}

// afterWithdrawal decides what becomes of a slot of a fan-out, after its attempt was withdrawn.
func (c *transaction) afterWithdrawal(x *execution, i int) {
	switch slot := c.slot(x, i); {
	case x.Cancelling != "", slot.Cancelling, c.job(x.Uid).Deleted:
		c.closeSlot(x, i, stoppedOutcome(x.Cancelling))
	case slot.N > 0:
	case c.failedTooOften(x):
		x.Progress.Stopped = true
		c.closeSlot(x, i, orrery.OutcomeSkipped)
	case x.Progress.Held != "":
		c.deferSlot(x, i)
	default:
		if x.Progress.Items {
			slot.Member = ""
		}
		c.makeDue(x, i)
	}
	c.closeIfDone(x)
}

// passOver ends the slots whose member has been absent for too long. An assignment names them without a member.
func (c *transaction) passOver(x *execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	if x.Progress == nil || x.Progress.Items {
		return false
	}
	for _, s := range slots {
		if s.Place.GetMember() == "" && c.awaitsAttempt(x, s) {
			c.giveUpSlot(x, int(s.Slot))
			changed = true
		}
	}
	if changed {
		c.closeIfDone(x)
	}
	return changed
}

// holdSlots keeps further slots of an execution from starting while its job is paused or disabled, and
// frees them afterwards.
func (c *transaction) holdSlots(j *job, x *execution) {
	p := x.Progress
	wait, pause := c.holdOf(j, x)
	if (p.Held == string(wait) && p.HeldBy == pause) || c.Knob("items-in-pause") {
		c.holdDeadline(x) // the hold may be older than the version of the state
		return
	}
	p.Held = string(wait)
	p.HeldBy = pause
	if p.Waiting+p.Due > 0 {
		c.emitExecution(x, &orrerypb.Event{Kind: EventSlotsHeld, Reason: p.Held, Name: pause})
	}
	if wait != "" && p.Due > 0 {
		for i, slot := range c.slots(x) {
			if slot.N == 0 && slot.State == uint32(orrery.StateBackoff) {
				c.deferSlot(x, i)
			}
		}
	}
	c.advanceSlots(x)
	c.save(x)
}

// holdDeadline stops the deadline of a fan-out while slots of it are held, and lets it continue afterwards.
func (c *transaction) holdDeadline(x *execution) {
	p, held := x.Progress, slotsHeld(x.ExecutionRecord)
	if held == (p.HeldSinceNs != 0) || x.def.Job.Deadline == 0 || !c.Has(feature.Rechecks) || c.Knob("deadline-in-pause") {
		return
	}
	e := &orrerypb.Event{Kind: EventSlotsHeld}
	if held {
		p.HeldSinceNs = c.At
		e.Reason, e.Name = p.Held, p.HeldBy
	} else {
		p.HeldForNs += max(0, c.At-p.HeldSinceNs)
		p.HeldSinceNs = 0
	}
	x.Revision++
	c.save(x)
	c.emitExecution(x, e)
}

// slotsHeld reports whether slots of an execution wait for the end of a pause, or for their job to be enabled.
func slotsHeld(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetHeld() != "" && x.Progress.Waiting > 0
}

// slotsLeft reports whether some slot of a fan-out has not ended.
func slotsLeft(p *orrerypb.Progress) bool { return p.Waiting+p.Due+p.Running+p.Backoff > 0 }

// plantSlotBugs breaks, as the knobs say, what follows the end of a slot of a fan-out.
func (c *transaction) plantSlotBugs(x *execution, i int) {
	switch slot := c.slot(x, i); {
	case c.Knob("item-twice") && slot.N == 1 && slot.Outcome == uint32(orrery.OutcomeSucceeded) && x.Cancelling == "":
		slot.Outcome = 0
		c.backOff(x, i)
	case c.Knob("close-before-items") && x.Progress.Running == 0:
		c.closeWaiting(x, orrery.OutcomeSkipped)
	case c.Knob("chain-per-item") && slotsLeft(x.Progress) && x.Root == x.Id:
		early := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: slot.Outcome}
		for _, uid := range dependentIDs(c.Tx, x.JobName) {
			child := c.newExecution(c.job(uid), orrery.CauseChain)
			child.Parents = []*orrerypb.Parent{early}
			child.Parent = x.Id
			child.Date = x.Date
			c.admit(c.job(uid), child, nil)
		}
	}
}
