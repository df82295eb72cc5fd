package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// Rules of jobs with orrery.CompatDkron that no job setting can express.

func (d *Definition) asDkron() bool {
	return d != nil && cmp.Or(d.Job.Compat, d.Compat) == orrery.CompatDkron
}

// partiallyFailed reports whether an execution partially failed: some attempt or member succeeded, and
// another failed.
func (c *transaction) partiallyFailed(x *execution) bool {
	succeeded, failed := c.counterIncrements(x)
	return succeeded > 0 && failed > 0
}

// spoilsSuccess reports whether an execution has succeeded, but a partial failure keeps it from meeting a need.
func (c *transaction) spoilsSuccess(x *execution, need orrery.Need) bool {
	return need.On == orrery.NeedSuccess && x.Outcome == uint32(orrery.OutcomeSucceeded) && c.partiallyFailed(x)
}

// counterIncrements returns what a closed execution adds to its job's counters. Dkron counts each attempt.
func (c *transaction) counterIncrements(x *execution) (successes, errors uint64) {
	switch outcome := orrery.Outcome(x.Outcome); {
	case outcome == orrery.OutcomeSkipped, outcome == orrery.OutcomeCancelled:
	case x.def.asDkron():
		for _, slot := range x.Slots {
			errors += uint64(slot.N)
			if slot.Outcome == uint32(orrery.OutcomeSucceeded) {
				successes, errors = successes+1, errors-1
			} else if slot.Outcome == uint32(orrery.OutcomeSkipped) && slot.N > 0 && c.Has(feature.Holds) {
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

// bypassesOverlap reports whether a manual run bypasses the overlap policy, as in Dkron.
func bypassesOverlap(j *job, x *execution) bool {
	return j.def.asDkron() && orrery.CauseKind(x.Cause) == orrery.CauseManual
}

// refuseDisabled refuses a manual run of a disabled job. Dkron only does so if the job has a schedule.
func refuseDisabled(j *job) *orrerypb.Answer {
	if j.def.asDkron() && j.Disabled && len(j.def.Job.Needs) == 0 {
		return apply.Refuse(orrery.NotFound, "job %q is disabled; with compat: dkron it must be enabled to run", j.Name)
	}
	return nil
}
