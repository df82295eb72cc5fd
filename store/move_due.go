package store

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// FollowsZones reports whether all next due times were computed with a release of the zone
// data. It is true if the state's version does not track this.
func (s *State) FollowsZones(release string) bool {
	meta := s.Meta()
	return !feature.Has(meta.GetVersion(), feature.MoveDue) || meta.GetZones() == release
}

var moveDueCommand = apply.Declare(apply.Command[*transaction, *orrerypb.MoveDue]{
	Since:     feature.MoveDue,
	AdminOnly: true,
	Basis:     func(*orrerypb.MoveDue) apply.Basis { return apply.AllDefinitions },
	Apply:     (*transaction).moveDue,
	NoAudit:   apply.Internal,
})

// moveDue moves the next due times of jobs that are as the leader saw them, if the cluster's zone
// is unchanged. A next due time always stays after the job's decided due times, unless those are in
// the future. It releases each job from its pause, unless the item holds it.
func (c *transaction) moveDue(command *orrerypb.MoveDue) *orrerypb.Answer {
	answer := apply.Unchanged()
	if command.ZoneSet != c.Meta.ZoneSet {
		return answer
	}
	answer.Changed = c.advanceWalk(command)
	for _, moved := range command.Jobs {
		j := c.job(moved.Uid)
		if j == nil || !enabled(j.JobState) || j.Version != moved.Version || j.NextNs != moved.DueNs {
			continue
		}
		if j.LastDecidedNs > c.Meta.LastAtNs && !c.mayHaveClaim(j) {
			if c.noteEarly(j) {
				answer.Changed = true
			}
		}
		if !c.mayMove(j, moved) {
			continue
		}
		revised := len(j.def.calendars) > 0 && j.Revision != c.Meta.Revision // later due times may have moved
		c.moveSkip(moved.Skip)
		c.setHead(j, moved.NextNs)
		if moved.NextNs != moved.DueNs {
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
	if command.Zones != "" && c.Meta.Zones != command.Zones {
		c.Meta.Zones = command.Zones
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
		return (otherHold && holdable(j.JobState)) || (len(j.def.calendars) > 0 && j.Revision != c.Meta.Revision)
	case next != 0 && next <= j.LastDecidedNs:
		return c.undecide(j, next)
	case j.NextNs == 0 && len(j.def.calendars) == 0:
		return c.Has(feature.SetClock) && next > c.At
	}
	return true
}
