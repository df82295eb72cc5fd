package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The Dispatcher mirrors the open attempts of the state: it reads them once at takeover, and then follows the events.

// pageSize is how many executions one query requests: some milliseconds of the Store's time.
const pageSize = 512

func (d *Dispatcher) readOpen(after orrery.ExecutionID) {
	d.openRef = d.query(func(ref uint64) any {
		return ReadOpen{ReplyTo: DispatcherName, Ref: ref, After: after, Limit: pageSize, Lined: d.readingLined}
	})
}

// openRead mirrors a page of executions. The first pages have the attempts that were assigned
// before this leadership, and later pages the executions that wait for resources.
func (d *Dispatcher) openRead(m OpenRead) {
	d.openRef = 0
	for _, je := range m.Executions {
		d.mirror(je)
		d.mirrorDueItems(je)
		d.lineRead(orrery.ExecutionID(je.Execution.GetId()), je)
	}
	if len(m.Executions) == pageSize {
		d.readOpen(orrery.ExecutionID(m.Executions[pageSize-1].Execution.GetId()))
		return
	}
	if d.mustReadLined {
		d.mustReadLined = false
		d.readingLined = true
		d.readOpen(0)
		return
	}
	d.mirrored = true
	for _, m := range d.membersByName() {
		if m.unreconciled {
			d.reconcile(m)
		}
	}
	d.advance()
}

// mirror adds the running slots of an execution in the state.
func (d *Dispatcher) mirror(je store.JobExecution) {
	x := je.Execution
	for i, slot := range je.Slots() {
		if orrery.State(slot.GetState()) != orrery.StateRunning || x.GetElsewhere() {
			continue
		}
		id := orrery.AttemptID{Execution: orrery.ExecutionID(x.GetId()), Slot: i, N: int(slot.GetN())}
		a := d.assigned(id, orrery.Fence(slot.GetFence()), slot.GetMember(), slot.GetIncarnation())
		if a.job != nil {
			continue
		}
		if all := slot.GetAttempts(); len(all) > 0 {
			a.admission = all[len(all)-1].GetAdmission()
		}
		a.execution = x
		a.record = je.Record
		a.job = &je.Definition.Job
		a.list = queue.ListOf(a.job)
		a.item = slot.GetItem()
		if slot.GetOrphaned() {
			a.markedOrphan, a.leaseEnd = true, d.member(a.member).deadline
		}
		d.setOrphan(a, a.orphan || a.markedOrphan)
		a.restartable = restartable(*a.job, x, a.id)
		a.needs = je.Needs
		d.running[orrery.UID(x.GetUid())]++
		if reason := x.GetCancelling(); reason != "" {
			a.cancelling = orrery.Reason(reason)
		} else if slot.GetCancelling() {
			a.cancelling = orrery.ReasonUser
		}
		d.followEdits(a)
		d.advanceAttempt(a)
	}
}

// assigned records an attempt, once.
func (d *Dispatcher) assigned(id orrery.AttemptID, fence orrery.Fence, to string, incarnation uint64) *attempt {
	if a := d.attempts[fence]; a != nil {
		return a
	}
	a := &attempt{id: id, fence: fence, member: to, incarnation: incarnation}
	d.attempts[fence] = a
	d.executions[id.Execution] = append(d.executions[id.Execution], a)
	d.highestFence = max(d.highestFence, fence)
	m := d.member(to)
	m.attempts[fence] = a
	d.setCost(a, processCost)
	m.enqueue(fence)
	return a
}

// enqueue adds an attempt to those that are sent when the member has capacity.
func (m *member) enqueue(fence orrery.Fence) {
	if i, found := slices.BinarySearch(m.unsent, fence); !found {
		m.unsent = slices.Insert(m.unsent, i, fence)
	}
}

// setCost sets the capacity that an attempt uses on its member.
func (d *Dispatcher) setCost(a *attempt, cost int) {
	m := d.member(a.member)
	cost = m.charge(cost)
	m.load += cost - a.cost
	if a.sent || a.held {
		m.busy += cost - a.cost
	}
	a.cost = cost
}

// drop forgets an attempt that has ended in the state, and frees its capacity.
func (d *Dispatcher) drop(fence orrery.Fence) {
	a := d.attempts[fence]
	if a == nil {
		return
	}
	delete(d.attempts, fence)
	d.endOffer(a)
	if a.execution != nil {
		d.forgetRunning(orrery.UID(a.execution.GetUid()))
	}
	siblings := slices.DeleteFunc(d.executions[a.id.Execution], func(s *attempt) bool { return s == a })
	d.executions[a.id.Execution] = siblings
	if len(siblings) == 0 {
		delete(d.executions, a.id.Execution)
	}
	m := d.member(a.member)
	delete(m.attempts, fence)
	d.setCost(a, 0)
	d.runNext(m)
	d.queue.Ended(a.id.Execution, a.list, d.clock.now())
	d.capacityFreed = true
}

func (d *Dispatcher) forgetRunning(uid orrery.UID) {
	d.running[uid]--
	if d.running[uid] == 0 {
		delete(d.running, uid)
	}
}

// happened follows the state's events about attempts and waiting executions.
func (d *Dispatcher) happened(events []*orrerypb.Event) {
	for _, e := range events {
		id, fence := wire.ToAttempt(e.GetAttempt())
		execution := orrery.ExecutionID(e.GetExecution())
		switch e.GetKind() {
		case store.EventExecutionCreated:
			d.queue.Arrived(execution)
		case store.EventAttemptAssigned:
			if e.GetIncarnation() == 0 {
				break // it runs elsewhere
			}
			a := d.assigned(id, fence, e.GetMember(), e.GetIncarnation())
			a.admission = e.GetAdmission()
			a.assignedHere = true
			d.slotAssigned(a)
			if a.job == nil && e.GetCall() { // or a burst would seem to fill its members
				d.setCost(a, callCost)
			}
			d.takePlace(a)
			d.endDoubt(doubt{stamp: e.GetAtNs()})
			d.endDoubt(doubt{e.GetAtNs(), id.Execution, id.Slot})
			d.awaitOffer(a)
			d.unplaced.forget(execution)
			d.readSlot(id.Execution, id.Slot)
		case store.EventAttemptResumed:
			d.attemptResumed(e)
		case store.EventSlotDue:
			d.itemDue(execution, id.Slot)
		case store.EventSlotsHeld, store.EventSlotsStopped:
			d.rereadSlots(execution)
		case store.EventAttemptEnded, store.EventAttemptLost, store.EventAttemptWithdrawn:
			a := d.attempts[fence]
			if a != nil && a.job != nil && len(a.job.Uses) > 0 &&
				e.GetOutcome() != uint32(orrery.OutcomeSucceeded) && d.env.Knob(KnobHoldInBackoff) {
				d.holders.leaked = append(d.holders.leaked, a.job.Uses)
			}
			d.drop(fence)
			if e.GetKind() == store.EventAttemptLost {
				d.keepAsStray(a, e)
			}
			if e.GetKind() != store.EventAttemptWithdrawn {
				if d.queue.Slots(execution) != nil { // they may be all that is left of it
					d.toRead[execution] = true
				}
			} else if id.N > 1 { // its back-off has elapsed before, and the Scheduler is slow to repeat itself
				d.backoffElapsed(BackoffElapsed{Execution: execution, Slot: id.Slot, N: id.N - 1})
			}
			if e.GetKind() == store.EventAttemptLost && d.env.Knob(KnobKeepLostSlot) {
				d.member(e.GetMember()).load += processCost
			}
		case store.EventCancelling:
			d.cancelling(e)
		case store.EventExecutionReady:
			d.awaitMember(execution)
			if e.GetCall() && !e.GetLined() {
				d.unplaced.calls[execution] = true
			}
			d.dropSlots(execution) // of slots that were withdrawn
			if e.GetLined() {
				d.toRead[execution] = true
			} else {
				d.sweep(queue.Turn{Rank: e.GetRank(), Execution: execution})
			}
		case store.EventExecutionClosed, store.EventSkipped, store.EventLeftLine, store.EventHeld, store.EventWaiting:
			d.unplaced.forget(execution)
			d.dropSlots(execution)
			d.leaveLine(execution)
			d.endRoll(execution)
		case store.EventFileSeen:
			d.fileSeen(execution, queue.Turn{Rank: e.GetRank(), Execution: execution})
		case placement.EventTestHolds:
			d.testHolds(e.GetTestHold())
		case placement.EventTestReleased:
			d.testReleased(e.GetTestHold())
		case store.EventWatchesChanged:
			d.watches.stale = true
		case store.EventJobPut:
			d.jobEdited(e.GetJob(), orrery.UID(e.GetUid()))
		case store.EventVersionRaised:
			d.version = uint32(e.GetVersion())
		case store.EventConfigSet:
			d.configSet()
		}
	}
}

// readSlot has an execution read with one of its slots. The first always comes with it.
func (d *Dispatcher) readSlot(id orrery.ExecutionID, slot int) {
	d.toRead[id] = true
	if slot > 0 {
		d.slotsToRead[id] = append(d.slotsToRead[id], slot)
	}
}

// readWanted requests the executions of newly assigned attempts and of strays.
func (d *Dispatcher) readWanted() {
	if d.readRef != 0 || len(d.toRead) == 0 {
		return
	}
	ids := slices.Sorted(maps.Keys(d.toRead))
	ids = ids[:min(len(ids), pageSize)]
	var slots map[orrery.ExecutionID][]int
	for _, id := range ids {
		delete(d.toRead, id)
		if d.slotsToRead[id] != nil {
			if slots == nil {
				slots = map[orrery.ExecutionID][]int{}
			}
			slots[id] = d.slotsToRead[id]
			delete(d.slotsToRead, id)
		}
	}
	d.reading = ids
	d.readRef = d.query(func(ref uint64) any {
		return ReadExecutions{ReplyTo: DispatcherName, Ref: ref, IDs: ids, Slots: slots}
	})
}

func (d *Dispatcher) executionsRead(m ExecutionsRead) {
	ids := d.reading
	d.readRef = 0
	d.reading = nil
	read := make(map[orrery.ExecutionID]store.JobExecution, len(m.Executions))
	for _, je := range m.Executions {
		read[orrery.ExecutionID(je.Execution.GetId())] = je
	}
	for _, id := range ids {
		je := read[id]
		d.slotsRead(id, je)
		d.lineRead(id, je)
		d.unplacedRead(id, je)
		if je.Execution != nil {
			d.mirror(je)
		}
		d.resolveStrays(id, je)
	}
}
