package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// There are two independent pauses. Pausing the schedule stops the firing of due times. Pausing
// writes stops the creation and change of jobs, so that an operator can work on them
// undisturbed; as in Dkron, due times, runs, deletes and toggles continue.
//
// Version 2 had a single pause that stopped the schedule and writes. When a paused state is
// raised, both pauses are set and linked: ending either ends both, as clients of that version
// know only one way to end it. An explicit request to pause only the schedule separates them.

// WritesPausedText is the error for writes of jobs while these are paused, with code
// Unavailable and the mark writes_paused: retrying only helps after the pause. Clients of Dkron
// know this text.
const WritesPausedText = "New job submissions are currently paused"

func refusedByPause() *orrerypb.Answer {
	return &orrerypb.Answer{Code: string(orrery.Unavailable), Text: WritesPausedText, WritesPaused: true}
}

func (c *transaction) writesPaused() bool {
	return c.meta.WritesPaused && !c.s.knobs["ignore-writes-paused"]
}

func (c *transaction) setPaused(command *orrerypb.SetPaused) *orrerypb.Answer {
	m := c.meta
	schedule, writes, one := m.Paused, m.WritesPaused, m.OnePause
	switch {
	case one && !command.Paused:
		schedule, writes, one = false, false, false
	case command.Writes, command.ForWrites && c.Has(feature.PauseWrites):
		writes = command.Paused
	default:
		schedule, one = command.Paused, false
	}
	if schedule == m.Paused && writes == m.WritesPaused && one == m.OnePause {
		return unchanged()
	}
	c.pause(schedule, writes)
	m.OnePause = one
	c.reviewAllHolds()
	return &orrerypb.Answer{Changed: true}
}

// pause sets both pauses, and emits events for what changes.
func (c *transaction) pause(schedule, writes bool) {
	emit := func(former, now bool, paused, unpaused string) {
		switch {
		case now && !former:
			c.emit(&orrerypb.Event{Kind: paused})
		case former && !now:
			c.emit(&orrerypb.Event{Kind: unpaused})
		}
	}
	emit(c.meta.Paused, schedule, EventPaused, EventUnpaused)
	emit(c.meta.WritesPaused, writes, EventWritesPaused, EventWritesUnpaused)
	c.meta.Paused, c.meta.WritesPaused = schedule, writes
}

// migratePause converts the single pause of version 2.
func (c *transaction) migratePause() {
	if c.meta.Paused {
		c.pause(true, true)
		c.meta.OnePause = true
	}
}

// FollowsZones reports whether all next due times were computed with a release of the zone
// data. It is true if the state's version does not track this.
func (s *State) FollowsZones(release string) bool {
	meta := s.Meta()
	return !feature.Has(meta.GetVersion(), feature.MoveDue) || meta.GetZones() == release
}

// moveDue moves the next due times of jobs that are as the leader saw them, if the cluster's zone
// is unchanged. A next due time always stays after the job's decided due times, unless those are in
// the future. It releases each job from its pause, unless the item holds it.
func (c *transaction) moveDue(command *orrerypb.MoveDue) *orrerypb.Answer {
	answer := unchanged()
	if command.ZoneSet != c.meta.ZoneSet {
		return answer
	}
	answer.Changed = c.advanceWalk(command)
	for _, moved := range command.Jobs {
		j := c.job(moved.Uid)
		if j == nil || !enabled(j.JobState) || j.Version != moved.Version || j.NextNs != moved.DueNs {
			continue
		}
		if j.LastDecidedNs > c.meta.LastAtNs && !claimedByPing(j, c.at) && c.noteEarly(j) {
			answer.Changed = true
		}
		if !c.mayMove(j, moved) {
			continue
		}
		revised := len(j.def.calendars) > 0 && j.Revision != c.meta.Revision // later due times may have moved
		if c.setHead(j, moved.NextNs); moved.NextNs != moved.DueNs {
			j.MovedNs = moved.NextNs
			c.emitJob(j, &orrerypb.Event{Kind: EventDueMoved, DueNs: moved.DueNs, NextNs: moved.NextNs})
		} else {
			c.hold(j, moved.PausedBy, moved.PausedUntilNs)
		}
		if revised || moved.NextNs != moved.DueNs {
			c.checkSoon(j, 0)
		}
		c.saveJob(j)
		c.reviewWaitersOf(j, 0)
		answer.Changed = true
	}
	if command.Zones != "" && c.meta.Zones != command.Zones {
		c.meta.Zones = command.Zones
		answer.Changed = true
	}
	return answer
}

// mayMove reports whether an item changes a job, and is allowed to. A job without a due time gets
// one from a calendar, or after the clock was ahead.
func (c *transaction) mayMove(j *job, moved *orrerypb.MovedDue) bool {
	switch next := moved.NextNs; {
	case next == j.NextNs:
		otherHold := j.PausedBy != moved.PausedBy || j.PausedUntilNs != moved.PausedUntilNs
		return otherHold && holdable(j.JobState) || len(j.def.calendars) > 0 && j.Revision != c.meta.Revision
	case next != 0 && next <= j.LastDecidedNs:
		return c.undecide(j, next)
	case j.NextNs == 0 && len(j.def.calendars) == 0:
		return c.Has(feature.SetClock) && next > c.at
	}
	return true
}

func (c *transaction) setClusterConfig(command *orrerypb.SetClusterConfig) *orrerypb.Answer {
	former, until := int64(c.s.Config().LostAfter), c.meta.FormerUntilNs
	if c.at < until {
		former = max(former, c.meta.FormerLostAfterNs)
	}
	c.meta.FormerLostAfterNs, c.meta.FormerUntilNs = former, max(until, c.at+former)
	otherRules := c.meta.Config.GetCompat() != command.Config.GetCompat()
	if otherRules {
		c.s.versions.clear()
	}
	otherTimes := otherRules || c.meta.Config.GetZone() != command.Config.GetZone()
	c.meta.Config = command.Config
	if otherTimes {
		c.meta.Zones = "" // affects jobs that use the cluster's setting
		if c.Has(feature.MoveDue) {
			c.meta.ZoneSet = c.s.index
		}
		c.reviseAll()
	}
	c.emit(&orrerypb.Event{Kind: EventConfigSet})
	return &orrerypb.Answer{Changed: true}
}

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
