package search

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// zones have offsets of half and quarter hours, DST in both hemispheres, by half an hour and at midnight, and both
// sides of the date line.
var zones = []string{
	"UTC", "Europe/Berlin", "America/New_York", "America/St_Johns",
	"America/Santiago", "America/Havana", "Africa/Cairo",
	"Asia/Kolkata", "Asia/Kathmandu", "Australia/Lord_Howe",
	"Pacific/Chatham", "Pacific/Kiritimati", "Pacific/Pago_Pago",
}

// occasion is the instant around which a scenario is built, such as a midnight or a DST change.
type occasion struct {
	at    time.Time     // a whole minute, in the zone of the cluster
	after time.Duration // since the start of the run
}

func (m *mutator) drawOccasion() occasion {
	zone, err := schedule.LoadZone(one(m, zones))
	if err != nil {
		panic("search: " + err.Error())
	}
	year := 2024 + m.below(17)
	month := time.Month(1 + m.below(12))
	day := 1 + m.below(31)
	kind := m.below(12)
	switch kind {
	case 0, 1:
		day = 1
	case 2:
		month, day = time.January, 1
	case 3:
		year = year - year%4
		month = time.February
		day = 29 + m.below(2)
	}
	at := startOfDay(year, month, day, zone)
	switch kind {
	case 4, 5, 6, 7:
		at = nextChange(at)
	case 8:
		at = at.Add(time.Duration(m.below(24*60)) * time.Minute)
	}
	return occasion{at: at, after: time.Duration(60+m.below(41)) * time.Second}
}

// startOfDay returns the first instant of a date, which is not 00:00 where DST skips that.
func startOfDay(year int, month time.Month, day int, zone *time.Location) time.Time {
	at := time.Date(year, month, day, 12, 0, 0, 0, zone)
	for at.Add(-15*time.Minute).Day() == at.Day() {
		at = at.Add(-15 * time.Minute)
	}
	return at
}

// nextChange returns the first change of the zone's offset in the year after t, or t if there is none.
func nextChange(t time.Time) time.Time {
	_, offset := t.Zone()
	at := t
	for _, step := range []time.Duration{24 * time.Hour, 15 * time.Minute} {
		for _, next := at.Add(step).Zone(); next == offset; _, next = at.Add(step).Zone() {
			if at = at.Add(step); at.Sub(t) > 366*24*time.Hour {
				return t
			}
		}
	}
	return at.Add(15 * time.Minute)
}

// starts returns the wall clock at the start of the run.
func (o occasion) starts() time.Time { return o.at.Add(-o.after).UTC() }

// write describes the instant that is offset after the occasion, in the given form. An offset is a duration, or whole
// days such as -2d.
func (o occasion) write(form, offset string) string {
	t := o.at
	if days, err := strconv.Atoi(strings.TrimSuffix(offset, "d")); err == nil {
		t = time.Date(t.Year(), t.Month(), t.Day()+days, 12, 0, 0, 0, t.Location())
	} else if d, err := time.ParseDuration(offset); err == nil {
		t = t.Add(d)
	}
	last := time.Date(t.Year(), t.Month()+1, 0, 12, 0, 0, 0, time.UTC).Day()
	switch form {
	case "time": // as steps count it
		return t.Sub(o.starts()).String()
	case "old-minute": // as if the clock had not been changed; where DST begins, this time does not exist
		return t.In(time.FixedZone(o.at.Add(-time.Second).Zone())).Format("4 15")
	case "nth-weekday":
		return fmt.Sprintf("%s#%d", strings.ToUpper(t.Format("Mon")), (t.Day()+6)/7)
	case "last-weekday":
		return fmt.Sprintf("%dL", t.Weekday())
	case "from-last":
		return strings.TrimSuffix(fmt.Sprintf("L-%d", last-t.Day()), "-0")
	case "nth-workday":
		return fmt.Sprintf("W#%d", max(workdays(t, 1, t.Day()), 1))
	case "from-last-workday":
		return strings.TrimSuffix(fmt.Sprintf("LW-%d", workdays(t, t.Day()+1, last)), "-0")
	}
	layout, ok := layouts[form]
	if !ok {
		panic("search: no such form of a time: " + form)
	}
	return strings.ToUpper(t.Format(layout))
}

// layouts are the forms that package time can write. minute is two fields of a cron expression.
var layouts = map[string]string{
	"date":    time.DateOnly,
	"yearly":  "01-02",
	"year":    "2006",
	"month":   "Jan",
	"day":     "2",
	"weekday": "Mon",
	"clock":   time.TimeOnly,
	"minute":  "4 15",
}

// workdays counts the days from Monday to Friday between two days of the month of t, both included.
func workdays(t time.Time, from, to int) (n int) {
	for day := from; day <= to; day++ {
		weekday := time.Date(t.Year(), t.Month(), day, 12, 0, 0, 0, time.UTC).Weekday()
		if weekday != time.Saturday && weekday != time.Sunday {
			n++
		}
	}
	return n
}
