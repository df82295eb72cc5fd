package bookings

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// backfillRank is after the ranks of all priorities.
const backfillRank = 255

// JoinBackfill makes a new execution part of a backfill, unless id is 0.
func JoinBackfill(x *txn.Execution, id uint64, parallel uint32) {
	if id != 0 {
		x.Backfill = id
		x.Parallel = max(parallel, 1)
		x.Rank = backfillRank
	}
}

// PartOf returns the counts of a job in a backfill, or nil.
func PartOf(b *orrerypb.BackfillRecord, uid uint64) *orrerypb.BackfillJob {
	if i := slices.IndexFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return part.Uid == uid }); i >= 0 {
		return b.Jobs[i]
	}
	return nil
}

// AddPart is like PartOf, but adds the job if necessary.
func AddPart(tx *txn.Tx, b *orrerypb.BackfillRecord, j *txn.Job) *orrerypb.BackfillJob {
	if PartOf(b, j.Uid) == nil {
		b.Jobs = append(b.Jobs, &orrerypb.BackfillJob{
			Name:  j.Name,
			Uid:   j.Uid,
			Scope: pick.If(tx.Has(feature.Reach), j.Scope, ""),
		})
	}
	return PartOf(b, j.Uid)
}

// CountInBackfill counts the end of an execution in its backfill.
func CountInBackfill(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) {
		part := AddPart(tx, b, j)
		b.Open--
		i, known := slices.BinarySearch(part.FailedDates, x.Date)
		if !known && tx.Has(feature.Holds) && leavesDateUndone(x) {
			part.FailedDates = slices.Insert(part.FailedDates, i, x.Date)
		}
		switch orrery.Outcome(x.Outcome) {
		case orrery.OutcomeSkipped:
			part.Skipped++
			return
		case orrery.OutcomeSucceeded:
			part.Succeeded++
		case orrery.OutcomeCancelled:
			part.Cancelled++
		default:
			part.Failed++
		}
		if !stats.DroppedWithBackfill(tx, x) {
			part.Ends = txn.WithEnd(part.Ends, x)
		}
	})
}

// leavesDateUndone reports whether a closed execution was meant to succeed, and did not.
func leavesDateUndone(x *txn.Execution) bool {
	notMeant := []orrery.Reason{orrery.ReasonDisabled, orrery.ReasonEarly, orrery.ReasonOver, orrery.ReasonDeleted}
	return x.Outcome != uint32(orrery.OutcomeSucceeded) && !slices.Contains(notMeant, orrery.Reason(x.Reason))
}
