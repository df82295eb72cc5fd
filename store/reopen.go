package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// An execution that has ended with a lost attempt is reopened when that is resumed. What its end has counted is taken
// back. What it has caused stays: a notification, a job that ran after it. Its next end replaces the former in its
// tree, like that of a repair, and is notified if the outcome differs.

// isReopened reports whether an execution has ended before. It may have ended again.
func isReopened(x *orrerypb.ExecutionRecord) bool { return x.FormerOutcome != 0 }

// isOutdated reports whether an execution that ends again must not count as its job's latest, because a newer run has
// ended. A success after a newer success counts: it hides nothing, and its loss may still need a recovery.
func (c *transaction) isOutdated(j *job, x *execution) bool {
	newer := c.newerOutcome(j, x)
	return isFailure(newer) || (newer != 0 && x.Outcome != newer)
}

// newerOutcome returns the outcome of the newest run of a job that has succeeded, has failed or was lost. It
// returns 0 unless that run is newer than x, and x was reopened.
func (c *transaction) newerOutcome(j *job, x *execution) (outcome uint32) {
	if !isReopened(x.ExecutionRecord) {
		return 0
	}
	newest := x.Id
	if j.DroppedRun > newest {
		newest = j.DroppedRun
		outcome = j.DroppedOutcome
	}
	for _, history := range []records.ByOwner{records.Runs, records.RunsAside} {
		c.Tx.ScanDown(history.Of(j.Uid), "", func(key, _ string) bool {
			id := records.LastNumber(key)
			if id <= newest {
				return false
			}
			if other := c.execution(id); hasVerdict(other) {
				newest = id
				outcome = other.Outcome
			}
			return true
		})
	}
	return outcome
}

// hasVerdict reports whether an execution has succeeded, has failed or was lost.
func hasVerdict(x *execution) bool {
	return isFailure(x.Outcome) || x.Outcome == uint32(orrery.OutcomeSucceeded)
}

// noteDropped keeps what [transaction.newerOutcome] needs of a run that leaves the history. Cancelled runs may displace
// it, while an older one that was lost stays.
func (c *transaction) noteDropped(j *job, x *execution) {
	if c.Has(feature.Resume) && hasVerdict(x) && x.Id > j.DroppedRun {
		j.DroppedRun = x.Id
		j.DroppedOutcome = x.Outcome
		c.saveJob(j)
	}
}

// reopen is the inverse of [transaction.close], for an execution that has failed or was lost. The caller must make one
// of its slots run, and save it.
func (c *transaction) reopen(x *execution) {
	c.uncountEnd(c.job(x.Uid), x)
	c.uncountDay(x.ClosedNs)
	c.s.endCounts.takeBack(x.ClosedNs, endKind{x.Scope, orrery.Outcome(x.Outcome)})
	c.reopenBackfill(x)
	c.reopenTree(x)
	if key, b := c.bookingOf(x); b != nil {
		c.reopenBooking(key, b, x)
	}
	c.Meta.HistoryBytes -= x.counted
	c.s.unsuccessful.Delete(x.Id)
	x.counted = 0
	x.FormerOutcome = x.Outcome
	x.Outcome = 0
	x.ClosedNs = 0
	x.ClosedIndex = 0
	x.TookNs = 0
	x.Aside = false
	x.UnderQuota = c.isUnderQuota(x)
	x.HandOver = c.handOver(x)
	if x.Progress != nil {
		c.scatter(x)
	}
}

// uncountEnd is the inverse of [transaction.countEnd].
func (c *transaction) uncountEnd(j *job, x *execution) {
	successes, errors := c.counterIncrements(x)
	j.SuccessCount -= min(successes, j.SuccessCount)
	j.ErrorCount -= min(errors, j.ErrorCount)
	if j.LastFailure == x.Id {
		last, failed := c.endsBefore(j, x)
		j.LastFailure = failed.GetId()
		j.LastErrorNs = failed.GetClosedNs()
		if isFailure(j.LastOutcome) {
			j.LastOutcome = last.GetOutcome()
			j.Partly = false
			c.s.jobIndex.streaks.add(failure{uid: j.Uid, void: true})
		}
	}
	c.saveJob(j)
}

// endsBefore returns the latest run and the latest failure in a job's history, other than x. Either may be nil.
func (c *transaction) endsBefore(j *job, x *execution) (last, failed *orrerypb.ExecutionRecord) {
	for _, history := range []records.ByOwner{records.Runs, records.RunsAside} {
		c.Tx.ScanDown(history.Of(j.Uid), "", func(key, _ string) bool {
			id := records.LastNumber(key)
			if id == x.Id || failed != nil || (last != nil && !c.hasFailed(id)) {
				return failed == nil
			}
			other := c.execution(id).ExecutionRecord
			if last == nil {
				last = other
			}
			if isFailure(other.Outcome) {
				failed = other
			}
			return true
		})
	}
	return last, failed
}

// hasFailed reports whether an execution has failed or was lost, without decoding it.
func (c *transaction) hasFailed(id uint64) bool {
	if x := c.executions[id]; x != nil {
		return isFailure(x.Outcome)
	}
	stored, _ := c.Tx.Get(records.Executions.Key(id))
	return isFailure(uint32(peek.Number(stored, executionOutcome)))
}

// reopenBackfill is the inverse of [transaction.countInBackfill]. An execution leaves a backfill that is forgotten.
func (c *transaction) reopenBackfill(x *execution) {
	if loadBackfill(c.Tx, x.Backfill) == nil {
		x.Backfill = 0
	}
	c.updateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) {
		b.Open++
		b.ClosedNs = 0
		part := partOf(b, x.Uid)
		part.Failed--
		if !c.failsOnSameDate(x) {
			part.FailedDates = slices.DeleteFunc(part.FailedDates, func(date int32) bool { return date == x.Date })
		}
	})
}

// failsOnSameDate reports whether the history has another run of an execution's job and backfill that left its date
// undone.
func (c *transaction) failsOnSameDate(x *execution) bool {
	return slices.ContainsFunc(keptIDs(c.Tx, x.Uid), func(id uint64) bool {
		if id == x.Id || id < x.Backfill {
			return false
		}
		other := c.execution(id)
		return other.Backfill == x.Backfill && other.Date == x.Date && leavesDateUndone(other) &&
			!c.continuesInBackfill(other)
	})
}
