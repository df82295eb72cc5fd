package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// UpdateBackfill changes the record of a backfill, unless id is 0. change must not close executions.
func (tx *Tx) UpdateBackfill(id uint64, change func(*orrerypb.BackfillRecord)) {
	if b := load.Backfill(tx.KV, id); b != nil {
		change(b)
		tx.KV.Put(records.Backfills.Key(id), records.Encode(b))
	}
}

// CancellationOf returns the cancellation of an execution's backfill, or nil if there is none that reaches it.
func (tx *Tx) CancellationOf(x *Execution) *orrerypb.CancelBackfill {
	if cancelled := load.Backfill(tx.KV, x.Backfill).GetCancelled(); Reach(cancelled.GetReach()).Has(x.Scope) {
		return cancelled
	}
	return nil
}

// CancelledWithBackfill reports whether the cancellation of its backfill ended an execution.
func (tx *Tx) CancelledWithBackfill(x *Execution) bool {
	return x.Outcome == uint32(orrery.OutcomeCancelled) && tx.CancellationOf(x) != nil
}
