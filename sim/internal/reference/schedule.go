package reference

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// readSchedule sets the zone of a version, which its schedule may name. It fails if that cannot be read.
func (s *Scheduler) readSchedule(v *Version) error {
	if strings.Contains(v.Schedule.Cron, "@after") { // its grace period is no rule here
		return fmt.Errorf("the reference scheduler cannot read %q", v.Schedule.Cron)
	}
	c, err := s.readCron(oracle.Spec{Text: v.Schedule.Cron, Zone: v.Zone}, s.End)
	if err != nil {
		return err
	}
	v.zone = c.Zone()
	v.countsWorkingDays = c.CountsWorkingDays()
	return nil
}

// bySchedule returns the first time after another that the schedule of a job names, or Never.
func (s *Scheduler) bySchedule(j *Job, after time.Duration) time.Duration {
	s.effort.spend(dueEffort)
	switch sc := j.Schedule; {
	case sc.Kind == scenario.Every && after < s.anchor(j):
		return s.anchor(j)
	case sc.Kind == scenario.Every:
		return after - (after-s.anchor(j))%sc.Every + sc.Every
	case sc.Kind == scenario.AtOnce && sc.At > after:
		return sc.At
	case sc.Kind == scenario.Cron:
		c, _ := s.readCron(s.specOf(j), s.End+day) // it was read when the job was written
		return s.nextOf(c, after)
	}
	return Never
}

// anchor returns the first due time of a job with an interval.
func (s *Scheduler) anchor(j *Job) time.Duration {
	first := s.Start.Add(j.created).Truncate(time.Second).Sub(s.Start)
	if j.reaches < first {
		first -= (first - j.reaches) / j.Schedule.Every * j.Schedule.Every
	}
	return cmp.Or(j.StartsAt, first)
}

// specOf describes the schedule of a job to the oracle. It leaves out what the text does not depend on, so that jobs
// share their due times.
func (s *Scheduler) specOf(j *Job) oracle.Spec {
	spec := oracle.Spec{Text: j.Schedule.Cron, Zone: j.Zone, Days: s.daysOf(j.Days)}
	spec.DST = oracle.DST{
		SkipGap:    j.Gap == scenario.GapSkip,
		RepeatLast: j.Repeat == scenario.RepeatLast,
		RepeatBoth: j.Repeat == scenario.RepeatBoth,
	}
	spec.Days.Shift = int64(daysOf(j.ForDate))
	spec.Days.Count = counts[j.WorkingDays]
	if j.StartsAt != 0 {
		spec.From = s.stamp(j.StartsAt)
	}
	if strings.Contains(spec.Text, "~") {
		spec.Name = j.Name
		spec.Dkron = j.Compat == scenario.CompatDkron
	}
	if strings.Contains(spec.Text, "@every") {
		spec.Created = s.stamp(j.created)
		spec.Reach = s.stamp(j.reaches)
	}
	return spec
}

// readCron returns the times of an expression up to an end. Its zone is the cluster's unless it names one.
func (s *Scheduler) readCron(spec oracle.Spec, end time.Duration) (*oracle.Schedule, error) {
	spec.Zone = cmp.Or(spec.Zone, s.Zone)
	spec.Until = s.stamp(end + time.Minute)
	key := fmt.Sprint(spec)
	if s.crons[key] == nil {
		c, err := oracle.Read(spec, func(name string) (*time.Location, error) { return s.LoadZone(name), nil })
		if err != nil {
			return nil, fmt.Errorf("the reference scheduler cannot read %q: %w", spec.Text, err)
		}
		s.crons[key] = c
	}
	return s.crons[key], nil
}

// nextOf returns the first time of an expression after another, or Never.
func (s *Scheduler) nextOf(c *oracle.Schedule, after time.Duration) time.Duration {
	s.effort.spend(cronEffort)
	if next := c.Next(s.stamp(after)); next != 0 {
		return time.Unix(0, next).Sub(s.Start)
	}
	return Never
}

// stamp converts a time to unix nanoseconds.
func (s *Scheduler) stamp(at time.Duration) int64 { return s.Start.Add(at).UnixNano() }

var counts = map[scenario.WorkingDays]oracle.Count{
	scenario.WorkingStarts: oracle.Starts,
	scenario.WeekdayStarts: oracle.WeekdayStarts,
}
