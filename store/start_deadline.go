package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An execution that does not start within its job's start_deadline is skipped. It only triggers
// dependents that accept any outcome. For a due time, the deadline counts from that time, however
// late it was decided.

// tooLate reports whether a due time has passed for so long that its execution may not start.
func (c *transaction) tooLate(x *execution) bool {
	limit := int64(x.def.Job.StartDeadline)
	return c.Has(feature.StartDeadline) && limit > 0 &&
		(hasDueTime(x) || x.Booking != "") && c.At > after(x.DueNs, limit)
}

// tooLateToFanOut is tooLate for a fan-out without a due time. Members refuse other attempts that come too late, but
// cannot tell the first item from the rest.
func (c *transaction) tooLateToFanOut(x *execution) bool {
	limit := int64(x.def.Job.StartDeadline)
	return c.Has(feature.Rechecks) && limit > 0 && x.fansOut() && x.Backfill == 0 && !hasDueTime(x) &&
		c.At > after(x.CreatedNs, limit)
}

// tooLateForFirstSlot is tooLate for a fan-out that has slots but no attempt, and so no timer: the repair of a roll, or
// one whose first attempts were withdrawn.
func (c *transaction) tooLateForFirstSlot(x *execution) bool {
	waits := x.Progress != nil && !hasStarted(x.ExecutionRecord)
	return c.Has(feature.Rechecks) && waits && (c.tooLate(x) || c.tooLateToFanOut(x))
}

// skipLate closes an execution that did not start in time.
func (c *transaction) skipLate(x *execution) {
	if x.Progress != nil {
		c.closeWaiting(x, orrery.OutcomeSkipped)
		c.gather(x)
	}
	reason := orrery.ReasonStartDeadline
	switch {
	case x.Elsewhere:
		reason = orrery.ReasonNoPing
	case awaitsJobs(x.ExecutionRecord):
		reason = orrery.ReasonUnmet
	case gate.AwaitsApproval(x.ExecutionRecord):
		reason = orrery.ReasonUnapproved
	}
	c.reportMissed(c.job(x.Uid), x, reason)
	c.skip(x, reason, 0)
}

// missedStart reports whether a member did not start an attempt because it was too late.
func (c *transaction) missedStart(result *orrerypb.Result) bool {
	return c.Has(feature.StartDeadline) &&
		result.GetReason() == string(orrery.ReasonStartDeadline) && result.GetStartedNs() == 0
}
