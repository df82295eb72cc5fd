package stats

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// DroppedWithBackfill reports whether an execution was cancelled with its backfill before it started. That is no
// outcome of its job or its date.
func DroppedWithBackfill(tx *txn.Tx, x *txn.Execution) bool {
	return tx.Has(feature.Holds) && !facts.HasSlots(x.ExecutionRecord) && tx.CancelledWithBackfill(x)
}
