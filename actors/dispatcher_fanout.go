package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A slot that has become due is a retry after attempt 0. It has no timer that would repeat it: it is added
// by its event or at takeover, and stays until an event or a read shows that it no longer waits.

// slotDue adds a slot that has become due.
func (d *Dispatcher) slotDue(id orrery.ExecutionID, slot int) {
	d.putRetry(&retry{execution: id, slot: slot, first: true})
	d.readSlot(id, slot)
}

// mirrorDueSlots adds the slots that became due before this leadership.
func (d *Dispatcher) mirrorDueSlots(je store.JobExecution) {
	if je.Execution.GetProgress().GetDue() == 0 {
		return
	}
	for i, slot := range je.Slots() {
		if slot.GetN() == 0 && orrery.State(slot.GetState()) == orrery.StateBackoff {
			d.slotDue(orrery.ExecutionID(je.Execution.GetId()), i)
		}
	}
}

// forgetDueSlot forgets a slot that has got its first attempt, and reports whether it had been waiting for that.
func (d *Dispatcher) forgetDueSlot(id orrery.AttemptID) bool {
	i, found := d.findRetry(id.Execution, id.Slot)
	if found = found && d.retries[i].first; found {
		d.retries = slices.Delete(d.retries, i, i+1)
	}
	return found
}

// rereadDueSlots reads the due slots of an execution again, since some of them may not start any more.
func (d *Dispatcher) rereadDueSlots(id orrery.ExecutionID) {
	first, end := d.retriesOf(id)
	for _, r := range d.retries[first:end] {
		if r.first {
			d.readSlot(id, r.slot)
		}
	}
}

// isItem reports whether a retry that was read is the first attempt of an item.
func (r *retry) isItem() bool { return r.n == 0 && r.read.Execution.GetProgress().GetItems() }

// placeItems chooses members for the items that are due, oldest executions first. Items that use resources are
// left to the round.
//
// A long list must not take every slot that becomes free. So while other executions wait for members, one with the same
// or a lower priority gets no more than one item at a time, until a sweep has offered the capacity to those: then swept
// is true.
func (d *Dispatcher) placeItems(candidates []orrery.Candidate, round *round, swept bool) {
	for i := 0; i < len(d.retries) && hasCapacity(candidates); {
		id := d.retries[i].execution
		_, end := d.retriesOf(id)
		busy := len(d.executions[id]) > 0
		for _, r := range d.retries[i:end] {
			busy = busy || r.placed
			if !d.placeable(r) || !r.isItem() {
				continue
			}
			givesWay := busy && !swept && d.ready.firstWaiting != 0 &&
				d.ready.firstWaiting.Rank() <= r.read.Execution.GetRank()
			if givesWay || len(d.catalog.Uses(&r.read.Definition.Job)) > 0 {
				break
			}
			if busy {
				round.serve(store.LastTurn(r.read.Definition.Job.Priority))
			}
			d.placeRetry(r, candidates)
			if !r.placed {
				break // the other items ask for the same members
			}
			busy = true
		}
		i = end
	}
}

// passOverAbsent reports the slots of a fan-out that have waited too long for their own member, so that the next
// slots become due. A retry waits longer, as its member may be rebooting.
func (d *Dispatcher) passOverAbsent() {
	for _, r := range d.retries {
		if !d.placeable(r) || r.read.Execution.GetProgress() == nil || !d.pinned(r) || !d.waitedTooLong(r) {
			continue
		}
		isRetry := r.n > 0
		if isRetry && d.env.Boot()-r.since < r.read.Definition.Job.Retry.Patience() {
			continue
		}
		r.placed = true
		d.assigns = append(d.assigns, assignment{item: &orrerypb.AssignItem{
			Execution: uint64(r.execution),
			Slots:     []*orrerypb.SlotAssignment{{Slot: uint32(r.slot), N: uint32(r.n + 1)}},
		}})
	}
}
