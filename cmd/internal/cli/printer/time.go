package printer

import (
	"regexp"
	"sync"
	"sync/atomic"
	"time"
)

// shownZone finds the zone of the process's terminal; nil: UTC. Like [time.Local], there is one for the whole process.
var shownZone atomic.Pointer[func() *time.Location]

// ShowTimesIn sets the zone of [Time] until reset is called. find is called at most once, when the first time is shown.
func ShowTimesIn(find func() *time.Location) (reset func()) {
	find = sync.OnceValue(find)
	shownZone.Store(&find)
	return func() { shownZone.Store(nil) }
}

// Zone returns the zone in which times are shown: UTC, unless [ShowTimesIn] has set another.
func Zone() *time.Location {
	if find := shownZone.Load(); find != nil {
		return (*find)()
	}
	return time.UTC
}

// Time is [TimeIn] for [Zone]. The zero time is "-".
func Time(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return TimeIn(t, Zone())
}

// TimeIn formats a time with its zone: 2027-03-01 08:00:00 CET, or 2027-03-01 07:00:00Z in UTC.
func TimeIn(t time.Time, zone *time.Location) string {
	t = t.In(zone)
	name, _ := t.Zone()
	if name == "UTC" {
		return t.Format(time.DateTime) + "Z"
	}
	return t.Format(time.DateTime) + " " + name
}

// timeCell matches the results of [TimeIn].
var timeCell = regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(Z| \S{3,6})$`)
