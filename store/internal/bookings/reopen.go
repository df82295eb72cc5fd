package bookings

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ReopenBackfill is the inverse of [CountInBackfill]. An execution leaves a backfill that is forgotten.
func ReopenBackfill(tx *txn.Tx, x *txn.Execution) {
	if load.Backfill(tx.KV, x.Backfill) == nil {
		x.Backfill = 0
	}
	tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) {
		b.Open++
		b.ClosedNs = 0
		part := PartOf(b, x.Uid)
		part.Failed--
		if !failsOnSameDate(tx, x) {
			part.FailedDates = slices.DeleteFunc(part.FailedDates, func(date int32) bool { return date == x.Date })
		}
	})
}

// failsOnSameDate reports whether the history has another run of an execution's job and backfill that left its date
// undone.
func failsOnSameDate(tx *txn.Tx, x *txn.Execution) bool {
	return slices.ContainsFunc(load.AllClosedIDs(tx.KV, x.Uid), func(id uint64) bool {
		if id == x.Id || id < x.Backfill {
			return false
		}
		other := tx.Execution(id)
		return other.Backfill == x.Backfill && other.Date == x.Date && leavesDateUndone(other) &&
			!continuesInBackfill(tx, other)
	})
}
