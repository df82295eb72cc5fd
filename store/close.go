package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// closeIfDone closes an execution if all its slots have ended, and saves it otherwise. The outcome
// is the first that applies: cancelled, failed, lost, succeeded.
func (c *transaction) closeIfDone(x *execution) {
	c.advanceSlots(x)
	if x.Progress != nil {
		if slotsLeft(x.Progress) {
			c.save(x)
			return
		}
		c.gather(x)
		c.recallRows(x)
		c.stopAwaited(x)
	}
	var worst *orrerypb.SlotRecord // nil: each was cancelled alone
	for _, slot := range x.Slots {
		if slot.State != uint32(orrery.StateClosed) {
			c.save(x)
			return
		}
		if !isCancelledAlone(x, slot) && (worst == nil || severity(slot) > severity(worst)) {
			worst = slot
		}
	}
	switch {
	case worst != nil && worst.Outcome != uint32(orrery.OutcomeSucceeded):
		c.close(x, orrery.Outcome(worst.Outcome), c.closeReason(x, worst))
	case x.Progress.GetStopped() && c.Has(feature.Resume):
		// The losses that stop_after counted were taken back, but the slots that it has skipped need a repair.
		c.close(x, orrery.OutcomeLost, orrery.ReasonSilent)
	default:
		c.closeUnfailed(x)
	}
}

// severity orders the outcomes of slots: the execution gets the highest. So an execution only
// counts as skipped if no slot started.
func severity(slot *orrerypb.SlotRecord) int {
	switch orrery.Outcome(slot.Outcome) {
	case orrery.OutcomeCancelled:
		return 3
	case orrery.OutcomeFailed:
		return 2
	case orrery.OutcomeLost:
		return 1
	case orrery.OutcomeSkipped:
		return -1
	}
	return 0
}

// closeReason returns the reason for the outcome of the decisive slot: why it was stopped, or the
// reason of its last attempt.
func (c *transaction) closeReason(x *execution, slot *orrerypb.SlotRecord) orrery.Reason {
	last := lastAttempt(slot)
	switch {
	case x.Cancelling != "" && slot.Outcome == uint32(stoppedOutcome(x.Cancelling)):
		return orrery.Reason(x.Cancelling)
	case slot.Outcome == uint32(orrery.OutcomeCancelled):
		return orrery.ReasonDeleted
	case last == nil:
		return orrery.ReasonUnplaced
	}
	return orrery.Reason(last.Reason)
}

// close sets the outcome of an execution, and everything that follows: counters, history,
// chains, notifications, and waiting executions.
func (c *transaction) close(x *execution, outcome orrery.Outcome, reason orrery.Reason) {
	j := c.job(x.Uid)
	c.setSkipsApart(j)
	c.adoptFormer(j)
	c.leaveArrivals(x, reason)
	x.Outcome = uint32(outcome)
	x.Reason = string(reason)
	x.ClosedNs = c.At
	x.ClosedIndex = c.Index
	x.Ready = false
	x.ReadyNs = 0
	if c.Has(feature.RunTime) {
		x.TookNs = took(x.ExecutionRecord)
	}
	if x.Progress.GetStarted() > 0 && x.Repairs == 0 && !x.Chosen { // slow alerts and finish_by are about the whole run
		c.keepSpan(x, outcome, &orrerypb.Result{StartedNs: c.At - x.TookNs, FinishedNs: c.At})
		c.keepUsualItems(j, x)
	}
	if outcome == orrery.OutcomeSkipped {
		c.unfire(j, x)
	}
	c.countFailures(j, x)
	c.endBooking(j, x)
	handed := c.takeHanded(x)
	switch {
	case c.s.noHistory:
		c.drop(x)
	case outcome == orrery.OutcomeSkipped && c.Has(feature.SkipsApart):
		c.keepSkip(j, x)
	default:
		c.save(x)
		c.archive(x)
	}
	settled := c.trackWork(j, x)
	end := c.endOf(j, x, settled)
	c.countEnd(j, x)
	c.countDay(outcome)
	c.s.endCounts.add(c.At, endKind{x.Scope, outcome})
	c.emitClosed(x)
	c.countInBackfill(j, x)
	if x.SkippedToNs == 0 { // a gap of due times is not an end
		c.chain(x, handed)
		c.reviewAfterRepair(x)
	}
	if outcome != orrery.OutcomeSkipped && x.Outcome != x.FormerOutcome {
		c.notifyEnd(x, end)
	}
	c.recordEnd(j, x)
	c.trim(j)
	if outcome == orrery.OutcomeSucceeded && !c.partiallyFailed(x) && c.completesEphemeral(j, x) {
		c.retire(j)
	}
	c.releaseVersion(j, x.JobVersion)
	c.stopOnFailure(x)
	c.release(j)
	c.followUp(x)
	c.reviewBackfill(x.Backfill)
}

// took returns the run time of a closed execution: that of its longest slot, or 0 if none ran. The last attempt is
// timed by its member's monotonic clock. Earlier ones, their back-offs and a whole fan-out are timed by
// the leaders' stamps.
func took(x *orrerypb.ExecutionRecord) (longest int64) {
	if x.Progress.GetStarted() > 0 {
		return max(0, x.ClosedNs-x.StartedNs)
	}
	for _, slot := range x.Slots {
		if last := lastAttempt(slot); last != nil {
			ran := last.EndedNs - last.AssignedNs
			if result := last.Result; result.GetStartedNs() != 0 && result.FinishedNs != 0 {
				ran = result.FinishedNs - result.StartedNs
			}
			longest = max(longest, ran+max(0, last.AssignedNs-slot.Attempts[0].AssignedNs))
		}
	}
	return longest
}

// countEnd adds an end to the counters of a job. Skips do not count, as the job did not run.
func (c *transaction) countEnd(j *job, x *execution) {
	outcome := orrery.Outcome(x.Outcome)
	if outcome == orrery.OutcomeSkipped || c.droppedWithBackfill(x) {
		return
	}
	outdated, behindFailure := c.isOutdated(j, x), isFailure(c.newerOutcome(j, x))
	if isFailure(x.Outcome) && !outdated {
		c.s.jobIndex.streaks.add(failure{uid: j.Uid, at: c.At, first: !isFailure(j.LastOutcome)})
	}
	successes, errors := c.counterIncrements(x)
	if !outdated {
		j.LastOutcome = uint32(outcome)
		j.Partly = successes > 0 && errors > 0
		j.LastMemoryBytes = cmp.Or(largestProcess(x), j.LastMemoryBytes)
	}
	j.SuccessCount += successes
	j.ErrorCount += errors
	if successes > 0 {
		j.LastSuccessNs = c.At
	}
	if errors > 0 {
		j.LastErrorNs = c.At
	}
	if errors > 0 && outcome != orrery.OutcomeSucceeded && !behindFailure && c.Has(feature.SkipsApart) {
		j.LastFailure = x.Id
	}
	c.saveJob(j)
}
