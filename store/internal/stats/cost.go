package stats

import (
	"github.com/orrery-scheduler/orrery"
	executions "github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The cost of an attempt is part of its result, at every version: an older server stores it too, as an unknown field,
// and with the same bytes. Only the sums need the feature. They are stored because a slot keeps only its latest
// attempts, and a list has no items.

// CountCost adds the cost of an attempt to its slot, to the progress of its execution, and to its job. The caller must
// save the slot and the execution.
func CountCost(tx *txn.Tx, x *txn.Execution, i int, result *orrerypb.Result) {
	if result.GetCost() == nil || !tx.Has(feature.Costs) {
		return
	}
	cost := wire.ToCost(result.Cost)
	slot := tx.Slot(x, i)
	slot.Cost = plusCost(slot.Cost, cost)
	if x.Progress != nil {
		x.Progress.Cost = plusCost(x.Progress.Cost, cost)
	}
	j := tx.Job(x.Uid)
	j.CpuUs += uint64(cost.CPU.Microseconds())
	tx.SaveJob(j)
}

func plusCost(sum *orrerypb.Cost, cost orrery.Cost) *orrerypb.Cost {
	return wire.FromCost(executions.AddCosts(wire.ToCost(sum), cost))
}

// largestProcess returns the size of the largest process of a closed execution, in bytes; 0: none was measured.
func largestProcess(x *txn.Execution) (size int64) {
	for _, slot := range x.Slots {
		size = max(size, slot.Cost.GetMemoryBytes())
	}
	return size
}
