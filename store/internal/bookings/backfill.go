package bookings

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// backfillRank is the rank of a backfill's executions. Waiting executions are placed by ascending rank, so a backfill
// yields to runs of every priority.
const backfillRank = 255

// JoinBackfill makes a new execution part of the backfill id, or does nothing if id is 0. parallel is the backfill's
// limit of concurrent runs, where 0 means 1. The caller counts the run in the backfill's record, and saves the
// execution.
func JoinBackfill(x *txn.Execution, id uint64, parallel uint32) {
	if id != 0 {
		x.Backfill = id
		x.Parallel = max(parallel, 1)
		x.Rank = backfillRank
	}
}

// BackfillPart returns the part of a backfill's record that counts the runs of the job uid, or nil if the job is not
// in the backfill.
func BackfillPart(b *orrerypb.BackfillRecord, uid uint64) *orrerypb.BackfillJob {
	if i := slices.IndexFunc(b.Jobs, func(part *orrerypb.BackfillJob) bool { return part.Uid == uid }); i >= 0 {
		return b.Jobs[i]
	}
	return nil
}

// EnsureBackfillPart returns the job's [BackfillPart], after adding an empty part to b if the job has none. The caller
// stores b.
func EnsureBackfillPart(tx *txn.Tx, b *orrerypb.BackfillRecord, j *txn.Job) *orrerypb.BackfillJob {
	if BackfillPart(b, j.Uid) == nil {
		b.Jobs = append(b.Jobs, &orrerypb.BackfillJob{
			Name:  j.Name,
			Uid:   j.Uid,
			Scope: j.Scope,
		})
	}
	return BackfillPart(b, j.Uid)
}

// AddBackfillRun counts one more open run of x's job in the backfill b. The caller stores b.
func AddBackfillRun(tx *txn.Tx, b *orrerypb.BackfillRecord, x *txn.Execution) {
	EnsureBackfillPart(tx, b, tx.Job(x.Uid)).Total++
	b.Open++
}

// CountInBackfill counts the outcome of a closed execution in its backfill, and lists the execution's date as failed
// if its work remains undone. It does nothing for an execution outside a backfill.
func CountInBackfill(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) {
		part := EnsureBackfillPart(tx, b, j)
		b.Open--
		i, known := slices.BinarySearch(part.FailedDates, x.Date)
		if !known && leavesDateUndone(x) {
			part.FailedDates = slices.Insert(part.FailedDates, i, x.Date)
		}
		i, known = slices.BinarySearch(part.FailedDueNs, x.Occurrence)
		if !known && x.Occurrence != 0 && leavesDateUndone(x) {
			part.FailedDueNs = slices.Insert(part.FailedDueNs, i, x.Occurrence)
		}
		switch execution.Outcome(x.Outcome) {
		case execution.OutcomeSkipped:
			part.Skipped++
			return
		case execution.OutcomeSucceeded:
			part.Succeeded++
		case execution.OutcomeCancelled:
			part.Cancelled++
		default:
			part.Failed++
		}
		if !stats.DroppedWithBackfill(tx, x) {
			part.Ends = txn.WithEnd(part.Ends, x)
		}
	})
}

// leavesDateUndone reports whether a closed execution should have succeeded, and did not. No success is expected of a
// job that is disabled or deleted, has not reached its start, or is over.
func leavesDateUndone(x *txn.Execution) bool {
	excused := []execution.Reason{
		execution.ReasonDisabled, execution.ReasonEarly, execution.ReasonOver, execution.ReasonDeleted,
	}
	return x.Outcome != uint32(execution.OutcomeSucceeded) && !slices.Contains(excused, execution.Reason(x.Reason))
}

// ReopenBackfill takes back what [CountInBackfill] has counted for a failed or lost execution whose work continues.
// The backfill is then in progress again. If the backfill's record is no longer kept, the execution ceases to belong
// to a backfill.
func ReopenBackfill(tx *txn.Tx, x *txn.Execution) {
	if load.Backfill(tx.KV, x.Backfill) == nil {
		x.Backfill = 0
	}
	tx.UpdateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) {
		b.Open++
		b.ClosedNs = 0
		part := BackfillPart(b, x.Uid)
		part.Failed--
		if !failsOnSameDate(tx, x) {
			part.FailedDates = slices.DeleteFunc(part.FailedDates, func(date int32) bool { return date == x.Date })
		}
	})
}

// failsOnSameDate reports whether the history has another run with the same job, backfill and date as x that has left
// the date undone. The date must then stay listed as failed.
func failsOnSameDate(tx *txn.Tx, x *txn.Execution) bool {
	return slices.ContainsFunc(load.AllClosedIDs(tx.KV, x.Uid), func(id uint64) bool {
		if id == x.Id || id < x.Backfill { // a backfill has the id of its first execution
			return false
		}
		other := tx.Execution(id)
		return other.Backfill == x.Backfill && other.Date == x.Date && leavesDateUndone(other) &&
			!continuesInBackfill(tx, other)
	})
}

// FollowInBackfill adds a new follow-up to a backfill. A follow-up runs a dependent job for the items that have
// succeeded late in the job before it. parent is the execution in which the items succeeded, and old is the dependent
// job's earlier run.
//
// The follow-up joins the backfill of the parent's execution, but only if that backfill was started with repairs. If
// old is in the same backfill, old and the follow-up count as one run.
func FollowInBackfill(tx *txn.Tx, followUp, old, parent *txn.Execution) {
	request := load.Backfill(tx.KV, parent.Backfill).GetRequest()
	if len(request.GetRepairs()) == 0 {
		return
	}
	JoinBackfill(followUp, parent.Backfill, request.Parallel)
	if old.Backfill == parent.Backfill {
		ReopenBackfill(tx, old)
		return
	}
	tx.UpdateBackfill(parent.Backfill, func(b *orrerypb.BackfillRecord) {
		AddBackfillRun(tx, b, followUp)
		b.ClosedNs = 0 // the end of the parent's execution may just have closed the backfill
	})
}

// continuesInBackfill reports whether a follow-up in the same backfill has replaced x, so that the outcome of x no
// longer counts.
func continuesInBackfill(tx *txn.Tx, x *txn.Execution) bool {
	next := tx.Execution(x.RepairedBy)
	return next != nil && next.FollowUp && next.Backfill == x.Backfill
}
