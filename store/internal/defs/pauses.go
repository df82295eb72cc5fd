package defs

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Pauses returns all readable pauses, including those that have ended: first the pauses of jobs, then the pauses of
// members, each sorted by name.
func (c *Catalog) Pauses() pause.Pauses { return slices.Concat(OrEmpty(c).jobs, OrEmpty(c).members) }

// AllJobPauses returns the pauses of jobs, whether or not they are in force.
func AllJobPauses(c *Catalog) pause.Pauses { return OrEmpty(c).jobs }

// JobPauses returns the pauses of jobs that are in force at any time between from and to, inclusive.
func (c *Catalog) JobPauses(from, to time.Time) pause.Pauses {
	return inForceDuring(OrEmpty(c).jobs, from, to)
}

// MemberPauses returns the pauses of members that are in force at any time between from and to, inclusive.
func (c *Catalog) MemberPauses(from, to time.Time) pause.Pauses {
	return inForceDuring(OrEmpty(c).members, from, to)
}

func inForceDuring(pauses pause.Pauses, from, to time.Time) (found pause.Pauses) {
	for _, pause := range pauses {
		if window, ok := pause.Window(from); ok && !window.From.After(to) {
			found = append(found, pause)
		}
	}
	return found
}

// Holds returns the pauses of jobs that are in force at the given time. until is the next instant at which a pause of
// jobs begins or ends, or zero if that never happens.
func (c *Catalog) Holds(at time.Time) (inForce *orrerypb.Holds, until time.Time) {
	inForce = &orrerypb.Holds{}
	for _, p := range OrEmpty(c).jobs {
		w, hasWindow := p.Window(at)
		change := w.From
		if hasWindow && w.Contains(at) {
			inForce.Holds = append(inForce.Holds, &orrerypb.Hold{
				Pause:  p.Name,
				Jobs:   p.Jobs,
				Scope:  p.Scope,
				Missed: uint32(p.Missed),
			})
			change = w.Until
		}
		if hasWindow && !change.IsZero() && (until.IsZero() || change.Before(until)) {
			until = change
		}
	}
	return inForce, until
}

// Unreadable returns the error for each pause that this server cannot parse, by name. That happens if the server's time
// zone data lack the pause's zone. Such pauses have no effect. The map must not be modified.
func (c *Catalog) Unreadable() map[string]string { return OrEmpty(c).unreadable }

// PausesNaming returns the names of the pauses whose days refer to a calendar.
func PausesNaming(c *Catalog, calendarRef string) []string {
	return OrEmpty(c).pausesUsing[calendarRef]
}

// endedBatch is the most pauses that one Forget command deletes, because each deletion takes up to a millisecond.
const endedBatch = 4

// EndedPauses returns the names of the next few pauses that can be deleted. Such a pause will never be in force again,
// and has been neither in force nor edited for [pause.PauseKept].
func EndedPauses(c *Catalog, now time.Time) (names []string) {
	before := now.Add(-pause.PauseKept)
	for _, pause := range c.Pauses() {
		_, hasWindow := pause.Window(before)
		if !hasWindow && Current(c, RefOf(wire.KindPause, pause.Name)).UpdatedNs < before.UnixNano() {
			names = append(names, pause.Name)
		}
	}
	return names[:min(len(names), endedBatch)]
}

// MovedSkip computes how a job's skip must move when the job's due times change. It returns nil if the job has no
// pending skip, or the skip need not move. def is the job's stored version, and edited is the job from now on. Both
// describe the same job if only a calendar or the cluster's time zone has changed.
//
// A skip is the pause that "orrery job skip" writes to cover certain due times. If tonight's run at 02:00 is skipped
// and an edit moves the job to 03:00, the pause must move too. The leader puts the result into the command that moves
// the due times, so that no due time can fire between the two changes.
func (c *Catalog) MovedSkip(def *Definition, edited *job.Job, now time.Time) *orrerypb.MovedSkip {
	after := func() *schedule.Schedule {
		spec := edited.ScheduleSpec(c.config(c.calendars), wire.Time(def.Record.CreatedNs))
		parsed, _ := schedule.Parse(spec) // a job that cannot be read has no due time to skip
		return parsed
	}
	return MoveSkipTo(c, def, after, now)
}

// MoveSkipTo is like [Catalog.MovedSkip], but gets the job's new schedule from the function to, which is only called if
// the job has a pending skip. If to returns nil, the skip does not move.
func MoveSkipTo(c *Catalog, def *Definition, to func() *schedule.Schedule, now time.Time) *orrerypb.MovedSkip {
	skip := pause.PendingSkip(OrEmpty(c).jobs, def.Job.Name, def.Job.Scope(), now)
	if skip == nil {
		return nil
	}
	before, after := c.scheduleMeantBy(skip, def), to()
	if before == nil || after == nil {
		return nil
	}
	first, last, moved := pause.MoveSkip(skip, before, after, now)
	if !moved {
		return nil
	}
	return &orrerypb.MovedSkip{
		Pause:    skip.Name,
		Version:  Current(c, RefOf(wire.KindPause, skip.Name)).Version,
		FromNs:   wire.Nanos(first),
		UntilNs:  wire.Nanos(last.Add(pause.SkipLength)),
		Timezone: after.Zone().String(),
	}
}

// DateSkippedByHand returns the date of a job's due time, if "orrery job skip" has skipped it. Otherwise it returns 0.
// The cluster's time zone may have changed since.
func DateSkippedByHand(c *Catalog, def *Definition, due time.Time) schedule.Date {
	skip := pause.SkipCovering(OrEmpty(c).jobs, def.Job.Name, def.Job.Scope(), due)
	if skip == nil {
		return 0
	}
	if meant := c.scheduleMeantBy(skip, def); meant != nil {
		return meant.DateOf(due)
	}
	return 0
}

// scheduleMeantBy returns a job's schedule with the calendars and the time zone from when its skip was written. It
// returns nil if that cannot be parsed.
func (c *Catalog) scheduleMeantBy(skip *pause.Pause, def *Definition) *schedule.Schedule {
	written := Current(c, RefOf(wire.KindPause, skip.Name)).UpdatedNs
	config := c.config(c.calendarsBefore(def, written+1))
	config.Zone = skip.Timezone
	return WithSettings(def, config).Schedule
}

// parsePauses rebuilds all fields of c that describe pauses. known has the parsed pauses that are still valid, by ref,
// and may be nil. Pauses refer to calendars, so c.calendars must be current.
func (c *Catalog) parsePauses(known map[string]*pause.Plan) {
	c.plans = map[string]*pause.Plan{}
	c.pausesUsing = map[string][]string{}
	c.jobs = nil
	c.members = nil
	c.unreadable = map[string]string{}
	for _, ref := range Refs(c, wire.KindPause) {
		named := Current(c, ref).Named
		for _, name := range CalendarsOf(named.Pause.GetDays()) {
			calendar := RefOf(wire.KindCalendar, name)
			c.pausesUsing[calendar] = append(c.pausesUsing[calendar], named.Name)
		}
		plan := known[ref]
		if plan == nil {
			var err error
			plan, err = pause.Parse(wire.ToPause(named), c.config(c.calendars))
			if err != nil {
				c.unreadable[named.Name] = err.Error()
				continue
			}
		}
		c.plans[ref] = plan
		if len(plan.Members) > 0 {
			c.members = append(c.members, plan)
		} else {
			c.jobs = append(c.jobs, plan)
		}
	}
}
