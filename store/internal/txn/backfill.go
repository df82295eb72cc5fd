package txn

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// UpdateBackfill loads the record of a backfill, calls change, and writes the record. It does nothing if id is 0 or
// unknown. change must not close executions: closing updates the same record, and that update would be overwritten.
func (tx *Tx) UpdateBackfill(id uint64, change func(*orrerypb.BackfillRecord)) {
	if b := load.Backfill(tx.KV, id); b != nil {
		change(b)
		tx.KV.Put(records.Backfills.Key(id), records.Encode(b))
	}
}

// BackfillCancellation returns the command that cancelled an execution's backfill. It returns nil if the execution
// belongs to no cancelled backfill, or if the execution's scope is outside the [Reach] of the cancellation.
func (tx *Tx) BackfillCancellation(x *Execution) *orrerypb.CancelBackfill {
	if cancelled := load.Backfill(tx.KV, x.Backfill).GetCancelled(); Reach(cancelled.GetReach()).Has(x.Scope) {
		return cancelled
	}
	return nil
}

// CancelledWithBackfill reports whether an execution has the outcome cancelled, and the cancellation of its backfill
// applies to it.
func (tx *Tx) CancelledWithBackfill(x *Execution) bool {
	return x.Outcome == uint32(execution.OutcomeCancelled) && tx.BackfillCancellation(x) != nil
}
