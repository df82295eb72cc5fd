package reference

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// dateOf returns the date that a time shows, as its midnight in UTC.
func dateOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

func daysOf(shift scenario.Shift) int {
	switch shift {
	case scenario.Previous:
		return -1
	case scenario.Next:
		return 1
	}
	return 0
}

// days is the key days of a job or pause, with the entries of its calendars in place of their names.
type days struct {
	only, except []string
	instead      int // in days
	forDate      int
}

func (s *Scheduler) daysOf(d scenario.Days, forDate scenario.Shift) days {
	entries := func(names []string) (all []string) {
		for _, name := range names {
			if dates, ok := s.calendars[name]; ok {
				all = append(all, dates...)
			} else {
				all = append(all, name)
			}
		}
		return all
	}
	return days{only: entries(d.Only), except: entries(d.Except), instead: daysOf(d.Instead), forDate: daysOf(forDate)}
}

// allow reports whether a run may be due on a day. The calendars are about the date that it is for.
func (d days) allow(due time.Time) bool {
	has := func(entry string) bool { return lists(entry, due.AddDate(0, 0, d.forDate)) }
	return (d.only == nil || slices.ContainsFunc(d.only, has)) && !slices.ContainsFunc(d.except, has)
}

// working reports whether W counts a day. With days, that is about the date that its run is for too.
func (d days) working(due time.Time) bool {
	weekday := due.AddDate(0, 0, d.forDate).Weekday()
	if d.only == nil && d.except == nil {
		weekday = due.Weekday()
	}
	return d.allow(due) && (d.only != nil || weekday != time.Saturday && weekday != time.Sunday)
}

// runs reports whether an expression is due on a day: it names that day, or one whose run moves there.
func (d days) runs(expr *cron, due time.Time) bool {
	if !d.allow(due) {
		return false
	}
	for n := 1; d.instead != 0 && n <= 366; n++ {
		from := due.AddDate(0, 0, -n*d.instead)
		if d.allow(from) {
			break
		}
		if expr.names(from, d.working) {
			return true
		}
	}
	return expr.names(due, d.working)
}

const week = "SUNMONTUEWEDTHUFRISAT"

// lists reports whether an entry of a calendar has a date. It compares the ways in which the date can be written.
func lists(entry string, date time.Time) bool {
	entry, _, _ = strings.Cut(strings.ToUpper(entry), " ") // a name may follow
	full := date.Format(time.DateOnly)
	if from, to, ranged := strings.Cut(entry, ".."); ranged {
		text := full[len(full)-len(from):]
		return from <= text && text <= to || to < from && (from <= text || text <= to)
	}
	if entry == full || entry == date.Format("01-02") {
		return true
	}
	weekday := week[3*date.Weekday():][:3]
	return slices.ContainsFunc(strings.Split(strings.TrimPrefix(entry, date.Format("01-")), ","), func(item string) bool {
		from, to, ranged := strings.Cut(item, "-")
		_, rest, _ := strings.Cut(week+week, from)
		between, _, found := strings.Cut(rest, to)
		return item == weekday || slices.Contains(nthNames(date, weekday), item) || ranged && found && strings.Contains(from+between+to, weekday)
	})
}
