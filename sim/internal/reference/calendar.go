package reference

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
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

// daysOf returns the key days of a job or pause, by today's calendars.
func (s *Scheduler) daysOf(d scenario.Days) oracle.Days {
	return oracle.Days{
		Only:    oracle.Entries(d.Only, s.calendars),
		Except:  oracle.Entries(d.Except, s.calendars),
		Instead: int64(daysOf(d.Instead)),
	}
}

// calendarEdit is a write of a calendar.
type calendarEdit struct {
	name   string
	at     time.Duration
	before []string // nil: the write has created the calendar
}

// undoEdits returns the calendars as some days saw them before a row of edits. A calendar that did not exist has closed
// no day, and opens those of its first version.
func undoEdits(calendars map[string][]string, edits []calendarEdit, d scenario.Days) map[string][]string {
	calendars = maps.Clone(calendars)
	for _, edit := range slices.Backward(edits) {
		if edit.before != nil || !slices.Contains(d.Only, edit.name) {
			calendars[edit.name] = append([]string{}, edit.before...)
		}
	}
	return calendars
}

func hasCalendar(d scenario.Days, name string) bool {
	return slices.Contains(d.Only, name) || slices.Contains(d.Except, name)
}

// writesDates matches the entries of days that are not the name of a calendar.
var writesDates = regexp.MustCompile(`(?i)^(\d|(SUN|MON|TUE|WED|THU|FRI|SAT)L?\b)`)

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}
