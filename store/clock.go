package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The state measures time by the leaders' stamps, which follow most members' clocks. When wrong
// clocks are corrected, the leader's time steps. The functions below keep that step from ending a
// wait early or late, and undo decisions about due times that are now in the future.

var setClockCommand = apply.Declare(apply.Command[*transaction, *orrerypb.SetClock]{
	Since:     feature.SetClock,
	AdminOnly: true,
	Apply:     (*transaction).setClock,
	NoAudit:   apply.Internal,
})

// setClock shifts the start of every timer, so that its remaining time is unchanged. No start
// ends up in the future.
func (c *transaction) setClock(command *orrerypb.SetClock) *orrerypb.Answer {
	if command.ClockSet != c.Meta.ClockSet {
		return apply.Unchanged()
	}
	by, now := command.ByNs, c.At+command.ByNs
	move := func(ns *int64) {
		if *ns != 0 {
			*ns = min(*ns+by, now)
		}
	}
	for _, id := range records.AllIDs(c.Tx, records.Open.Prefix) {
		x := c.execution(id)
		if c.Has(feature.Steps) {
			x.FirstCreatedNs = restore.FirstCreatedNs(x.ExecutionRecord)
		}
		move(&x.CreatedNs)
		move(&x.ReleasedNs)
		move(&x.ReadyNs)
		if c.Has(feature.Holds) {
			move(&x.StartedNs) // see lacksMemberSince
		}
		if c.Has(feature.Holds) && !hasSlots(x.ExecutionRecord) && x.DueNs > x.CreatedNs {
			x.Revision++ // see startWithin
		}
		if gate.AwaitsApproval(x.ExecutionRecord) {
			move(&x.Approval.AskedNs)
			setAnswerDeadline(x)
		}
		if x.Progress != nil {
			move(&x.Progress.HeldSinceNs)
		}
		if x.Watch != nil {
			move(&x.Watch.SetNs)
		}
		for i, slot := range c.slots(x) {
			move(&slot.BackoffSetNs)
			a := lastAttempt(slot)
			if a != nil && c.Has(feature.FiredOnce) && slot.State == uint32(orrery.StateRunning) && x.Elsewhere {
				move(&a.Result.StartedNs) // its run time is the difference of two stamps
			}
			c.saveSlot(x, i)
		}
		c.save(x)
	}
	if c.Meta.FormerUntilNs != 0 {
		c.Meta.FormerUntilNs = min(c.Meta.FormerUntilNs+by, now+c.Meta.FormerLostAfterNs)
	}
	if c.Meta.LastAtNs-now > int64(c.s.Config().MisfireAfter) {
		c.Meta.Zones = "" // the leader then examines all due times: decided ones may be in the future
	}
	if c.Has(feature.Steps) {
		c.notices().Redate(move)
	}
	if c.Has(feature.WorkerLives) {
		c.accessWriter().RedateAbsences(move)
	}
	c.dismissEarly(now)
	c.redateBookings(now, c.Meta.LastAtNs)
	c.Meta.LastAtNs = now
	c.Meta.ClockSet = c.Index
	c.redateNamed(now)
	c.Emit(&orrerypb.Event{Kind: EventClockSet, ForNs: by})
	c.checkAll(min(now, c.At))
	return apply.Changed()
}
