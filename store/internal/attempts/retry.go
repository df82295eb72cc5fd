package attempts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CloseSlot ends a slot. [life.CloseIfDone] must follow.
func CloseSlot(tx *txn.Tx, x *txn.Execution, i int, outcome orrery.Outcome) {
	slot := tx.Slot(x, i)
	slot.State = uint32(orrery.StateClosed)
	slot.Outcome = uint32(outcome)
	tx.SaveSlot(x, i)
}

// BackOff makes a slot wait for its next attempt. The state stores a duration, so a change of
// leaders and clocks at most doubles the wait. After a resumed attempt, the back-off that began with its loss
// continues.
func BackOff(tx *txn.Tx, x *txn.Execution, i int) {
	slot := tx.Slot(x, i)
	slot.State = uint32(orrery.StateBackoff)
	last := facts.LastAttempt(slot)
	if !last.Resumed {
		slot.BackoffForNs = BackoffFor(x.Def, x.Id, i, slot.N)
		slot.BackoffSetNs = tx.At
		slot.BackoffTerm = tx.State.Term
	}
	if tx.Knob("no-backoff") {
		slot.BackoffForNs = 0
	}
	tx.SaveSlot(x, i)
	tx.EmitAttempt(x, i, last, &orrerypb.Event{Kind: event.BackoffSet, ForNs: slot.BackoffForNs})
}

// BackoffFor returns the delay after the n-th attempt of a slot, in nanoseconds. Its jitter is
// derived from the slot's identity.
func BackoffFor(def *defs.Definition, execution uint64, slot int, n uint32) int64 {
	return int64(def.Job.Retry.Delay(int(n), execution<<16|uint64(slot)))
}
