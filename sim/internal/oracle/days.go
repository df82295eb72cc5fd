package oracle

import (
	"fmt"
	"slices"
	"strings"
)

const maxMoved = 366 // how many days a due time moves at most

// Count says what W counts.
type Count int

// The counts.
const (
	Dates         Count = iota // the dates that runs are for, in the month of those
	Starts                     // the days on which runs start, if their dates are from Monday to Friday
	WeekdayStarts              // the days on which runs start, from Monday to Friday
)

// Days says on which local days a schedule may be due. The zero value allows all.
type Days struct {
	Only, Except []string // entries of calendars
	Shift        int64    // from a local day to the date that its runs are for
	Instead      int64    // the direction in which a closed day moves; 0: it is dropped
	Count        Count
}

// Entries replaces the names of calendars by their entries. Any other name is an entry itself.
func Entries(names []string, calendars map[string][]string) (all []string) {
	for _, name := range names {
		if dates := calendars[name]; dates != nil {
			all = append(all, dates...)
		} else {
			all = append(all, name)
		}
	}
	return all
}

// open reports whether the date of a local day's runs is allowed.
func (s Days) open(day int64) bool {
	has := func(entry string) bool { return dateOf(day + s.Shift).in(entry) }
	return (s.Only == nil || slices.ContainsFunc(s.Only, has)) && !slices.ContainsFunc(s.Except, has)
}

// runs reports whether a local day has due times: its own, or those of the closed days next to it.
func (s Days) runs(day int64, scheduled func(date) bool) bool {
	if !s.open(day) {
		return false
	}
	for from := day; !scheduled(dateOf(from)); {
		from -= s.Instead
		if s.open(from) || max(day-from, from-day) > maxMoved {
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

// counts returns what W counts for the runs of a local day: their date, or the day itself.
func (s Days) counts(d date) []workingMonth {
	shift := s.Shift
	if s.Only == nil && s.Except == nil {
		shift = 0
	}
	switch s.Count {
	case WeekdayStarts:
		return []workingMonth{s.count(d, 0, 0)}
	case Starts:
		return []workingMonth{s.count(d, 0, shift)}
	}
	return []workingMonth{s.count(dateOf(d.number+shift), -shift, 0)}
}

// count lists the working days in the month of d. The offsets lead from each day to the local day that must be open,
// and to the one that must be from Monday to Friday.
func (s Days) count(d date, toOpen, toWeekday int64) workingMonth {
	c := workingMonth{date: d}
	for day := 1; day <= d.length; day++ {
		number := d.number + int64(day-d.day)
		if (s.Only != nil || dateOf(number+toWeekday).weekday%6 != 0) && s.open(number+toOpen) {
			c.workdays = append(c.workdays, day)
		}
	}
	return c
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

// DateFor returns the date of a run that is due at a stamp.
func (o *Schedule) DateFor(stamp int64) int64 {
	unix := floor(stamp, nanos(1))
	day := floor(o.reads(unix), daySeconds)
	if o.fields != nil && o.reads(unix)-o.reads(unix-1) > 1 && slices.Contains(o.of(day-1), stamp) {
		// A gap moved it past midnight.
		day--
	}
	return day + o.days.Shift
}

// CountsWorkingDays reports whether the schedule has a W.
func (o *Schedule) CountsWorkingDays() bool {
	return (o.fields != nil && o.fields.working != nil) || slices.ContainsFunc(o.list, (*Schedule).CountsWorkingDays)
}
