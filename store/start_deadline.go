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

// startStep is the step on an execution's way to its first attempt at which its start_deadline is checked.
type startStep uint8

const (
	whenQueued   startStep = iota // the execution begins to wait for a member
	whenAssigned                  // the leader has chosen its members
)

// tooLate reports whether an execution has missed its job's start_deadline. The deadline counts from the due time or
// the booked time.
//
// For any other execution, such as a manual one, the deadline counts from its creation, and the member refuses a late
// attempt. A member cannot tell the first item of a fan-out from the later ones, so that case is decided here.
func (c *transaction) tooLate(x *execution, step startStep) bool {
	limit := int64(x.def.Job.StartDeadline)
	if limit <= 0 || !c.Has(feature.StartDeadline) {
		return false
	}
	checksFanOut := step == whenAssigned && c.Has(feature.Rechecks)
	if step == whenAssigned && hasSlots(x.ExecutionRecord) {
		// Only a fan-out can have slots but no attempt: the repair of a roll, or one whose attempts were withdrawn.
		if !checksFanOut || x.Progress == nil || hasStarted(x.ExecutionRecord) {
			return false
		}
	}
	countsFromDue := hasDueTime(x) || x.Booking != ""
	countsFromCreation := checksFanOut && x.fansOut() && x.Backfill == 0 && !hasDueTime(x)
	return (countsFromDue && c.At > after(x.DueNs, limit)) || (countsFromCreation && c.At > after(x.CreatedNs, limit))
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
