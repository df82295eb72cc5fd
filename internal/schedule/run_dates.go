package schedule

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// parts returns the schedules of a list, or the only one.
func (s *Schedule) parts() scheduleList {
	times := s.times
	for e, ok := times.(edited); ok; e, ok = times.(edited) {
		times = e.timetable
	}
	if all, ok := times.(scheduleList); ok || times == nil {
		return all
	}
	return scheduleList{times}
}

// Then returns a schedule with the due times of s up to and including at, and those of next after it. The
// two may differ only in their calendars. Descriptions and explanations are those of next.
func (s *Schedule) Then(at time.Time, next *Schedule) *Schedule {
	both := *next
	if s.times != nil {
		both.times = edited{next.times, s.times, horizonNanos(at)}
	}
	return &both
}

// edited is a timetable that replaced another after an instant.
type edited struct {
	timetable
	former timetable
	at     int64
}

func (e edited) next(after int64) (moment, bool) {
	if after < e.at {
		if due, ok := e.former.next(after); ok && due.unix <= e.at {
			return due, true
		}
	}
	return e.timetable.next(max(after, e.at))
}

func (e edited) prev(at int64) (moment, bool) {
	if due, ok := e.timetable.prev(at); ok && due.unix > e.at {
		return due, true
	}
	return e.former.prev(min(at, e.at))
}

func (e edited) minutes(first, end int64, to *minutes) { to.addEach(e, first, end) }

// byDays reports whether Days can apply: every due time is a time of day on a date.
func (s *Schedule) byDays() bool {
	return !s.onBoot && !slices.ContainsFunc(s.parts(), func(t timetable) bool { _, ok := t.(*cron); return !ok })
}

// DateOf returns the date that the run of a due time is for: its local day, moved by ForDate.
func (s *Schedule) DateOf(due time.Time) Date { return s.dayOf(due) + s.spec.ForDate.Shift() }

// dayOf returns the local day of a due time. One that a gap moved past midnight keeps its day.
func (s *Schedule) dayOf(due time.Time) Date {
	i := s.zone.spanAt(due.Unix())
	local := due.Unix() + s.zone.spans[i].offset
	if due.Unix() == s.zone.spans[i].from {
		var written []int64
		for _, part := range s.parts() {
			if e, ok := part.(everyDays); ok {
				part = &e.rest
			}
			if c, ok := part.(*cron); ok {
				if at, ok := c.last(c.window(i).start, local+1); ok {
					written = append(written, at)
				}
			}
		}
		if written != nil {
			local = slices.Max(written)
		}
	}
	return unixDate + Date(floorDiv(local, secondsPerDay))
}

// SharesShiftedDate reports whether a schedule has a ForDate that moves its dates, and another due time is for the same
// date as due.
func SharesShiftedDate(s *Schedule, due time.Time) bool {
	if s.spec.ForDate.Shift() == 0 {
		return false
	}
	isForSameDate := func(other time.Time) bool { return !other.IsZero() && s.DateOf(other) == s.DateOf(due) }
	return isForSameDate(s.Next(due)) || isForSameDate(s.Prev(due.Add(-1)))
}

// FirstFor returns the first due time whose run is for a date or a later one, or the zero time.
func FirstFor(s *Schedule, date Date) time.Time {
	due := s.Next((date - s.spec.ForDate.Shift()).Start(s.Zone()).Add(-1))
	if !due.IsZero() && s.DateOf(due) < date {
		return s.Next(due)
	}
	return due
}

// maxSpanDates bounds [DatesOf]: a longer gap is a wrong clock, or a cluster that was out of use.
const maxSpanDates = 62

// DatesOf returns the dates that the due times of a span are for, in order, within 62 days up to the last.
func DatesOf(s *Schedule, span Span) (dates []Date) {
	first, last := s.DateOf(span.From), s.DateOf(span.To)
	for date := max(first, last-maxSpanDates+1); date < last; date++ {
		if due := FirstFor(s, date); !due.IsZero() && s.DateOf(due) == date {
			dates = append(dates, date)
		}
	}
	return append(dates, last)
}

// Backfill returns the due times up to now whose runs are for the dates from and to and those between, in
// order. If there are none, or more than MaxFires, the error has code Invalid and names a range that fits.
func (s *Schedule) Backfill(from, to Date, now time.Time) (all []time.Time, err error) {
	if to < from {
		return nil, check.Invalidf("from %s to %s: the range is reversed", from, to)
	}
	for due := FirstFor(s, from); !due.IsZero() && !due.After(now) && s.DateOf(due) <= to; due = s.Next(due) {
		if len(all) < MaxFires {
			all = append(all, due)
		} else if date := s.DateOf(due); date > s.DateOf(all[0]) {
			return nil, check.Invalidf("from %s to %s: more than %d due times; from %s to %s fits",
				from, to, MaxFires, from, date-1)
		} else {
			return nil, check.Invalidf("from %s to %s: %s alone has more than %d due times, the most for one backfill",
				from, to, date, MaxFires)
		}
	}
	if all == nil {
		return nil, check.Invalidf("from %s to %s: no past due time; the job is due %s", from, to, s.Describe())
	}
	return all, nil
}

// Exclusion says why a day that a schedule names has none of its due times.
type Exclusion struct {
	Date     Date   // that is not allowed: the day, moved by ForDate
	Calendar string // the entry of Days.Except that has the date; with Only, all entries of Days.Only
	Only     bool   // the date is in none of Days.Only
	Label    string // of the date in Calendar, if any
	MovedTo  Date   // the day that has the due times instead; 0: none
}

// String returns a sentence such as "2027-05-06 (Ascension) is excluded by de-holidays; moved to 2027-05-07".
func (e Exclusion) String() string {
	text := e.Date.String() + parenthesized(e.Label)
	if e.Only {
		text += " is not in " + e.Calendar
	} else {
		text += " is excluded by " + e.Calendar
	}
	if e.MovedTo != 0 {
		text += "; moved to " + e.MovedTo.String()
	}
	return text
}

func parenthesized(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// Excluded reports whether the schedule names a local day that Days does not allow, and why.
func (s *Schedule) Excluded(day Date) (e Exclusion, excluded bool) {
	m, date := monthOf(day.day())
	for _, part := range s.parts() {
		c, ok := part.(*cron)
		if !ok || c.dates.days == nil || has(c.dates.days.open(m), date) {
			break
		}
		r := c.dates.days
		if has(r.named(&c.dates, m, r.open(m)), date) {
			e = r.exclusion(day)
			if r.move == 0 {
				return e, true
			}
			if to, ok := r.search(&c.dates, day.day(), day.day()+int64(r.move)*maxMove, r.move); ok {
				e.MovedTo = unixDate + Date(to)
			}
			return e, true
		}
		anyDate := dayRule{shift: r.shift, counts: r.counts}
		if has(anyDate.named(&c.dates, m, m.all()), date) { // W would have chosen it
			e, excluded = r.exclusion(day), true
		}
	}
	return e, excluded
}

// exclusion explains a day that is not open. It prefers an entry that has a label for it.
func (r *dayRule) exclusion(day Date) Exclusion {
	e := Exclusion{Date: day + Date(r.shift)}
	for _, set := range r.except {
		if label, found := set.on(e.Date); found && (e.Calendar == "" || (e.Label == "" && label != "")) {
			e.Calendar = set.Name
			e.Label = label
		}
	}
	e.Only = e.Calendar == ""
	if e.Only {
		var names []string
		for _, set := range r.only {
			names = append(names, set.Name)
		}
		e.Calendar = strings.Join(names, " or ")
	}
	return e
}

// Moved explains a due time that only exists because of Days.Instead: "instead of Thu (Ascension)". It
// returns "" for any other.
func (s *Schedule) Moved(due time.Time) (text string) {
	day := s.dayOf(due)
	m, date := monthOf(day.day())
	for _, part := range s.parts() {
		c, ok := part.(*cron)
		if !ok || c.dates.days == nil || c.dates.days.move == 0 {
			break
		}
		if at, ok := c.prev(due.UnixNano()); !ok || at.unix != due.UnixNano() {
			continue
		}
		r := c.dates.days
		source, moved := r.source(&c.dates, m, date, r.open(m))
		if !moved || has(r.named(&c.dates, m, r.open(m)), date) {
			return ""
		}
		from := unixDate + Date(source)
		e, name := r.exclusion(from), from.Weekday().String()[:3]
		if max(from-day, day-from) >= 7 {
			name = from.String()
		}
		if e.Only || !namesCalendar(e.Calendar) {
			e.Calendar = ""
		}
		text = "instead of " + name + parenthesized(cmp.Or(e.Label, e.Calendar))
	}
	return text
}

// CountsFromCreation reports whether the dates of s depend on when its job will be created.
func CountsFromCreation(s *Schedule) bool { return s.spec.lacksAnchor() }

// lacksAnchor reports whether the spec has an @every of more than a day, but no anchor.
func (s Spec) lacksAnchor() bool {
	_, period, _ := strings.Cut(s.Text, "@every")
	l, _ := readLength(strings.TrimSpace(period)) // fails for a text with "from"
	return s.Anchor == 0 && l.elapsed > 24*time.Hour
}
