package stats

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CountCost adds the cost of an attempt, which is its use of CPU and memory, to slot i of the execution and to the
// execution's progress. It also adds the CPU time to the job. result may be nil. The caller saves the slot and the
// execution.
//
// The sums are stored because a slot keeps only its latest attempts, and lists of executions omit the items.
func CountCost(tx *txn.Tx, x *txn.Execution, i int, result *orrerypb.Result) {
	if result.GetCost() == nil {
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

// plusCost returns a stored sum, which may be nil, combined with the cost of one more attempt.
func plusCost(sum *orrerypb.Cost, cost execution.Cost) *orrerypb.Cost {
	return wire.FromCost(execution.AddCosts(wire.ToCost(sum), cost))
}

// largestProcess returns the memory of the largest process of a closed execution, in bytes, or 0 if no process was
// measured.
func largestProcess(x *txn.Execution) (size int64) {
	for _, slot := range x.Slots {
		size = max(size, slot.Cost.GetMemoryBytes())
	}
	return size
}
