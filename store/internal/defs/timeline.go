package defs

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// Timeline returns the due times of a job that have been neither fired nor skipped. head is the first of these times,
// or zero if there is none, and s yields the later times. def is the job's current version; if def.Schedule is nil, so
// is s.
//
// Each version of a calendar applies only to the due times after that version was written, however far the job is
// behind. For example, if a user declares today a holiday at 10:00, an undecided due time at 09:00 stays, and a due
// time at 11:00 disappears.
//
// If head differs from the next due time in j, the caller must move the job to head (see [Catalog.Move]) before it
// decides any due time.
func (c *Catalog) Timeline(def *Definition, j *orrerypb.JobState) (s *schedule.Schedule, head time.Time) {
	head = wire.Time(facts.NextDue(j))
	s = def.Schedule.Reaching(head)
	if s == nil || len(def.calendars) == 0 || !facts.IsEnabled(j) {
		return s, head
	}
	edits, unseen := c.edits(def, j.Revision)
	from := facts.NextDue(j)
	// The stored head predates the calendar edit at the time unseen. If the head lies after that edit, or there is no
	// head, the edit may have added or removed due times, and the head must be computed again.
	moves := unseen != math.MaxInt64 && (head.IsZero() || facts.NextDue(j) > unseen)
	if moves {
		from = max(unseen, j.LastDecidedNs) + 1
	}
	// Going back edit by edit, prepend the schedule that was valid until each edit.
	for _, at := range slices.Backward(edits) {
		if at < from || from == 0 {
			break
		}
		if former := WithSettings(def, c.config(c.calendarsBefore(def, at))).Schedule; former != nil {
			s = former.Then(wire.Time(at), s)
		}
	}
	if moves {
		head = s.Next(wire.Time(from - 1))
	}
	return s, head
}

// Move returns the command that moves the next due times of jobs, for moves that were computed from c. The caller must
// set the command's timestamp.
func (c *Catalog) Move(jobs ...*orrerypb.MovedDue) *orrerypb.Command {
	move := &orrerypb.MoveDue{Jobs: jobs, ZoneSet: OrEmpty(c).zoneSet}
	return &orrerypb.Command{Revision: c.Revision(), Body: &orrerypb.Command_MoveDue{MoveDue: move}}
}

// LastEdit returns when a job or one of its calendars was last written.
func (c *Catalog) LastEdit(def *Definition) time.Time {
	edits, _ := c.edits(def, 0)
	return wire.Time(slices.Max(append(edits, def.Record.UpdatedNs)))
}

// edits returns the times at which the kept versions of a job's calendars were written, in ascending order. unseen is
// the time of the first write after the given revision, or math.MaxInt64 if there was no such write.
func (c *Catalog) edits(def *Definition, revision uint64) (all []int64, unseen int64) {
	unseen = math.MaxInt64
	for _, name := range def.calendars {
		for _, v := range OrEmpty(c).versions[RefOf(wire.KindCalendar, name)] {
			all = append(all, v.UpdatedNs)
			if v.Revision > revision {
				unseen = min(unseen, v.UpdatedNs)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), unseen
}

// calendarsBefore returns a job's calendars as they were just before the instant at. If that version of a calendar is
// no longer kept, the oldest kept version stands in. A calendar that did not exist yet has closed no day. If the job
// runs only on the days of that calendar, its first version stands in.
func (c *Catalog) calendarsBefore(def *Definition, at int64) *schedule.Calendars {
	var sets []*schedule.Calendars
	for _, name := range def.calendars {
		versions := c.versions[RefOf(wire.KindCalendar, name)]
		for len(versions) > 1 && versions[len(versions)-1].UpdatedNs >= at {
			versions = versions[:len(versions)-1]
		}
		v := versions[len(versions)-1]
		if v.Version == 1 && v.UpdatedNs >= at && !slices.Contains(def.Job.Days.Only, name) {
			sets = append(sets, schedule.NewCalendars(schedule.Calendar{Name: name}))
		} else {
			sets = append(sets, v.calendar)
		}
	}
	return schedule.MergeCalendars(sets...)
}
