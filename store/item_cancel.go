package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// cancelItems ends some slots of an open execution. The others continue, and it will end as incomplete.
func (c *transaction) cancelItems(x *execution, names []string) *orrerypb.Answer {
	if x.closed() {
		return apply.Refuse(orrery.Conflict, "execution %d has ended; retry the item, or mark it as done", x.Id)
	}
	if x.Progress == nil {
		return refuseWithoutItems(x)
	}
	var all []*orrerypb.ItemRow
	for i, slot := range c.slots(x) {
		all = append(all, items.RowOf(x.ExecutionRecord, i, slot))
	}
	rows, err := items.FindAll(all, names)
	if err != nil {
		return apply.Refuse(orrery.CodeOf(err), "execution %d: %v", x.Id, err)
	}
	for _, row := range rows {
		if items.StateOf(row) != items.Open {
			return apply.Refuse(orrery.Conflict, "item %.100q of execution %d has ended (%s)", row.Text, x.Id, row.State)
		}
	}
	for _, row := range rows {
		c.cancelSlot(x, int(row.Slot))
	}
	c.emitExecution(x, &orrerypb.Event{Kind: EventSlotsStopped, Reason: string(orrery.ReasonUser)})
	c.closeIfDone(x)
	return changedExecution(x)
}

// cancelSlot ends a slot, or has its attempt stopped.
func (c *transaction) cancelSlot(x *execution, i int) {
	slot := c.slot(x, i)
	slot.Cancelling = true
	if slot.State != uint32(orrery.StateRunning) {
		c.closeSlot(x, i, orrery.OutcomeCancelled)
		return
	}
	c.saveSlot(x, i)
	attempt := &orrerypb.AttemptRecord{N: slot.N, Fence: slot.Fence, Member: slot.Member, Reason: string(orrery.ReasonUser)}
	c.emitAttempt(x, i, attempt, &orrerypb.Event{Kind: EventCancelling})
}

// isCancelledAlone reports whether a slot was cancelled, although its execution was not.
func isCancelledAlone(x *execution, slot *orrerypb.SlotRecord) bool {
	wholly := x.Cancelling != "" && stoppedOutcome(x.Cancelling) == orrery.OutcomeCancelled
	return slot.Cancelling && slot.Outcome == uint32(orrery.OutcomeCancelled) && !wholly
}

// cancelledAlone counts those slots of a closing execution.
func cancelledAlone(x *execution) (n uint32) {
	for _, slot := range x.Slots {
		if isCancelledAlone(x, slot) {
			n++
		}
	}
	return n
}
