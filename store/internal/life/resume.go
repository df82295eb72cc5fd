package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ReclaimTurn makes the slots and executions wait again that got their turn through a loss, and have no member yet.
func ReclaimTurn(tx *txn.Tx, x *txn.Execution) {
	if p := x.Progress; p != nil {
		for i, slot := range slices.Backward(tx.Slots(x)) {
			if slot.N == 0 && slot.State == uint32(orrery.StateBackoff) && p.Due+p.Running+p.Backoff > p.Parallel {
				attempts.DeferSlot(tx, x, i)
			}
		}
		tx.Save(x)
	}
	j := tx.Job(x.Uid)
	for _, id := range slices.Backward(load.OpenIDs(tx.KV, j.Uid)) {
		if other := tx.Execution(id); other.Ready && !bypassesOverlap(j, other) && exceedsOverlap(tx, j, other) {
			tx.EmitExecution(other, &orrerypb.Event{Kind: event.LeftLine, Reason: string(orrery.ReasonOverlap)})
			other.Ready = false
			holdBack(tx, other)
		}
	}
}

// exceedsOverlap reports whether an execution that occupies its job could not start beside the others.
func exceedsOverlap(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	lane := index.LaneOf(x.ExecutionRecord)
	others := &orrerypb.JobState{Open: j.Open - 1, Waiting: j.Waiting, Serial: j.Serial, SerialWaiting: j.SerialWaiting}
	if lane == index.LaneSerial {
		others.Serial--
	}
	return !txn.OverlapAllows(others, j.Def, defs.OverlapOf(j.Def, tx.Has(feature.JobEnds)), lane) ||
		(lane == index.LaneBackfill && j.Backfills-j.BackfillsWaiting > uint64(x.Parallel))
}
