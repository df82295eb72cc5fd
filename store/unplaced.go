package store

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// If the leader finds no member in time, a due time counts as missed and follows the misfire
// policy; all other executions keep waiting. The record's reason says why an execution waits.

// handleUnplaced handles the leader's report that no member could take an execution that may start.
// Its start deadline applies separately, whatever the misfire policy.
func (c *transaction) handleUnplaced(x *execution) bool {
	if !c.Has(feature.Unplaced) || !x.Ready || hasSlots(x.ExecutionRecord) {
		return false
	}
	j, reported := c.job(x.Uid), isUnplaced(x)
	if hasDueTime(x) && x.def.Job.StartDeadline == 0 {
		if reported && !c.tooOld(x, c.unplacedPolicy(j)) {
			return false
		}
		c.miss(j, x, 0)
		return true
	}
	if !reported {
		c.reportMissed(j, x, orrery.ReasonUnplaced)
	}
	x.Reason = string(orrery.ReasonUnplaced)
	c.save(x)
	return !reported
}

// unplacedPolicy returns a job's policy for due times without a member. Before version 6, the job's
// start deadline and executor do not affect that policy.
func (c *transaction) unplacedPolicy(j *job) orrery.MisfirePolicy {
	job := j.def.Job
	if !c.s.has(feature.Ungated) {
		job.StartDeadline = 0
		job.Executor = ""
	}
	return job.UnplacedPolicy(c.s.Config())
}

// isUnplaced reports whether an open execution has not found a member in time.
func isUnplaced(x *execution) bool {
	return !hasSlots(x.ExecutionRecord) && x.Reason == string(orrery.ReasonUnplaced)
}

// hasDueTime reports whether an execution was created for a due time.
func hasDueTime(x *execution) bool {
	cause := orrery.CauseKind(x.Cause)
	return cause == orrery.CauseScheduled || cause == orrery.CauseCatchUp
}

// tooOld reports whether a missed due time is too old to catch up.
func (c *transaction) tooOld(x *execution, p orrery.MisfirePolicy) bool {
	return c.At-x.DueNs > int64(p.Window)
}

// miss applies the current misfire policy to a due time without a member: it is skipped, or waits as a catch-up. Only
// the latest catch-ups stay, as many as the policy allows. Catch-ups start
// one at a time, so a returning member is not flooded.
func (c *transaction) miss(j *job, x *execution, blocker uint64) {
	c.reportMissed(j, x, orrery.ReasonUnplaced)
	p := c.unplacedPolicy(j)
	leave, stay := c.splitMissed(c.pendingCatchUps(j, x), p)
	j.blocked = true // until it is known which ones stay
	for _, other := range slices.Backward(leave) {
		switch {
		case other == x && len(stay) == 0:
			c.skip(x, orrery.ReasonUnplaced, blocker)
		case len(stay) == 0 || c.tooOld(other, p):
			c.skip(other, orrery.ReasonUnplaced, 0)
		default:
			c.skip(other, orrery.ReasonUnplaced, stay[len(stay)-1].Id)
		}
	}
	if slices.Contains(stay, x) {
		x.Cause = uint32(orrery.CauseCatchUp)
		c.holdBack(x)
	}
	j.blocked = false
	j.noMember = true
	c.release(j)
	j.noMember = false
}

// splitMissed splits missed due times, oldest first, into those to skip and those to keep.
func (c *transaction) splitMissed(missed []*execution, p orrery.MisfirePolicy) (leave, stay []*execution) {
	first := max(0, len(missed)-p.Waiting())
	for first < len(missed) && c.tooOld(missed[first], p) {
		first++
	}
	return missed[:first], missed[first:]
}

// pendingCatchUps returns x, which is about to become a catch-up, and the job's catch-ups that have not started, by id.
func (c *transaction) pendingCatchUps(j *job, x *execution) []*execution {
	all := []*execution{x}
	for _, id := range records.AllIDs(c.Tx, records.Queued.Of(j.Uid, laneSerial)) {
		if other := c.execution(id); other != x && orrery.CauseKind(other.Cause) == orrery.CauseCatchUp {
			all = append(all, other)
		}
	}
	other := c.activeSerial(j)
	if other != nil && other != x && isUnplaced(other) && orrery.CauseKind(other.Cause) == orrery.CauseCatchUp {
		all = append(all, other)
	}
	slices.SortFunc(all, func(a, b *execution) int { return cmp.Compare(a.Id, b.Id) })
	return all
}

// activeSerial returns the job's active catch-up or backfill, or nil.
func (c *transaction) activeSerial(j *job) (found *execution) {
	if j.Serial == j.SerialWaiting {
		return nil
	}
	c.Tx.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		x := c.execution(records.LastNumber(key))
		if laneOf(x.ExecutionRecord) == laneSerial && !waitsInLane(x.ExecutionRecord) {
			found = x
		}
		return found == nil
	})
	return found
}

// unplacedBlocker returns the oldest execution that blocks a new one, if none of the blocking
// executions has found a member in time; otherwise nil. It also returns nil with overlap: replace,
// which needs no member to make way. Its cost does not depend on the number of waiting executions.
//
// A due time behind such an execution is missed as well: otherwise the overlap policy would skip
// it because of something that does not even run.
func (c *transaction) unplacedBlocker(j *job, due *execution) (oldest *execution) {
	if !c.Has(feature.Unplaced) || !hasDueTime(due) || j.def.Job.Overlap == orrery.OverlapReplace ||
		c.mayStartAnother(j, laneOf(due.ExecutionRecord)) {
		return nil
	}
	left := j.Open - j.Waiting
	c.Tx.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		x := c.execution(records.LastNumber(key))
		switch {
		case waitsInLane(x.ExecutionRecord):
			return true
		case !isUnplaced(x):
			oldest = nil
			return false
		case oldest == nil:
			oldest = x
		}
		left--
		return left > 0
	})
	return oldest
}
