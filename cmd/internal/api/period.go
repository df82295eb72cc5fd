package api

import (
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// PeriodNames are the periods that [ParsePeriod] knows by name. A week begins on Monday.
var PeriodNames = []string{"today", "yesterday", "this-week", "last-week", "this-month", "last-month"}

// ParsePeriod returns the start of a period and of the next one, in the zone of now. text is one of [PeriodNames], a
// month such as 2027-03, or a date. The error is Invalid.
func ParsePeriod(text string, now time.Time) (from, to time.Time, err error) {
	first, next := datesOfPeriod(text, now)
	if first.Year() < 1970 || first.Year() > 2200 {
		return from, to, check.Invalidf("%.40q: expected %s, a month such as 2027-03, or a date such as 2027-03-01",
			text, strings.Join(PeriodNames, ", "))
	}
	return startOfDay(first, now.Location()), startOfDay(next, now.Location()), nil
}

// datesOfPeriod returns the first date of a period and of the next one, as midnights in UTC. first is zero if text
// names no period.
func datesOfPeriod(text string, now time.Time) (first, next time.Time) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	week := today.AddDate(0, 0, -(int(today.Weekday())+6)%7)
	month := today.AddDate(0, 0, 1-today.Day())
	switch strings.ReplaceAll(strings.ToLower(text), " ", "-") {
	case "today":
		return today, today.AddDate(0, 0, 1)
	case "yesterday":
		return today.AddDate(0, 0, -1), today
	case "this-week":
		return week, week.AddDate(0, 0, 7)
	case "last-week":
		return week.AddDate(0, 0, -7), week
	case "this-month":
		return month, month.AddDate(0, 1, 0)
	case "last-month":
		return month.AddDate(0, -1, 0), month
	}
	if named, err := time.Parse("2006-01", text); err == nil {
		return named, named.AddDate(0, 1, 0)
	}
	date, _ := time.Parse(time.DateOnly, text)
	return date, date.AddDate(0, 0, 1)
}

// startOfDay returns the first instant of a date, also where DST skips or repeats midnight.
func startOfDay(date time.Time, zone *time.Location) time.Time {
	if all := InstantsOf(date, zone); len(all) > 0 {
		return all[0]
	}
	_, transition := date.AddDate(0, 0, -1).In(zone).ZoneBounds()
	return transition
}

// InstantsOf returns when the clocks of a zone show what those of UTC show at wall, in order: never if DST skips that
// time, and twice if it repeats it.
func InstantsOf(wall time.Time, zone *time.Location) (all []time.Time) {
	// No zone has two transitions within two days.
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(near).In(zone).Zone()
		at := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		_, then := at.Zone()
		if then == offset && (len(all) == 0 || !all[0].Equal(at)) {
			all = append(all, at)
		}
	}
	return all
}

// LacksOffset reports whether the time was written without an offset, so that [Time.In] depends on the zone.
func (t Time) LacksOffset() bool { return t.Location() == unzoned }
