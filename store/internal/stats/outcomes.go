package stats

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CountEnd adds a closed execution to the counters of its job, and makes its outcome the job's latest unless the
// execution [IsOutdated]. It ignores skips, and executions that were [DroppedWithBackfill], because the job did not
// run.
func CountEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	outcome := execution.Outcome(x.Outcome)
	if outcome == execution.OutcomeSkipped || DroppedWithBackfill(tx, x) {
		return
	}
	outdated := IsOutdated(tx, j, x)
	newerRunFailed := facts.IsFailure(newerOutcome(tx, j, x))
	// The previous outcome tells whether this failure begins a streak, so this step precedes the update of
	// LastOutcome.
	if facts.IsFailure(x.Outcome) && !outdated {
		tx.State.JobIndex.Streaks.Add(cache.Failure{UID: j.Uid, At: tx.At, First: !facts.IsFailure(j.LastOutcome)})
	}
	successes, errors := counterIncrements(tx, x)
	if !outdated {
		j.LastOutcome = uint32(outcome)
		j.Partly = successes > 0 && errors > 0
		j.LastMemoryBytes = cmp.Or(largestProcess(x), j.LastMemoryBytes)
	}
	j.SuccessCount += successes
	j.ErrorCount += errors
	if successes > 0 {
		j.LastSuccessNs = tx.At
	}
	if errors > 0 {
		j.LastErrorNs = tx.At
	}
	if errors > 0 && outcome != execution.OutcomeSucceeded && !newerRunFailed {
		j.LastFailure = x.Id
	}
	tx.SaveJob(j)
}

// counterIncrements returns what a closed execution adds to its job's counts of successes and errors. Normally an
// execution counts once. A job that follows Dkron's rules counts each attempt, so a success at the third attempt adds
// one success and two errors. Skipped and cancelled executions add nothing.
func counterIncrements(tx *txn.Tx, x *txn.Execution) (successes, errors uint64) {
	switch outcome := execution.Outcome(x.Outcome); {
	case outcome == execution.OutcomeSkipped, outcome == execution.OutcomeCancelled:
	case defs.IsDkronCompatible(x.Def):
		for _, slot := range x.Slots {
			errors += uint64(slot.N)
			if slot.Outcome == uint32(execution.OutcomeSucceeded) {
				successes, errors = successes+1, errors-1
			} else if slot.Outcome == uint32(execution.OutcomeSkipped) && slot.N > 0 {
				errors-- // the slot's last attempt never started
			}
		}
		if outcome != execution.OutcomeSucceeded {
			errors = max(errors, 1) // a deadline may end the execution before its first attempt
		}
	case outcome == execution.OutcomeSucceeded:
		successes = 1
	default:
		errors = 1
	}
	return successes, errors
}

// PartiallyFailed reports whether a closed execution counts as both a success and an error, because one of its
// attempts succeeded and another failed. That is only possible for jobs with [schedule.CompatDkron].
func PartiallyFailed(tx *txn.Tx, x *txn.Execution) bool {
	succeeded, failed := counterIncrements(tx, x)
	return succeeded > 0 && failed > 0
}

// SpoilsSuccess reports whether a successful execution nevertheless does not satisfy a dependent job's need for
// success, because the execution has [PartiallyFailed].
func SpoilsSuccess(tx *txn.Tx, x *txn.Execution, need job.Need) bool {
	return need.On == job.NeedSuccess && x.Outcome == uint32(execution.OutcomeSucceeded) && PartiallyFailed(tx, x)
}

// DroppedWithBackfill reports whether an execution never started because its whole backfill was cancelled. Such an
// execution counts neither as the job's latest outcome nor as the outcome of its date.
func DroppedWithBackfill(tx *txn.Tx, x *txn.Execution) bool {
	return !facts.HasSlots(x.ExecutionRecord) && tx.CancelledWithBackfill(x)
}

// CountDay adds an outcome to the cluster's counts for the day of the current command. Lost executions count as
// failed, and skipped or cancelled ones not at all. Deleting a job or clearing its history does not reduce these
// counts.
func CountDay(tx *txn.Tx, outcome execution.Outcome) {
	if tx.State.NoHistory {
		return
	}
	switch outcome {
	case execution.OutcomeSucceeded:
		dayCountAt(tx, tx.At).Succeeded++
	case execution.OutcomeFailed, execution.OutcomeLost:
		dayCountAt(tx, tx.At).Failed++
	}
}

// dayCountAt returns the counts of the day that contains at, for the caller to change. The transaction buffers one
// day's counts, and writes them when it is flushed or another day is needed.
func dayCountAt(tx *txn.Tx, at int64) *orrerypb.DayCount {
	start := records.DayOf(at)
	if tx.Day != nil && tx.Day.DayNs == start {
		return tx.Day
	}
	tx.FlushDay()
	tx.Day = cmp.Or(records.Load[orrerypb.DayCount](tx.KV, records.Days.Key(start)), &orrerypb.DayCount{DayNs: start})
	return tx.Day
}
