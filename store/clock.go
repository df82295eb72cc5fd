package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The state measures time by the leaders' stamps, which follow most members' clocks. When wrong
// clocks are corrected, the leader's time steps. The functions below keep that step from ending a
// wait early or late, and undo decisions about due times that are now in the future.

// setClock shifts the start of every timer, so that its remaining time is unchanged. No start
// ends up in the future.
func (c *transaction) setClock(command *orrerypb.SetClock) *orrerypb.Answer {
	if command.ClockSet != c.meta.ClockSet {
		return unchanged()
	}
	by, now := command.ByNs, c.at+command.ByNs
	move := func(ns *int64) {
		if *ns != 0 {
			*ns = min(*ns+by, now)
		}
	}
	for _, id := range records.AllIDs(c.t, records.Open.Prefix) {
		x := c.execution(id)
		move(&x.CreatedNs)
		move(&x.ReleasedNs)
		move(&x.ReadyNs)
		if c.Has(feature.Holds) {
			move(&x.StartedNs) // see lacksMemberSince
		}
		if c.Has(feature.Holds) && !hasSlots(x.ExecutionRecord) && x.DueNs > x.CreatedNs {
			x.Revision++ // see startWithin
		}
		if x.Watch != nil {
			move(&x.Watch.SetNs)
		}
		for i, slot := range c.slots(x) {
			move(&slot.BackoffSetNs)
			if a := lastAttempt(slot); a != nil && c.Has(feature.FiredOnce) && slot.State == uint32(orrery.StateRunning) && x.Elsewhere {
				move(&a.Result.StartedNs) // its run time is the difference of two stamps
			}
			c.saveSlot(x, i)
		}
		c.save(x)
	}
	if c.meta.FormerUntilNs != 0 {
		c.meta.FormerUntilNs = min(c.meta.FormerUntilNs+by, now+c.meta.FormerLostAfterNs)
	}
	if c.meta.LastAtNs-now > int64(c.s.Config().MisfireAfter) {
		c.meta.Zones = "" // make the leader search for decided due times that are now in the future
	}
	c.dismissEarly(now)
	c.redateBookings(now, c.meta.LastAtNs)
	c.meta.LastAtNs, c.meta.ClockSet = now, c.s.index
	c.redateNamed(now)
	c.emit(&orrerypb.Event{Kind: EventClockSet, ForNs: by})
	c.checkAll(min(now, c.at))
	return &orrerypb.Answer{Changed: true}
}
