package stats

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution that has ended with a lost attempt is reopened when that is resumed. What its end has counted is taken
// back. What it has caused stays: a notification, a job that ran after it. Its next end replaces the former in its
// tree, like that of a repair, and is notified if the outcome differs.

// IsOutdated reports whether an execution that ends again must not count as its job's latest, because a newer run has
// ended. A success after a newer success counts: it hides nothing, and its loss may still need a recovery.
func IsOutdated(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	newer := newerOutcome(tx, j, x)
	return facts.IsFailure(newer) || (newer != 0 && x.Outcome != newer)
}

// newerOutcome returns the outcome of the newest run of a job that has succeeded, has failed or was lost. It
// returns 0 unless that run is newer than x, and x was reopened.
func newerOutcome(tx *txn.Tx, j *txn.Job, x *txn.Execution) (outcome uint32) {
	if !facts.IsReopened(x.ExecutionRecord) {
		return 0
	}
	newest := x.Id
	if j.DroppedRun > newest {
		newest = j.DroppedRun
		outcome = j.DroppedOutcome
	}
	for _, history := range []records.ByOwner{records.Runs, records.RunsAside} {
		tx.KV.ScanDown(history.Of(j.Uid), "", func(key, _ string) bool {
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

// HasVerdict reports whether an execution has succeeded, has failed or was lost.
func HasVerdict(x *txn.Execution) bool {
	return facts.IsFailure(x.Outcome) || x.Outcome == uint32(orrery.OutcomeSucceeded)
}

// UncountEnd is the inverse of [CountEnd].
func UncountEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	successes, errors := counterIncrements(tx, x)
	j.SuccessCount -= min(successes, j.SuccessCount)
	j.ErrorCount -= min(errors, j.ErrorCount)
	if j.LastFailure == x.Id {
		last, failed := endsBefore(tx, j, x)
		j.LastFailure = failed.GetId()
		j.LastErrorNs = failed.GetClosedNs()
		if facts.IsFailure(j.LastOutcome) {
			j.LastOutcome = last.GetOutcome()
			j.Partly = false
			tx.State.JobIndex.Streaks.Add(cache.Failure{UID: j.Uid, Void: true})
		}
	}
	tx.SaveJob(j)
}

// endsBefore returns the latest run and the latest failure in a job's history, other than x. Either may be nil.
func endsBefore(tx *txn.Tx, j *txn.Job, x *txn.Execution) (last, failed *orrerypb.ExecutionRecord) {
	for _, history := range []records.ByOwner{records.Runs, records.RunsAside} {
		tx.KV.ScanDown(history.Of(j.Uid), "", func(key, _ string) bool {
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

// hasFailed reports whether an execution has failed or was lost, without decoding it.
func hasFailed(tx *txn.Tx, id uint64) bool {
	if x := tx.Executions[id]; x != nil {
		return facts.IsFailure(x.Outcome)
	}
	stored, _ := tx.KV.Get(records.Executions.Key(id))
	return facts.IsFailure(uint32(peek.Number(stored, field.ExecutionOutcome)))
}
