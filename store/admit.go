package store

import (
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Every execution passes the conditions of package gate in one order. Where it stands is in its record, and
// [gate.WaitOf] reads it there.
//
//	admit ──▶ wait_for ──▶ approval ──▶ pause, disabled ──▶ overlap ──▶ resources, scope, member ──▶ first attempt
//	          wait.go      approval.go  hold.go ◀──────────────┴───────────────┘ a hold takes it back
//
// wait_for is asked again when a hold ends and before the first attempt; see [transaction.awaitAgain].

// admit takes every new execution through the conditions, until one keeps it. If none does, it is assigned to the given
// members, if there are any. admit reports whether it has used them.
func (c *transaction) admit(j *job, x *execution, members []*orrerypb.Place) bool {
	c.emitCreated(x)
	defer c.admitting(j)()
	if c.admitElsewhere(j, x) {
		return false
	}
	if c.shed(j, x) {
		return false
	}
	if c.await(j, x) {
		return false
	}
	return c.proceed(j, x, members)
}

// proceed is [transaction.admit] for the conditions after wait_for.
func (c *transaction) proceed(j *job, x *execution, members []*orrerypb.Place) bool {
	if c.awaitApproval(j, x) {
		return false
	}
	if c.holdRun(j, x) {
		return false
	}
	return c.enter(j, x, members)
}

// sourceOf returns where an execution comes from. One for a boot or a ping counts as started by a person, so nothing
// holds it.
func sourceOf(x *orrerypb.ExecutionRecord) gate.Source {
	switch cause := orrery.CauseKind(x.Cause); {
	case x.Backfill != 0, cause == orrery.CauseBackfill:
		return gate.Backfill
	case cause == orrery.CauseScheduled:
		return gate.DueTime
	case cause == orrery.CauseCatchUp:
		return gate.CatchUp
	case cause == orrery.CauseChain:
		return gate.Chain
	case x.FollowUp:
		return gate.FollowUp
	case cause == orrery.CauseRepair:
		return gate.Repair
	case cause == orrery.CauseBooking && x.Source != "":
		return gate.Trigger
	case cause == orrery.CauseBooking:
		return gate.Booking
	}
	return gate.Person
}

// shed keeps the runs of a job from piling up, and reports whether it has skipped the new one.
func (c *transaction) shed(j *job, x *execution) bool {
	switch source := sourceOf(x.ExecutionRecord); {
	case !c.Has(feature.Holds):
		return false
	case source == gate.Chain:
		return c.shedChained(j, x)
	case source != gate.DueTime, !x.usesResources(), c.Knob("pile-up"):
		return false
	}
	limit := c.lineLimit(j)
	if j.Open-j.Waiting < uint64(limit) {
		return false
	}
	inLine := slices.DeleteFunc(openIDs(c.Tx, j.Uid), func(id uint64) bool {
		other := c.execution(id)
		return !other.Ready || sourceOf(other.ExecutionRecord) != gate.DueTime
	})
	if len(inLine) < limit {
		return false
	}
	c.reportMissed(j, x, orrery.ReasonPiledUp)
	c.skip(x, orrery.ReasonPiledUp, inLine[0])
	return true
}

// lineLimit returns how many due times of a job may wait for resources.
func (c *transaction) lineLimit(j *job) int {
	const none = math.MaxInt
	knowsRules := c.Has(feature.Rules) && !c.Knob("forget-rules")
	switch job := &j.def.Job; {
	case knowsRules && job.ResourceQueue > 0:
		return job.ResourceQueue
	case job.StartDeadline > 0:
		return none
	case knowsRules && len(job.Uses) > 0 && c.s.rulesOf(j.def.Record) == schedule.Rules6:
		return none
	}
	return gate.MaxInLine
}

// shedChained bounds the owed runs that wait, and applies the key missed of a pause to a chained run that arrives during
// it. The latest of its rivals stay.
func (c *transaction) shedChained(j *job, x *execution) bool {
	if c.owesTooMany(j, x) {
		c.reportMissed(j, x, orrery.ReasonPiledUp)
		c.skip(x, orrery.ReasonPiledUp, c.oldestOpen(j))
		return true
	}
	h := c.pauseOf(j, x)
	if h == nil {
		return false
	}
	held := slices.DeleteFunc(c.rivalsIn(records.Queued.Of(j.Uid, laneHeld), x), func(id uint64) bool {
		return sourceOf(c.execution(id).ExecutionRecord) != gate.Chain
	})
	switch orrery.Missed(h.Missed) {
	case orrery.MissedSkip:
		if c.keepsTurn(x) && (x.Subject != 0 || x.OwnDate) { // the pause's author has only let scheduled dates go
			x.Pause = h.Pause
			c.reportMissed(j, x, orrery.ReasonPaused)
		}
		c.skipPaused(x, h)
		return true
	case orrery.MissedOnce:
		for _, id := range held {
			c.skipPaused(c.execution(id), h)
		}
	default:
		for _, id := range held[:max(0, len(held)+1-gate.MaxHeld)] {
			c.reportMissed(j, c.execution(id), orrery.ReasonPiledUp)
			c.skip(c.execution(id), orrery.ReasonPiledUp, 0)
		}
	}
	return false
}

func (c *transaction) skipPaused(x *execution, h *orrerypb.Hold) {
	x.Pause = h.Pause
	c.skip(x, orrery.ReasonPaused, 0)
}
