package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// cancelItems ends some slots of an open execution. The others continue, and it will end as incomplete.
func cancelItems(tx *txn.Tx, x *txn.Execution, names []string) *orrerypb.Answer {
	if x.Closed() {
		return apply.Refuse(orrery.Conflict, "execution %d has ended; retry the item, or mark it as done", x.Id)
	}
	if x.Progress == nil {
		return RefuseWithoutItems(x)
	}
	var all []*orrerypb.ItemRow
	for i, slot := range tx.Slots(x) {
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
		cancelSlot(tx, x, int(row.Slot))
	}
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.SlotsStopped, Reason: string(orrery.ReasonUser)})
	life.CloseIfDone(tx, x)
	return txn.ChangedExecution(x)
}

// cancelSlot ends a slot, or has its attempt stopped.
func cancelSlot(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.Cancelling = true
	if slot.State != uint32(orrery.StateRunning) {
		attempts.CloseSlot(tx, x, i, orrery.OutcomeCancelled)
		return
	}
	tx.SaveSlot(x, i)
	attempt := &orrerypb.AttemptRecord{N: slot.N, Fence: slot.Fence, Member: slot.Member, Reason: string(orrery.ReasonUser)}
	tx.EmitAttempt(x, i, attempt, &orrerypb.Event{Kind: event.Cancelling})
}
