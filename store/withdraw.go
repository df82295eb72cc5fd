package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An attempt that certainly never started is withdrawn: it uses no retry, is not recorded, and
// its slot is placed again.

// neverStarted reports whether a lost attempt certainly never started. Its member cannot know that of an attempt
// from a restored backup: the replaced state may have its result.
func (c *transaction) neverStarted(item *orrerypb.LostItem, a *orrerypb.AttemptRecord) bool {
	return c.Has(feature.Withdrawals) && item.Unstarted && !a.Resumed &&
		item.Attempt.GetFence()/restoreGap == c.Meta.LastFence/restoreGap
}

// withdraw takes back the newest attempt of a slot.
func (c *transaction) withdraw(x *execution, i int, reason string) {
	slot := c.slot(x, i)
	last := len(slot.Attempts) - 1
	a := slot.Attempts[last]
	a.Reason = reason
	c.emitAttempt(x, i, a, &orrerypb.Event{Kind: EventAttemptWithdrawn, Incarnation: slot.Incarnation})
	slot.Attempts = slot.Attempts[:last]
	slot.N = slot.N - 1
	slot.Fence = 0
	slot.Incarnation = 0
	if former := lastAttempt(slot); former != nil {
		slot.Member = former.Member
		slot.Fence = former.Fence
	}
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs = c.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = c.s.term
	c.saveSlot(x, i)
	since := c.lacksMemberSince(x)
	if !hasStarted(x.ExecutionRecord) {
		x.StartedNs = 0
		if !x.Watch.GetSlow() { // a slow alert stays until the execution ends
			x.Watch = nil
		}
	}
	switch {
	case x.Progress != nil:
		c.afterWithdrawal(x, i)
	case x.Cancelling != "":
		c.closeWaiting(x, stoppedOutcome(x.Cancelling))
		c.closeIfDone(x)
	case c.job(x.Uid).Deleted:
		c.save(x)
		c.abandon(x)
	case !hasStarted(x.ExecutionRecord) && orrery.CauseKind(x.Cause) != orrery.CauseBoot && len(x.Members) == 0:
		c.requeue(x, since)
	default:
		c.save(x)
	}
}

// hasStarted reports whether any attempt of an execution may have started.
func hasStarted(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetStarted() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.N > 0 })
}

// lacksMemberSince returns from when an execution whose first attempts are withdrawn has been without a member. Its
// wait for anything else does not count: for its turn, for other jobs, for a resource or for the end of a pause.
func (c *transaction) lacksMemberSince(x *execution) int64 {
	switch {
	case !c.Has(feature.Holds) && x.usesResources():
		return c.At
	case !c.Has(feature.Holds):
		return max(x.DueNs, x.ReleasedNs)
	case orrery.CauseKind(x.Cause) == orrery.CauseScheduled && x.StartedNs == x.CreatedNs:
		return x.DueNs
	}
	return x.StartedNs
}

// requeue makes an execution wait for members as before its first assignment. If it has been without
// one for too long, its due time counts as missed.
func (c *transaction) requeue(x *execution, since int64) {
	j := c.job(x.Uid)
	x.Slots = nil
	if c.Has(feature.Holds) {
		c.update(j, x)
	}
	x.Ready = true
	if c.tooLate(x, whenQueued) {
		c.skipLate(x)
		return
	}
	if c.askAgain(j, x) {
		return
	}
	if c.holdRun(j, x) {
		c.release(j)
		return
	}
	c.save(x)
	if hasDueTime(x) && x.def.Job.StartDeadline == 0 && c.At-since >= int64(c.s.Config().MisfireAfter) {
		c.miss(j, x, 0)
		return
	}
	c.emitReady(x)
}
