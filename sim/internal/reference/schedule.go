package reference

import (
	"cmp"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// schedule says when something is due by itself. The zero value never is.
type schedule struct {
	every time.Duration
	once  time.Duration
	crons []cron // any of them
}

// clock is what a schedule depends on.
type clock struct {
	start  time.Time
	end    time.Duration // due times after it do not matter
	anchor time.Duration // the first due time of an interval
	zone   *time.Location
	gap    scenario.Gap
	repeat scenario.Repeat
	days   days
	effort *effort
}

func (s *Scheduler) clockOf(j *Job) clock {
	first := s.Start.Add(j.created).Truncate(time.Second).Sub(s.Start)
	if every := j.schedule.every; every > 0 && j.reaches < first {
		first -= (first - j.reaches) / every * every
	}
	return clock{
		start: s.Start, end: s.End + day, anchor: cmp.Or(j.StartsAt, first), effort: s.effort,
		zone: j.zone, gap: j.Gap, repeat: j.Repeat, days: s.daysOf(j.Days, j.ForDate).under(j.Rules, j.former),
	}
}

func readSchedule(j scenario.Job) (sc schedule, err error) {
	switch j.Schedule.Kind {
	case scenario.Every:
		sc.every = j.Schedule.Every
	case scenario.AtOnce:
		sc.once = j.Schedule.At
	case scenario.Cron:
		sc.crons, err = readCrons(j.Schedule.Cron)
	}
	return sc, err
}

var shorthands = map[string]string{
	"@minutely": "* * * * *", "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
	"@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

func readCrons(text string) (all []cron, err error) {
	for one := range strings.SplitSeq(text, ";") {
		if one = strings.TrimSpace(one); one == "@reboot" {
			continue
		}
		c, err := readCron(cmp.Or(shorthands[one], one))
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// next returns the first due time after a time.
func (sc schedule) next(c clock, after time.Duration) time.Duration {
	c.effort.spend(dueEffort)
	switch {
	case sc.every > 0 && after < c.anchor:
		return c.anchor
	case sc.every > 0:
		return after - (after-c.anchor)%sc.every + sc.every
	case sc.once != 0 && sc.once > after:
		return sc.once
	}
	due := Never
	for i := range sc.crons {
		due = min(due, c.scan(&sc.crons[i], after))
	}
	return due
}

// scan looks at one minute after another, and reads the wall clock at each.
func (c clock) scan(expr *cron, after time.Duration) time.Duration {
	runs := map[time.Time]bool{}
	named := func(wall time.Time) bool {
		if !expr.hours[wall.Hour()] || !expr.minutes[wall.Minute()] {
			return false
		}
		date := dateOf(wall)
		if _, known := runs[date]; !known {
			runs[date] = c.days.runs(expr, date)
		}
		return runs[date]
	}
	first := c.start.Add(after).Truncate(time.Minute)
	before := c.wall(first.Add(-time.Minute))
	for minute := first; minute.Sub(c.start) <= c.end; minute = minute.Add(time.Minute) {
		c.effort.spend(minuteEffort)
		at, wall := minute.Sub(c.start), c.wall(minute)
		for skipped := before.Add(time.Minute); skipped.Before(wall); skipped = skipped.Add(time.Minute) {
			if expr.fixed && c.gap != scenario.GapSkip && at > after && named(skipped) {
				return at // the end of the gap
			}
		}
		before = wall
		if !named(wall) || (expr.fixed && c.leftOut(minute)) {
			continue
		}
		for second, has := range expr.seconds {
			if due := at + time.Duration(second)*time.Second; has && due > after {
				return due
			}
		}
	}
	return Never
}

// wall returns what the clocks of the zone show, as a time in UTC.
func (c clock) wall(t time.Time) time.Time {
	_, offset := t.In(c.zone).Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// leftOut reports whether the clocks show a minute twice, and this is the occurrence at which a fixed time is not due.
func (c clock) leftOut(minute time.Time) bool {
	const around = 3 * time.Hour
	back := 2*around - c.wall(minute.Add(around)).Sub(c.wall(minute.Add(-around)))
	switch {
	case back <= 0 || c.repeat == scenario.RepeatBoth:
		return false
	case c.repeat == scenario.RepeatLast:
		return c.wall(minute.Add(back)).Equal(c.wall(minute))
	}
	return c.wall(minute.Add(-back)).Equal(c.wall(minute))
}
