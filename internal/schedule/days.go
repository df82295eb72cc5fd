package schedule

import (
	"iter"
	"math/bits"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Days limits a schedule to some dates. Its entries are names of calendars, or dates as in
// [Calendar.Dates]. The zero value allows every date.
//
// A day is open if the date that its runs are for is allowed; see [ForDate]. Days are decided before
// times of day, and form a set: a run that moves to a day with a regular one merges with it.
//
// The working days of W are the allowed dates from Monday to Friday; with Only, all allowed dates.
type Days struct {
	Only    []string // allows the dates that are in any of these; none: all dates
	Except  []string // but not those in any of these
	Instead Instead
}

// Instead says what happens to the due times of a day that is not open.
type Instead uint8

const (
	InsteadSkip     Instead = iota // there are none
	InsteadNext                    // they move to the next open day, if that is within a year
	InsteadPrevious                // they move to the previous one
)

const (
	maxDays = 64  // entries of Days; more dates belong in a calendar
	maxMove = 366 // days; it ends the search if no day is open
)

// IsZero reports whether d is the zero value, apart from empty lists.
func (d Days) IsZero() bool { return d.Equal(Days{}) }

// Equal reports whether two values are written alike.
func (d Days) Equal(other Days) bool {
	return slices.Equal(d.Only, other.Only) && slices.Equal(d.Except, other.Except) && d.Instead == other.Instead
}

// Calendars returns the calendars that d names, sorted, each once.
func (d Days) Calendars() (names []string) {
	for _, entry := range d.entries() {
		if namesCalendar(entry) {
			names = append(names, entry)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// WarnDays lists the entries of d that have fewer dates than they seem to.
func WarnDays(d Days) []string {
	return append(misread("days.only", d.Only), misread("days.except", d.Except)...)
}

// entries yields each entry with its field.
func (d Days) entries() iter.Seq2[string, string] {
	return func(yield func(field, entry string) bool) {
		for _, entry := range d.Only {
			if !yield("days.only", entry) {
				return
			}
		}
		for _, entry := range d.Except {
			if !yield("days.except", entry) {
				return
			}
		}
	}
}

// CheckDays checks the form of each entry, but not whether its calendars exist. The error has code Invalid.
func CheckDays(d Days) (err error) {
	switch n := len(d.Only) + len(d.Except); {
	case n > maxDays:
		return check.Fieldf("days", "%d entries: must be at most %d; put the dates in a calendar", n, maxDays)
	case n == 0 && d.Instead != InsteadSkip:
		return check.Valuef("days.instead", "%s: requires days.only or days.except", d.Instead)
	}
	for field, entry := range d.entries() {
		if !namesCalendar(entry) {
			_, err = parseDateEntry(field, entry)
		} else if check.Name(field, entry) != nil {
			err = check.Entryf(field, entry, "expected the name of a calendar, %s", dateForms)
		}
		if err != nil {
			return err
		}
	}
	return insteadNames.Check(d.Instead)
}

// dayRule is parsed Days.
type dayRule struct {
	only, except []*dateSet
	shift        int   // from a day to the date that is judged
	move         int   // 1 to the next open day, -1 to the previous one, or 0
	first, last  int64 // no day outside these is open; counted from 1970-01-01

	counts WorkingDays
}

// parseDays returns nil if the spec allows every date.
func parseDays(spec Spec) (*dayRule, error) {
	if spec.Only == "" && spec.Except == "" {
		return nil, nil
	}
	lines := func(text string) []string { return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }) }
	days := Days{lines(spec.Only), lines(spec.Except), spec.Instead}
	if err := CheckDays(days); err != nil {
		return nil, err
	}
	var sets []*dateSet
	for _, entry := range days.entries() {
		set := spec.Calendars.sets()[entry]
		if set == nil && namesCalendar(entry) {
			return nil, spec.Calendars.Check(days)
		} else if set == nil {
			value, _, _ := cutBlank(strings.TrimSpace(entry))
			set = newDateSet(Calendar{Name: value, Dates: []string{entry}})
		}
		sets = append(sets, set)
	}
	r := &dayRule{only: sets[:len(days.Only)], except: sets[len(days.Only):], shift: int(spec.ForDate.Shift())}
	r.move = [...]int{InsteadNext: 1, InsteadPrevious: -1}[spec.Instead]
	r.first, r.last = r.bounds()
	r.counts = spec.WorkingDays
	return r, nil
}

// bounds spares a search the years before and after a list of allowed dates.
func (r *dayRule) bounds() (first, last int64) {
	const from, until = horizonFrom/secondsPerDay - 1, horizonUntil / secondsPerDay
	if len(r.only) == 0 ||
		slices.ContainsFunc(r.only, func(s *dateSet) bool { return s.weekly != nil || s.yearly != [12]uint32{} }) {
		return from, until
	}
	first, last = until, from
	for _, s := range r.only {
		if s.listed != nil {
			first = min(first, dayNumber(s.firstYear, 1, 1)-1)
			last = max(last, dayNumber(s.firstYear+len(s.listed), 1, 1))
		}
	}
	return first, last
}

// allowed returns the allowed dates of a month.
func (r *dayRule) allowed(m month) (days uint64) {
	if len(r.only) == 0 {
		days = m.all()
	}
	for _, set := range r.only {
		days |= set.in(m)
	}
	for _, set := range r.except {
		days &^= set.in(m)
	}
	return days & m.all()
}

// open returns the days of a month whose runs are for an allowed date.
func (r *dayRule) open(m month) uint64 {
	switch r.shift {
	case -1:
		before := m.beside(-1)
		return (r.allowed(m) | r.allowed(before)>>before.length) << 1 & m.all()
	case 1:
		return (r.allowed(m) | r.allowed(m.beside(1))<<m.length) >> 1 & m.all()
	}
	return r.allowed(m)
}

// named returns the days of a month that d names, whether or not they are among the open ones.
func (r *dayRule) named(d *dates, m month, open uint64) (days uint64) {
	if d.step > 0 {
		from := max(m.first, d.first)
		for day := from + floorMod(d.first-from, d.step); day < m.first+int64(m.length); day += d.step {
			days |= 2 << (day - m.first)
		}
		return days
	}
	if d.hasMonth(m) {
		days = d.in(m, 0)
	}
	if !d.hasWorkingDays() {
		return days
	}
	working := r.working(d, m, open)
	if !d.either {
		working &= d.byWeekday(m)
	}
	return days | working
}

// due returns the days of a month on which d is due.
func (r *dayRule) due(d *dates, m month) uint64 {
	open := r.open(m)
	if open == 0 {
		return 0
	}
	named := r.named(d, m, open)
	due := named & open
	if r.move == 0 {
		return due
	}
	for closed := named &^ open; closed != 0; closed &= closed - 1 {
		if to, ok := towards(open, bits.TrailingZeros64(closed), r.move); ok {
			due |= 1 << to
		}
	}
	if edge, _ := towards(open, m.edge(r.move), r.move); !has(due, edge) { // only this day gets runs from other months
		if _, ok := r.source(d, m, edge, open); ok {
			due |= 1 << edge
		}
	}
	return due
}

// source returns the nearest day whose runs move to an open day of m, counted from 1970-01-01.
func (r *dayRule) source(d *dates, m month, date int, open uint64) (int64, bool) {
	to, back := m.first+int64(date)-1, -r.move
	for date += back; max(m.first-to, to-m.first-int64(m.length)) < maxMove; date = m.edge(back) {
		if found, ok := towards(open|r.named(d, m, open), date, back); ok {
			from := m.first + int64(found) - 1
			return from, !has(open, found) && max(from-to, to-from) <= maxMove
		}
		m = m.beside(back)
		open = r.open(m)
	}
	return 0, false
}

// search returns the first day on which d is due, going from day to end by a step of 1 or -1.
func (r *dayRule) search(d *dates, day, end int64, step int) (int64, bool) {
	m, date := monthOf(day)
	within := func(date int) bool { return (end-(m.first+int64(date)-1))*int64(step) >= 0 }
	for ; within(date); date = m.edge(step) {
		if date, ok := towards(r.due(d, m), date, step); ok {
			return m.first + int64(date) - 1, within(date)
		}
		m = m.beside(step)
	}
	return 0, false
}

// towards returns the first member of a set, going from n by a step of 1 or -1.
func towards(set uint64, n, step int) (int, bool) {
	if step > 0 {
		return lowest(set, n)
	}
	return highest(set, n)
}

// edge returns the day at which a walk by a step of 1 or -1 enters the month.
func (m month) edge(step int) int {
	if step > 0 {
		return 1
	}
	return m.length
}
