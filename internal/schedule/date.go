package schedule

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Date is a day without a zone. Dates are consecutive numbers from 1 for 0001-01-01, so d+1 is the
// day after d. 0 is no date.
type Date int32

// unixDate is 1970-01-01, from which schedules count their days.
const unixDate Date = 719_163

// NewDate returns the date of a day of a month.
func NewDate(year int, month time.Month, day int) Date {
	return unixDate + Date(dayNumber(year, int(month), day))
}

// DateOf returns the date that clocks in a zone show at t.
func DateOf(t time.Time, zone *time.Location) Date { return NewDate(t.In(zone).Date()) }

// ParseDate parses a date such as 2027-05-06, in the years 1970 to 2199. The error has code Invalid.
func ParseDate(text string) (Date, error) {
	t, err := time.Parse(time.DateOnly, text)
	if err != nil || t.Year() < firstYear || t.Year() > lastYear {
		return 0, check.Invalidf("%s: expected a date such as 2027-05-06, in the years %d to %d",
			check.Quote(text), firstYear, lastYear)
	}
	return NewDate(t.Date()), nil
}

// String is the inverse of ParseDate; it returns "" for no date.
func (d Date) String() string {
	if d == 0 {
		return ""
	}
	return d.midnight().Format(time.DateOnly)
}

// Civil is the inverse of NewDate.
func (d Date) Civil() (year int, month time.Month, day int) { return d.midnight().Date() }

// Weekday returns the day of the week.
func (d Date) Weekday() time.Weekday { return time.Weekday(d % 7) }

// Start returns the first instant of the date in a zone: midnight, or the end of the gap that skips it.
func (d Date) Start(zone *time.Location) time.Time {
	year, month, day := d.Civil()
	t := time.Date(year, month, day, 0, 0, 0, 0, zone)
	from, until := t.ZoneBounds()
	if DateOf(t, zone) < d {
		return until
	}
	_, offset := from.Add(-1).Zone()
	if !from.IsZero() && DateOf(from.Add(-1), zone) == d { // midnight came twice
		return d.midnight().Add(-time.Duration(offset) * time.Second).In(zone)
	}
	return t
}

func (d Date) midnight() time.Time { return time.Unix(d.day()*secondsPerDay, 0).UTC() }

// day counts from 1970-01-01.
func (d Date) day() int64 { return int64(d - unixDate) }

// ParseTimeOfDay parses 07:00 or 07:00:30 into what a clock shows beyond 00:00. The error has code Invalid.
func ParseTimeOfDay(text string) (time.Duration, error) {
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil && t.Nanosecond() == 0 {
			return time.Duration(timeOfDay(t.Clock())) * time.Second, nil
		}
	}
	return 0, check.Invalidf(`%s: expected a time of day from "00:00" to "23:59"`, check.Quote(text))
}

// ForDate says which date a run is for, seen from the day on which it is due.
type ForDate uint8

const (
	ForSame     ForDate = iota
	ForPrevious         // the day before
	ForNext             // the day after
)

// Shift returns what to add to the day of a run to get its date: 0, -1 or 1.
func (f ForDate) Shift() Date {
	switch f {
	case ForPrevious:
		return -1
	case ForNext:
		return 1
	}
	return 0
}
