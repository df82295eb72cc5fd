package reference

import (
	"cmp"
	"regexp"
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

	rules  int // 0: the current ones
	former FormerRules
}

// The rules of the releases, by their numbers.
const (
	rulesOfRelease1 = 6
	currentRules    = 8
)

// FormerRules are those by which W counts in the months before a date, such as 2027-01-01. The zero value is none.
type FormerRules struct {
	Rules int
	Until string
}

func (d days) under(rules int, former FormerRules) days {
	d.rules = rules
	d.former = former
	return d
}

func (d days) rulesOn(date time.Time) int {
	if date.Format(time.DateOnly) < d.former.Until {
		return d.former.Rules
	}
	return cmp.Or(d.rules, currentRules)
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

// namesWorking reports whether an expression names a day by W. With days, W selects the date that the run is for, in
// the month of that date. Earlier rules counted in the month of the day itself.
func (d days) namesWorking(expr *cron, due time.Time) bool {
	shift := d.forDate
	if d.only == nil && d.except == nil {
		shift = 0
	}
	isWeekday := func(date time.Time) bool {
		return d.only != nil || (date.Weekday() != time.Saturday && date.Weekday() != time.Sunday)
	}
	isWorking := func(date time.Time) bool { return d.allow(date.AddDate(0, 0, -d.forDate)) && isWeekday(date) }
	if date := due.AddDate(0, 0, shift); d.rulesOn(date) >= currentRules && expr.namesWorking(date, isWorking) {
		return true
	}
	switch rules := d.rulesOn(due); {
	case rules >= currentRules:
		return false
	case rules <= rulesOfRelease1:
		return expr.namesWorking(due, func(day time.Time) bool { return d.allow(day) && isWeekday(day) })
	}
	return expr.namesWorking(due, func(day time.Time) bool { return isWorking(day.AddDate(0, 0, shift)) })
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
		if expr.names(from, d) {
			return true
		}
	}
	return expr.names(due, d)
}

func hasCalendar(d scenario.Days, name string) bool {
	return slices.Contains(d.Only, name) || slices.Contains(d.Except, name)
}

// writesDates matches the entries of days that are not the name of a calendar.
var writesDates = regexp.MustCompile(`(?i)^(\d|(SUN|MON|TUE|WED|THU|FRI|SAT)L?\b)`)

const week = "SUNMONTUEWEDTHUFRISAT"

// lists reports whether an entry of a calendar has a date. It compares the ways in which the date can be written.
func lists(entry string, date time.Time) bool {
	entry, _, _ = strings.Cut(strings.ToUpper(entry), " ") // a name may follow
	full := date.Format(time.DateOnly)
	if from, to, ranged := strings.Cut(entry, ".."); ranged {
		text := full[len(full)-len(from):]
		return (from <= text && text <= to) || (to < from && (from <= text || text <= to))
	}
	if entry == full || entry == date.Format("01-02") {
		return true
	}
	weekday := week[3*date.Weekday():][:3]
	return slices.ContainsFunc(
		strings.Split(strings.TrimPrefix(entry, date.Format("01-")), ","),
		func(item string) bool {
			from, to, ranged := strings.Cut(item, "-")
			_, rest, _ := strings.Cut(week+week, from)
			between, _, found := strings.Cut(rest, to)
			return item == weekday || slices.Contains(nthNames(date, weekday), item) ||
				(ranged && found && strings.Contains(from+between+to, weekday))
		},
	)
}
