package stats

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Rules of jobs with orrery.CompatDkron that no job setting can express.

// PartiallyFailed reports whether an execution partially failed: some attempt or member succeeded, and
// another failed.
func PartiallyFailed(tx *txn.Tx, x *txn.Execution) bool {
	succeeded, failed := counterIncrements(tx, x)
	return succeeded > 0 && failed > 0
}

// SpoilsSuccess reports whether an execution has succeeded, but a partial failure keeps it from meeting a need.
func SpoilsSuccess(tx *txn.Tx, x *txn.Execution, need orrery.Need) bool {
	return need.On == orrery.NeedSuccess && x.Outcome == uint32(orrery.OutcomeSucceeded) && PartiallyFailed(tx, x)
}

// counterIncrements returns what a closed execution adds to its job's counters. Dkron counts each attempt.
func counterIncrements(tx *txn.Tx, x *txn.Execution) (successes, errors uint64) {
	switch outcome := orrery.Outcome(x.Outcome); {
	case outcome == orrery.OutcomeSkipped, outcome == orrery.OutcomeCancelled:
	case defs.IsDkronCompatible(x.Def):
		for _, slot := range x.Slots {
			errors += uint64(slot.N)
			if slot.Outcome == uint32(orrery.OutcomeSucceeded) {
				successes, errors = successes+1, errors-1
			} else if slot.Outcome == uint32(orrery.OutcomeSkipped) && slot.N > 0 && tx.Has(feature.Holds) {
				errors-- // it never started
			}
		}
		if outcome != orrery.OutcomeSucceeded {
			errors = max(errors, 1) // a deadline may end it before an attempt has started
		}
	case outcome == orrery.OutcomeSucceeded:
		successes = 1
	default:
		errors = 1
	}
	return successes, errors
}
