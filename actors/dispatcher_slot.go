package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Single slots enter the queue unread. The Scheduler repeats a retry or a part for as long as its timer is in the
// state. An item has no timer: it is added by its event or at takeover, and stays until an event or a read shows that
// it no longer waits.

// backoffElapsed adds a slot whose next attempt is due.
func (d *Dispatcher) backoffElapsed(m BackoffElapsed) {
	if w := d.queue.Slot(m.Execution, m.Slot); w == nil || w.Attempt <= m.N {
		kind := queue.Retry
		if m.N == 0 {
			kind = queue.Part
		}
		d.queue.PutSlot(&waiter{Kind: kind, Turn: queue.Turn{Execution: m.Execution}, Slot: m.Slot, Attempt: m.N + 1})
	}
	d.readSlot(m.Execution, m.Slot)
}

// itemDue adds a slot of a fan-out that has its turn.
func (d *Dispatcher) itemDue(id orrery.ExecutionID, slot int) {
	d.queue.PutSlot(&waiter{Kind: queue.Item, Turn: queue.Turn{Execution: id}, Slot: slot, Attempt: 1})
	d.readSlot(id, slot)
}

// mirrorDueItems adds the items that became due before this leadership.
func (d *Dispatcher) mirrorDueItems(je store.JobExecution) {
	if je.Execution.GetProgress().GetDue() == 0 {
		return
	}
	for i, slot := range je.Slots() {
		if slot.GetN() == 0 && orrery.State(slot.GetState()) == orrery.StateBackoff {
			d.itemDue(orrery.ExecutionID(je.Execution.GetId()), i)
		}
	}
}

// rereadSlots reads the waiting slots of an execution again, since some of them may not start any more.
func (d *Dispatcher) rereadSlots(id orrery.ExecutionID) {
	for _, w := range d.queue.Slots(id) {
		d.readSlot(id, w.Slot)
	}
}

// dropSlots forgets the waiting slots of an execution.
func (d *Dispatcher) dropSlots(id orrery.ExecutionID) {
	if d.queue.Slots(id) != nil {
		d.queue.RemoveSlots(id, 0)
		d.capacityFreed = true // whatever was kept for them is free
	}
}

// slotsRead updates the waiting slots of an execution with its current state, and drops those that no longer wait.
func (d *Dispatcher) slotsRead(id orrery.ExecutionID, je store.JobExecution) {
	if d.queue.Slots(id) == nil {
		return
	}
	if je.Some == nil { // all slots were read, so there are no others
		d.queue.RemoveSlots(id, len(je.Execution.GetSlots()))
	}
	shared := new(je)
	for number, slot := range je.Slots() {
		w := d.queue.Slot(id, number)
		if w == nil {
			continue
		}
		d.capacityFreed = true
		if orrery.State(slot.GetState()) == orrery.StateBackoff && int(slot.GetN())+1 == w.Attempt {
			describeSlot(w, shared, slot)
		} else {
			d.queue.RemoveSlot(w)
		}
	}
	left := d.queue.Slots(id)
	for _, w := range left {
		w.Turn = turnOf(je.Execution)
	}
	if d.phase == dispatcherPlacing && left != nil && d.stranded(left) {
		d.awaitMembers(left, candidatesByName(d.candidates())) // one may have returned since the last tick
		d.reportStranded(left)
	}
}

// describeWaiter completes a waiter from its execution.
func describeWaiter(w *waiter, je *store.JobExecution) {
	x := je.Execution
	w.Turn = turnOf(x)
	w.List = queue.ListOf(&je.Definition.Job)
	w.Since = wire.Time(max(x.GetCreatedNs(), x.GetReleasedNs()))
	w.Work.def = je.Definition
	w.Work.version = x.GetJobVersion()
	w.Work.needs = je.Needs
	w.Work.home = homeOf(x)
	if w.State == queue.Unread {
		w.State = queue.Waiting
	}
}

func describeSlot(w *waiter, je *store.JobExecution, slot *orrerypb.SlotRecord) {
	describeWaiter(w, je)
	w.Work.read = je
	w.Work.previous = slot.GetMember()
	w.Home = slot.GetItem().GetHome()
	if w.Home != "" {
		w.Work.home = fileHome{members: []string{w.Home}, strict: true}
	}
	if w.InList() {
		w.Since = wire.Time(slot.GetBackoffSetNs())
	}
}

// slotAssigned lets an attempt take the place of its item in the queue, so that the item never counts twice.
func (d *Dispatcher) slotAssigned(a *attempt) {
	w := d.queue.Slot(a.id.Execution, a.id.Slot)
	if w == nil {
		return
	}
	a.list = w.List
	a.alone = w.Kind == queue.Item
	if a.alone || (w.InList() && w.Attempt == a.id.N) {
		d.queue.RemoveSlot(w)
	}
}

// slotProposed handles the outcome of an Assign for a slot: the attempt was assigned, or is placed again at the next
// tick. Even without again, the state may have applied only other items of the Assign.
func (d *Dispatcher) slotProposed(id orrery.ExecutionID, s *orrerypb.SlotAssignment, again bool) {
	switch w := d.queue.Slot(id, int(s.GetSlot())); {
	case w == nil, w.Attempt != int(s.GetN()):
	case again, s.GetPlace() == nil, w.Kind == queue.Item, !d.hasAttempt(w):
		w.State = queue.Unread
	default:
		d.queue.RemoveSlot(w)
	}
}

// hasAttempt reports whether the attempt that a slot has waited for is open.
func (d *Dispatcher) hasAttempt(w *waiter) bool {
	id := orrery.AttemptID{Execution: w.Execution, Slot: w.Slot, N: w.Attempt}
	return slices.ContainsFunc(d.executions[w.Execution], func(a *attempt) bool { return a.id == id })
}

// checkSlots reads the slots whose proposal was not applied, and reports those whose members stay away.
func (d *Dispatcher) checkSlots() {
	if !d.queue.HasSlots() {
		return
	}
	d.queue.Recheck()
	present := candidatesByName(d.candidates())
	for _, id := range d.queue.WithSlots() {
		slots := d.queue.Slots(id)
		for _, w := range slots {
			if w.State == queue.Unread {
				d.readSlot(id, w.Slot)
			}
		}
		if d.phase == dispatcherPlacing {
			d.awaitMembers(slots, present)
			d.passOverAbsent(slots)
			d.reportStranded(slots)
		}
	}
}

// awaitsWithdrawal reports whether a part must wait because other attempts of its execution are being withdrawn. If all
// are, the execution is placed again, and this slot would become its only one.
func (d *Dispatcher) awaitsWithdrawal(w *waiter) bool {
	withdrawing := func(a *attempt) bool { return a.losing || a.maybeLost }
	return w.Kind == queue.Part && slices.ContainsFunc(d.executions[w.Execution], withdrawing)
}
