package stats

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// UncountEnd takes back what [CountEnd] has counted for an execution that is being reopened. Call it while the
// execution still has its outcome. If the execution was the job's latest failure, the failure before it is looked up
// in the history.
func UncountEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	successes, errors := counterIncrements(tx, x)
	j.SuccessCount -= min(successes, j.SuccessCount)
	j.ErrorCount -= min(errors, j.ErrorCount)
	if j.LastFailure == x.Id {
		last, failed := latestOtherEnds(tx, j, x)
		j.LastFailure = failed.GetId()
		j.LastErrorNs = failed.GetClosedNs()
		if facts.IsFailure(j.LastOutcome) {
			j.LastOutcome = last.GetOutcome()
			j.Partly = false
			tx.State.JobIndex.Streaks.Add(cache.Failure{UID: j.Uid, TakeBack: true})
		}
	}
	tx.SaveJob(j)
}

// UncountDay takes back a failure that [CountDay] counted at the given time, in Unix nanoseconds. It does nothing if
// the counts of that day are no longer kept.
func UncountDay(tx *txn.Tx, at int64) {
	tx.FlushDay() // the next line reads the stored record
	if records.Load[orrerypb.DayCount](tx.KV, records.Days.Key(records.DayOf(at))).GetFailed() > 0 {
		dayCountAt(tx, at).Failed--
	}
}

// IsOutdated reports whether the second end of a reopened execution must not become the job's latest outcome, because
// a newer run has ended. For example, run 7 is lost, run 8 fails, and then run 7 resumes and succeeds: the job is
// still failing.
//
// If both runs have succeeded, x is not outdated. Its success hides no failure, and the alert about its loss may still
// need a notification of recovery.
func IsOutdated(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	newer := newerOutcome(tx, j, x)
	return facts.IsFailure(newer) || (newer != 0 && x.Outcome != newer)
}

// HasVerdict reports whether an execution has succeeded, has failed or was lost. Open, skipped and cancelled
// executions have no verdict: they say nothing about whether the job works.
func HasVerdict(x *txn.Execution) bool {
	return facts.IsFailure(x.Outcome) || x.Outcome == uint32(execution.OutcomeSucceeded)
}

// newerOutcome returns the outcome of the job's newest run with a verdict (see [HasVerdict]), even if that run has
// left the history. It returns 0 unless x was reopened and that run is newer than x.
func newerOutcome(tx *txn.Tx, j *txn.Job, x *txn.Execution) (outcome uint32) {
	if !facts.IsReopened(x.ExecutionRecord) {
		return 0
	}
	newest := x.Id
	if j.DroppedRun > newest {
		newest = j.DroppedRun
		outcome = j.DroppedOutcome
	}
	for _, space := range []records.ByOwner{records.Runs, records.RunsAside} {
		tx.KV.ScanDown(space.Of(j.Uid), "", func(key, _ string) bool {
			id := records.LastNumber(key)
			if id <= newest {
				return false
			}
			if other := tx.Execution(id); HasVerdict(other) {
				newest = id
				outcome = other.Outcome
			}
			return true
		})
	}
	return outcome
}

// latestOtherEnds returns the latest run and the latest failed or lost run in a job's history, ignoring x. Each result
// is nil if the history has no such run.
func latestOtherEnds(tx *txn.Tx, j *txn.Job, x *txn.Execution) (last, failed *orrerypb.ExecutionRecord) {
	for _, space := range []records.ByOwner{records.Runs, records.RunsAside} {
		tx.KV.ScanDown(space.Of(j.Uid), "", func(key, _ string) bool {
			id := records.LastNumber(key)
			if id == x.Id || failed != nil || (last != nil && !hasFailed(tx, id)) {
				return failed == nil
			}
			other := tx.Execution(id).ExecutionRecord
			if last == nil {
				last = other
			}
			if facts.IsFailure(other.Outcome) {
				failed = other
			}
			return true
		})
	}
	return last, failed
}

// hasFailed reports whether an execution has failed or was lost. It avoids decoding the stored record.
func hasFailed(tx *txn.Tx, id uint64) bool {
	if x := tx.Executions[id]; x != nil {
		return facts.IsFailure(x.Outcome)
	}
	stored, _ := tx.KV.Get(records.Executions.Key(id))
	return facts.IsFailure(uint32(peek.Number(stored, field.ExecutionOutcome)))
}
