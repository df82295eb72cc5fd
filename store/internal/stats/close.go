package stats

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CountEnd adds an end to the counters of a job. Skips do not count, as the job did not run.
func CountEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	outcome := orrery.Outcome(x.Outcome)
	if outcome == orrery.OutcomeSkipped || DroppedWithBackfill(tx, x) {
		return
	}
	outdated, behindFailure := IsOutdated(tx, j, x), facts.IsFailure(newerOutcome(tx, j, x))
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
	if errors > 0 && outcome != orrery.OutcomeSucceeded && !behindFailure && tx.Has(feature.SkipsApart) {
		j.LastFailure = x.Id
	}
	tx.SaveJob(j)
}
