package promise

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

const (
	maxMoved = 366     // how many days a due time moves at most
	unixDate = 719_163 // 1970-01-01

	rulesByDays  = 6 // W counts the days on which runs start, from Monday to Friday
	rulesByDates = 8 // W counts the dates that they are for, in the month of those
)

// days says on which local days a schedule may be due. It reads the text of each entry for each day.
type days struct {
	only, except []string // entries of calendars
	shift        int64    // from a local day to the date that its runs are for
	instead      int64    // the direction in which a closed day moves; 0: it is dropped

	rules  orrery.Rules
	former orrery.FormerRules
}

// daysOf returns the days of a job. calendars may be nil.
func daysOf(def orrery.Job, c *calendars) days {
	entries := func(names []string) (all []string) {
		for _, name := range names {
			if c != nil && c.dates[name] != nil {
				all = append(all, c.dates[name]...)
			} else {
				all = append(all, name)
			}
		}
		return all
	}
	return days{
		only: entries(def.Days.Only), except: entries(def.Days.Except),
		shift:   map[orrery.ForDate]int64{orrery.ForPrevious: -1, orrery.ForNext: 1}[def.ForDate],
		instead: map[orrery.Instead]int64{orrery.InsteadPrevious: -1, orrery.InsteadNext: 1}[def.Days.Instead],
		rules:   cmp.Or(def.Rules, rulesByDates), former: def.Former,
	}
}

// open reports whether the date of a local day's runs is allowed.
func (s days) open(day int64) bool {
	has := func(entry string) bool { return dateOf(day + s.shift).in(entry) }
	return (s.only == nil || slices.ContainsFunc(s.only, has)) && !slices.ContainsFunc(s.except, has)
}

// runs reports whether a local day has due times: its own, or those of the closed days next to it.
func (s days) runs(day int64, scheduled func(date) bool) bool {
	if !s.open(day) {
		return false
	}
	for from := day; !scheduled(dateOf(from)); {
		if from -= s.instead; s.open(from) || max(day-from, from-day) > maxMoved {
			return false
		}
	}
	return true
}

// workingMonth is a day with the working days of its month, among which W looks for it.
type workingMonth struct {
	date
	workdays []int
}

// counts returns what W counts for the runs of a local day: their date or, under earlier rules, the day itself.
func (s days) counts(d date) (all []workingMonth) {
	shift := s.shift
	if s.only == nil && s.except == nil {
		shift = 0
	}
	if subject := dateOf(d.number + shift); s.rulesOn(subject) >= rulesByDates {
		all = append(all, s.count(subject, -shift, 0))
	}
	switch rules := s.rulesOn(d); {
	case rules <= rulesByDays:
		all = append(all, s.count(d, 0, 0))
	case rules < rulesByDates:
		all = append(all, s.count(d, 0, shift))
	}
	return all
}

// count lists the working days in the month of d. The offsets lead from each day to the local day that must be open,
// and to the one that must be from Monday to Friday.
func (s days) count(d date, toOpen, toWeekday int64) workingMonth {
	c := workingMonth{date: d}
	for day := 1; day <= d.length; day++ {
		number := d.number + int64(day-d.day)
		if (s.only != nil || dateOf(number+toWeekday).weekday%6 != 0) && s.open(number+toOpen) {
			c.workdays = append(c.workdays, day)
		}
	}
	return c
}

func (s days) rulesOn(d date) orrery.Rules {
	if orrery.Date(unixDate+d.number) < s.former.Until {
		return s.former.Rules
	}
	return s.rules
}

// in reports whether an entry of a calendar has the date: 2027-05-06, 12-24..01-01, SAT,SUN or 11-THU#4, with a label
// or without.
func (d date) in(entry string) bool {
	entry, _, _ = strings.Cut(strings.TrimSpace(entry), " ")
	text := fmt.Sprintf("%04d-%02d-%02d", d.year, d.month, d.day)
	if strings.Trim(entry, "0123456789-.") != "" {
		var r fieldReader
		matches := r.dates(
			strings.TrimPrefix(entry, text[len("2027-"):len("2027-05-")]), weekdayField, weekdayOf, r.specialWeekday,
		)
		return r.err == nil && slices.ContainsFunc(matches, func(is func(date) bool) bool { return is(d) })
	}
	from, to, ranged := strings.Cut(entry, "..")
	if !ranged {
		to = from
	}
	text = text[max(0, len(text)-len(from)):]
	if from > to { // across New Year
		return text >= from || text <= to
	}
	return from <= text && text <= to
}

// dateFor returns the date of a run that is due at a stamp.
func (o *oracle) dateFor(stamp int64) orrery.Date {
	unix := floor(stamp, nanos(1))
	day := floor(o.reads(unix), daySeconds)
	if o.fields != nil && o.reads(unix)-o.reads(unix-1) > 1 && slices.Contains(o.of(day-1), stamp) {
		// A gap moved it past midnight.
		day--
	}
	return orrery.Date(unixDate + day + o.days.shift)
}
