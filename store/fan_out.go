package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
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

// itemsOf returns the items that an execution without slots is to run, and how many the first run had. The error says
// what is wrong with its values or its list.
func itemsOf(x *execution) (items []*orrerypb.Item, total int, byIndex bool, err error) {
	job := &x.def.Job
	values, err := ValuesOf(job, x.ExecutionRecord)
	if err != nil || len(x.Rerun) > 0 {
		return x.Rerun, int(x.Total), x.ByIndex, err
	}
	texts, err := job.Each.Items(values, neededParents(job, x.ExecutionRecord))
	for i, text := range texts {
		items = append(items, &orrerypb.Item{Index: uint32(i), Text: text})
	}
	return items, len(items), !orrery.KeyedByText(texts), err
}

// lacksItems reports whether an execution will end without an attempt, because its list is empty or wrong.
func lacksItems(x *execution) bool {
	if x.def.Job.Each.IsZero() {
		return false
	}
	items, _, _, err := itemsOf(x)
	return err != nil || len(items) == 0
}

// endWithoutItems closes an execution that lacks items.
func (c *transaction) endWithoutItems(x *execution) {
	if _, _, _, err := itemsOf(x); err != nil {
		x.Problem = err.Error()
		c.close(x, orrery.OutcomeFailed, orrery.ReasonParameters)
		return
	}
	x.Progress = &orrerypb.Progress{Items: true}
	x.StartedNs = c.At
	c.close(x, orrery.OutcomeSucceeded, orrery.ReasonNone)
}

// followEach makes a repair run afresh if its job has gained or lost each since the execution that it repairs.
func followEach(x *execution) {
	hadItems, hasItems := len(x.Rerun) > 0 && len(x.Members) == 0, !x.def.Job.Each.IsZero()
	if hadItems != hasItems {
		x.Members = nil
		x.Rerun = nil
		x.Total = 0
		x.Carried = nil
		x.ByMember = false
		x.ByIndex = false
	}
}

// lineUp creates the slots of an execution that fans out: one for each item, or else for each member. All of them wait.
func (c *transaction) lineUp(x *execution, members []string) {
	job, total := &x.def.Job, cmp.Or(int(x.Total), len(members))
	var slots []*orrerypb.SlotRecord
	if job.Each.IsZero() {
		for i, member := range members {
			slots = append(slots, &orrerypb.SlotRecord{
				Member: member,
				Item:   cmp.Or(rerunAt(x, i), &orrerypb.Item{Index: uint32(i)}),
			})
		}
	} else {
		var items []*orrerypb.Item
		items, total, x.ByIndex, _ = itemsOf(x) // see lacksItems
		for _, item := range items {
			slots = append(slots, &orrerypb.SlotRecord{Item: item})
		}
	}
	x.Rerun = nil
	x.Total = uint32(total)
	x.Progress = &orrerypb.Progress{Items: !job.Each.IsZero(), Parallel: uint32(job.Parallel.Of(total))}
	if c.Knob("too-many-items") {
		x.Progress.Parallel++
	}
	for _, carried := range x.Carried {
		x.Progress.ResultBytes += uint64(len(records.Encode(carried)))
	}
	c.setApart(x, slots)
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
	c.lineUp(x, members)
	if x.Progress.Items {
		places = places[:1]
	}
	for i, place := range places[:min(len(places), int(x.Progress.Parallel))] {
		c.beginAttempt(x, i, place)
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
	limit := x.def.Job.StopAfter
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
	case x.Cancelling != "", c.job(x.Uid).Deleted:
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
