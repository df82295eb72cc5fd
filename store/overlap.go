package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The overlap policies. An execution occupies its job from the moment it may start until it
// closes: while it waits for a member, runs or is in back-off, and while its member is silent.

// enter starts, queues or skips an execution, as the current overlap policy says.
func (c *transaction) enter(j *job, x *execution, members []*orrerypb.Place) bool {
	lane := laneOf(x.ExecutionRecord)
	if lane == laneBackfill {
		c.save(x)
		c.release(j)
		return false
	}
	c.makeWay(j, lane)
	if blocker := c.unplacedBlocker(j, x); blocker != nil {
		c.miss(j, x, blocker.Id)
		return false
	}
	switch policy := overlapOf(j.def, c.Has(feature.JobEnds)); {
	case c.mayStartAnother(j, lane), bypassesOverlap(j, x): // if it may start, nothing waits ahead of it: see release
		return c.start(x, members)
	case lane == laneSerial, x.Booking != "" && x.WasHeld: // no policy drops a booking
		c.save(x)
	case isApproved(x) && policy != orrery.OverlapReplace: // nor what a person has agreed to
		c.save(x)
	case policy == orrery.OverlapSkip && onlyBackfillsAhead(j) && !c.Knob("backfill-before-tonight"):
		c.save(x)
	case policy == orrery.OverlapSkip && c.keepsTurn(x):
		if other := c.doneInstead(j, x); other != 0 {
			c.skip(x, orrery.ReasonOverlap, other)
		} else {
			c.save(x)
		}
	case policy == orrery.OverlapSkip:
		c.skip(x, orrery.ReasonOverlap, c.oldestOpen(j))
	case policy == orrery.OverlapReplace:
		return c.replace(j, x, members)
	default: // queue, and allow beyond max_parallel
		c.enqueue(j, x)
	}
	return false
}

// makeWay removes the executions that would block a new one although they do not run. Stranded executions
// end, and a backfill's execution that has no member yet returns to its lane.
func (c *transaction) makeWay(j *job, lane string) {
	c.endStranded(j, lane)
	if j.Backfills == j.BackfillsWaiting ||
		c.mayStartAnother(j, laneCurrent) ||
		(lane == laneSerial && j.Serial > j.SerialWaiting) {
		return
	}
	for _, id := range slices.Backward(openIDs(c.Tx, j.Uid)) {
		if x := c.execution(id); x.Backfill != 0 && x.Ready {
			c.holdBack(x)
			return
		}
	}
}

// holdBack returns an execution that has no member yet to its lane.
func (c *transaction) holdBack(x *execution) {
	c.leaveLine(x)
	x.Ready = false
	x.Reason = ""
	c.save(x)
}

// leaveLine reports that an execution no longer waits for the resources of its version, if it did.
func (c *transaction) leaveLine(x *execution) {
	if x.Ready && x.usesResources() {
		c.emitExecution(x, &orrerypb.Event{Kind: EventLeftLine})
	}
}

// beforeOverlap returns how many executions of a job have not reached the overlap policy.
func beforeOverlap(j *job) uint64 { return j.Awaiting + j.Unapproved + j.Held }

// onlyBackfillsAhead reports whether all executions that occupy a job, or wait for their turn, belong to backfills.
func onlyBackfillsAhead(j *job) bool { return j.Open == beforeOverlap(j)+j.Backfills }

// mayStartAnother reports whether another execution in a lane may start now.
func (c *transaction) mayStartAnother(j *job, lane string) bool {
	return mayStart(j.JobState, j.def, overlapOf(j.def, c.Has(feature.JobEnds)), lane) || c.Knob("no-overlap-check")
}

// mayStart implements the overlap policy: it reports whether another execution in a lane may
// start next to those that occupy the job.
func mayStart(j *orrerypb.JobState, def *Definition, policy orrery.Overlap, lane string) bool {
	occupying := j.Open - j.Waiting
	switch {
	case policy != orrery.OverlapAllow:
		return occupying == 0
	case def.Job.MaxParallel > 0 && occupying >= uint64(def.Job.MaxParallel):
		return false
	}
	return lane != laneSerial || j.Serial == j.SerialWaiting
}

// start lets an execution run on the chosen members, or once some are found.
func (c *transaction) start(x *execution, members []*orrerypb.Place) bool {
	followEach(x)
	c.findHomes(x)
	if len(x.Members) > 0 {
		c.pinSlots(x)
		return false
	}
	x.Ready = true
	if x.UnderQuota {
		members = nil // it must wait in line for its quota
	}
	if len(members) > 0 && c.endsUnstarted(x) {
		// A later Assign ends it, so that its consequences do not interrupt this decision.
		members = nil
	}
	if c.job(x.Uid).noMember && orrery.CauseKind(x.Cause) == orrery.CauseCatchUp {
		x.Reason = string(orrery.ReasonUnplaced) // it waits for the same reason as the previous one
	}
	if len(members) > 0 {
		c.createSlots(x, members)
	}
	c.save(x)
	if len(members) == 0 {
		c.emitReady(x)
	}
	return len(members) > 0
}

// skip closes a new or waiting execution in favour of another.
func (c *transaction) skip(x *execution, reason orrery.Reason, blocker uint64) {
	x.Blocker = blocker
	c.close(x, orrery.OutcomeSkipped, reason)
}

// enqueue makes an execution wait for its turn, if the queue has room or it displaces the oldest there.
func (c *transaction) enqueue(j *job, x *execution) {
	for oldest := c.headOfFullQueue(j, x); oldest != 0; oldest = c.headOfFullQueue(j, x) {
		isOldest := x.Id < oldest && c.Has(feature.Rechecks) // it was held, or has waited for other jobs
		if j.def.Job.QueueKeep == orrery.QueueKeepFirst || isOldest {
			c.skipForQueue(j, x, c.oldestOpen(j))
			return
		}
		if other := c.execution(oldest); c.areRivals(x, other) {
			c.skip(other, orrery.ReasonQueueFull, x.Id)
		} else {
			c.skipForQueue(j, other, x.Id)
		}
	}
	c.save(x)
}

// headOfFullQueue returns the oldest execution in the queue that x is to join, or 0 if that has room. The limit only
// counts the current lane: catch-ups and backfills are limited where they are requested. The default limit assumes that
// one waiting run does the work of all, so it only counts rivals.
func (c *transaction) headOfFullQueue(j *job, x *execution) uint64 {
	if j.Waiting-j.SerialWaiting-j.BackfillsWaiting-beforeOverlap(j) < uint64(max(1, j.def.Job.QueueLimit)) {
		return 0
	}
	lane := records.Queued.Of(j.Uid, laneCurrent)
	if j.def.Record.Job.QueueLimit > 0 {
		oldest, _ := records.FirstID(c.Tx, lane)
		return oldest
	}
	if rivals := c.rivalsIn(lane, x); len(rivals) > 0 {
		return rivals[0]
	}
	return 0
}

// skipForQueue skips an execution that a full queue has no room for. It is missed if that leaves owed work undone.
func (c *transaction) skipForQueue(j *job, x *execution, blocker uint64) {
	if c.keepsTurn(x) && c.doneInstead(j, x) == 0 {
		c.reportMissed(j, x, orrery.ReasonQueueFull)
	}
	c.skip(x, orrery.ReasonQueueFull, blocker)
}

// replace cancels the rivals that occupy the job, and makes the new one wait for them to end.
// Waiting rivals are skipped. Waiting catch-ups keep their turn, and backfills finish.
func (c *transaction) replace(j *job, x *execution, members []*orrerypb.Place) bool {
	for _, id := range c.rivalsIn(records.Queued.Of(j.Uid, laneCurrent), x) {
		c.skip(c.execution(id), orrery.ReasonReplaced, x.Id)
	}
	// While blocked, the end of one execution does not start the next, which would be cancelled too.
	j.blocked = c.Has(feature.KeptWaiters)
	for _, id := range openIDs(c.Tx, j.Uid) {
		if other := c.execution(id); !waitsInLane(other.ExecutionRecord) && other.Backfill == 0 && c.areRivals(x, other) {
			c.stopAttempts(other, orrery.ReasonReplaced)
		}
	}
	if j.blocked {
		j.blocked = false
		if next := c.nextWaiting(j); next == nil || next.Backfill == 0 || !c.Has(feature.ReplacerFirst) {
			c.release(j) // not for a backfill, which would pass its turn to a booking
		}
	}
	c.makeWay(j, laneCurrent) // a backfill may have taken the place
	if c.mayStartAnother(j, laneCurrent) {
		return c.start(x, members)
	}
	x.Replacing = c.oldestOpen(j)
	if blocker := c.execution(x.Replacing); blocker != nil && !c.areRivals(x, blocker) {
		x.Replacing = 0
	}
	c.save(x)
	return false
}

// release starts waiting executions, oldest first, as far as the current policy permits.
func (c *transaction) release(j *job) {
	for !j.Deleted && !j.blocked && j.Waiting > 0 {
		x := c.nextWaiting(j)
		if x == nil {
			return
		}
		if x.Backfill != 0 {
			if c.startBookingFirst(j) {
				continue
			}
			c.markReleased(x)
		}
		c.start(x, nil)
	}
}

// nextWaiting returns the oldest waiting execution that may start, or nil. Each lane is served in
// order, and does not block the others; the lane of backfills comes last.
func (c *transaction) nextWaiting(j *job) *execution {
	var next uint64
	for _, lane := range []string{laneCurrent, laneSerial} {
		id, ok := records.FirstID(c.Tx, records.Queued.Of(j.Uid, lane))
		if ok && (next == 0 || id < next) && c.mayStartAnother(j, lane) {
			next = id
		}
	}
	if next != 0 {
		return c.execution(next)
	}
	if j.BackfillsWaiting == 0 || !c.mayStartAnother(j, laneBackfill) {
		return nil
	}
	next, _ = records.FirstID(c.Tx, records.Queued.Of(j.Uid, laneBackfill))
	if c.Knob("backfill-any-order") {
		next, _ = records.LastID(c.Tx, records.Queued.Of(j.Uid, laneBackfill))
	}
	x := c.execution(next)
	if x.Backfill == c.stopping ||
		(j.Backfills-j.BackfillsWaiting >= uint64(x.Parallel) && !c.Knob("backfill-all-at-once")) {
		return nil
	}
	return x
}

// oldestOpen returns the execution to report as the blocker, or 0.
func (c *transaction) oldestOpen(j *job) (id uint64) {
	c.Tx.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		id = records.LastNumber(key)
		return beforeOverlap(j)+j.BackfillsWaiting > 0 && waitsAside(c.execution(id).ExecutionRecord)
	})
	return id
}
