package holidays

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/teambition/rrule-go"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// rule is the RRULE of an all-day event. Its days are at midnight in UTC.
type rule struct {
	rrule.ROption
	first schedule.Date
}

// lastYear ends all rules: some programs write the year 9999 for no end.
const lastYear = 2099

// maxRule is the length of a rule, in bytes, that has every day of a month. The library searches its lists
// for each day.
const maxRule = 250

// ignoredParts say nothing about days. UNTIL is read here, as the library does not know the event's zone.
var ignoredParts = regexp.MustCompile(`^(UNTIL|BYHOUR|BYMINUTE|BYSECOND|X-[\w-]+)=|^$`)

func parseRule(text string, first schedule.Date, zone *time.Location) (rule, error) {
	parts := strings.Split(strings.ToUpper(text), ";")
	option, err := rrule.StrToROption(strings.Join(
		slices.DeleteFunc(slices.Clone(parts), ignoredParts.MatchString), ";",
	))
	if err == nil {
		option.Dtstart = first.Start(time.UTC)
		_, err = rrule.NewRRule(*option)
	}
	if err != nil || len(text) > maxRule || option.Freq > rrule.DAILY ||
		option.Interval > 1000 || option.Byeaster != nil {
		return rule{}, fmt.Errorf("RRULE %q: expected a daily, weekly, monthly or yearly rule", oneLine(text))
	}
	inMonth := option.Freq == rrule.MONTHLY || option.Bymonth != nil
	if slices.ContainsFunc(option.Byweekday, func(w rrule.Weekday) bool {
		n := max(w.N(), -w.N())
		return n > 52 || (n > 5 && inMonth)
	}) {
		// The library would panic.
		return rule{}, fmt.Errorf("RRULE %q: expected a week from 1 to 5 of a month, or to 52 of a year", oneLine(text))
	}
	_, month, _ := first.Civil()
	if option.Freq == rrule.YEARLY && option.Bymonth == nil && option.Bymonthday != nil {
		option.Bymonth = []int{int(month)} // as programs mean it; the library would take every month
	}
	for _, part := range parts {
		if until, is := strings.CutPrefix(part, "UNTIL="); is {
			last, err := parseUntil(until, zone)
			if err != nil {
				return rule{}, err
			}
			option.Until = last.Start(time.UTC)
		}
	}
	return rule{*option, first}, nil
}

// parseUntil returns the last day of a rule. Exchange writes its beginning in UTC, and Google its last second. If the
// file names no zone, that is the nearest midnight.
func parseUntil(text string, zone *time.Location) (schedule.Date, error) {
	date, clock, err := parseTime("UNTIL", text, zone)
	if zone != time.UTC || !strings.HasSuffix(text, "Z") {
		return date, err
	}
	if clock >= 11*time.Hour { // zones reach from 13 hours ahead to 10 behind, but for a few islands
		date++
	}
	if clock%time.Minute == 59*time.Second {
		date--
	}
	return date, err
}

func (r rule) isEndless() bool { return r.Count == 0 && r.Until.IsZero() }

// maxStarts is more than a calendar can hold.
const maxStarts = 10_000

// The library searches for a rule's next day until the year 9999, and cannot be interrupted. So it gets dates that are
// whole cycles of the Gregorian calendar later, which makes it give up after searchEnd.
const (
	shiftYears = 19 * 400
	searchEnd  = 9999 - shiftYears
)

// starts lists the days of the rule in a period. The event's own day always counts. searched is how many
// days that took.
func (r rule) starts(from, to schedule.Date) (all []schedule.Date, searched int) {
	if r.first >= from {
		all = append(all, r.first)
	}
	to = min(to, schedule.NewDate(lastYear, time.December, 31))
	if !r.Until.IsZero() {
		to = min(to, schedule.NewDate(r.Until.Date()))
	}
	if r.first >= to {
		return all, 0
	}
	r.Dtstart = r.Dtstart.AddDate(shiftYears, 0, 0)
	r.Until = time.Date(searchEnd+shiftYears, time.December, 31, 0, 0, 0, 0, time.UTC)
	days, _ := rrule.NewRRule(r.ROption) // parseRule has checked it
	next, date := days.Iterator(), r.first
	for n := 0; (r.Count <= 0 || n < r.Count) && date < to && len(all) < maxStarts; n++ {
		t, found := next()
		date = schedule.NewDate(t.AddDate(-shiftYears, 0, 0).Date())
		if !found {
			date = schedule.NewDate(searchEnd, time.December, 31)
		}
		if date > r.first && date >= from && date <= to {
			all = append(all, date)
		}
	}
	return all, int(date - r.first)
}

var weekdays = []string{"MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"}

// entry returns the entry of a calendar that has the rule's days, or "" if there is none. It ignores the rule's
// beginning and end.
func (r rule) entry() string {
	_, month, day := r.first.Civil()
	freq, interval := r.Freq, max(r.Interval, 1)
	if freq == rrule.MONTHLY && interval == 12 && r.Bymonth == nil { // as Outlook writes it
		freq = rrule.YEARLY
		interval = 1
		r.Bymonth = []int{int(month)}
	}
	if interval > 1 || len(r.Byyearday)+len(r.Byweekno) > 0 ||
		len(r.Bymonth) > 1 || len(r.Bymonthday)+len(r.Bysetpos) > 1 {
		return ""
	}
	if freq == rrule.WEEKLY && r.Byweekday == nil {
		return r.within(weekdays[(r.first.Weekday()+6)%7], len(r.Bymonthday)+len(r.Bysetpos) == 0)
	}
	if r.Byweekday == nil {
		if freq != rrule.YEARLY || r.Bysetpos != nil {
			return ""
		}
		return fmt.Sprintf("%02d-%02d", append(r.Bymonth, int(month))[0], append(r.Bymonthday, day)[0])
	}
	var names []string
	for _, w := range r.Byweekday {
		name, nth := weekdays[w.Day()], cmp.Or(append([]int{w.N()}, r.Bysetpos...)...)
		if nth != 0 {
			name += strings.Replace(fmt.Sprint("#", nth), "#-1", "L", 1)
		}
		if nth != 0 && freq != rrule.MONTHLY && (freq != rrule.YEARLY || r.Bymonth == nil) {
			return ""
		}
		names = append(names, name)
	}
	return r.within(strings.Join(names, ","), r.Bymonthday == nil && (r.Bysetpos == nil || len(names) == 1))
}

// within limits weekdays to the rule's month. It returns "" unless they are exact.
func (r rule) within(weekdays string, exact bool) string {
	switch {
	case !exact:
		return ""
	case r.Bymonth != nil:
		return fmt.Sprintf("%02d-%s", r.Bymonth[0], weekdays)
	}
	return weekdays
}
