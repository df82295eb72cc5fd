package agenda

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// maxHolidays is the longest stretch of excluded days across which a moved due time is recognized.
const maxHolidays = 31

// Repeat returns the next due time of the schedule edited, if that due time stands for the same work as last, the
// latest due time that a job had under the schedule stored. Otherwise it returns the zero time. The work is the same if:
//
//   - both due times are the only ones for one date, as when 08:00 becomes 15:00;
//   - days.instead has moved either from the same day, as when a holiday is removed;
//   - other holidays give a monthly schedule, such as "0 8 LW * *", another day in the same month.
//
// A schedule with a single due time repeats nothing: to write a new time into it is to ask for another run.
func Repeat(stored, edited orrery.ScheduleSpec, last, now time.Time) (none time.Time) {
	before, err := orrery.ParseSchedule(stored)
	if err != nil {
		return none
	}
	after, err := orrery.ParseSchedule(edited)
	if err != nil {
		return none
	}
	next := after.Next(now)
	if next.IsZero() || after.Next(next).IsZero() || before.Next(now).IsZero() || schedule.IsDueTime(before, next) {
		return none
	}
	lastDay, nextDay := orrery.DateOf(last, before.Zone()), orrery.DateOf(next, after.Zone())
	switch {
	case countOn(before, lastDay, lastDay) > 1, countOn(after, nextDay, nextDay) > 1:
		return none
	case before.DateOf(last) == after.DateOf(next):
		return next
	case countOn(after, lastDay, lastDay) > 0, countOn(before, nextDay, nextDay) > 0:
		return none // each of the two days has work of its own
	}
	for day := lastDay; day <= lastDay+maxHolidays; day++ {
		if dayInPlaceOf(before, day) == lastDay && dayInPlaceOf(after, day) == nextDay {
			return next
		}
	}
	if stored.Text != edited.Text {
		return none
	}
	edited.Only = ""
	edited.Except = ""
	edited.Instead = 0
	plain, err := orrery.ParseSchedule(edited)
	first, end := monthOf(lastDay)
	if err == nil && nextDay <= end && countOn(plain, first, end) == 1 && countOn(after, first, end) == 1 {
		if before.Moved(last) == "" && after.Moved(next) == "" { // otherwise one may belong to another month
			return next
		}
	}
	return none
}

// dayInPlaceOf returns the day to which s moves the due times of a day, that day itself if it is allowed, or 0.
func dayInPlaceOf(s *orrery.Schedule, day orrery.Date) orrery.Date {
	if e, excluded := s.Excluded(day); excluded {
		return e.MovedTo
	}
	return day
}

// monthOf returns the first and the last day of the month that has the given day.
func monthOf(day orrery.Date) (first, last orrery.Date) {
	start := day.Start(time.UTC)
	start = start.AddDate(0, 0, 1-start.Day())
	return orrery.DateOf(start, time.UTC), orrery.DateOf(start.AddDate(0, 1, -1), time.UTC)
}

// countOn counts the due times of s from the first to the last day, but stops at 2.
func countOn(s *orrery.Schedule, first, last orrery.Date) (n int) {
	due, end := s.Next(first.Start(s.Zone()).Add(-1)), (last + 1).Start(s.Zone())
	for n < 2 && !due.IsZero() && due.Before(end) {
		n++
		due = s.Next(due)
	}
	return n
}

// MayRepeat returns the names of the users of a calendar that have a [Repeat] with the given calendars, assuming that
// they have run at their latest due time.
func MayRepeat(ctx context.Context, jobs []Job, calendar string, calendars *orrery.Calendars) (names []string) {
	now, known := time.Now(), map[*orrery.Schedule]bool{}
	for _, j := range jobs {
		if !slices.Contains(j.calendars, calendar) || ctx.Err() != nil {
			continue
		}
		if _, ok := known[j.schedule]; !ok {
			edited, last := j.spec, j.schedule.Prev(now)
			edited.Calendars = calendars
			known[j.schedule] = !last.IsZero() && !Repeat(j.spec, edited, last, now).IsZero()
		}
		if known[j.schedule] {
			names = append(names, j.name)
		}
	}
	return names
}
