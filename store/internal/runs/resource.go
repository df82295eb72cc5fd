package runs

import (
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// fits reports whether an execution has the cluster's resources that it uses, or can get them. Each item needs its own.
func fits(tx *txn.Tx, x *txn.Execution) bool {
	if index.HoldsResources(x.ExecutionRecord) && !x.Progress.GetItems() {
		return true
	}
	fits := true
	for name, n := range defs.UsesOf(x.ExecutionRecord, x.Def) {
		if capacity, ok := tx.State.Catalog.Capacity(name); ok && InUse(tx.KV, tx.Meta, name)+n > capacity {
			fits = false
		}
	}
	return fits || tx.Knob("ignore-capacity")
}
