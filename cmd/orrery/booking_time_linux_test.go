package main

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestTheTimeOfABooking(t *testing.T) {
	now := time.Date(2027, 1, 1, 23, 30, 20, 0, time.UTC) // the next day in Berlin
	for _, test := range []struct {
		text, want string
		passed     bool
	}{
		{"", "", false},
		{"2h", "2h", false},
		{"8:00", "2027-01-02 08:00:00", false},
		{"00:30", "2027-01-02 00:30:00", false},
		{"00:10", "2027-01-03 00:10:00", false},
		{"today 00:10", "2027-01-02 00:10:00", true},
		{"tomorrow 08:00", "2027-01-03 08:00:00", false},
		{"2026-01-01 08:00", "2026-01-01 08:00", true},
		{"2026-01-01 08:00 UTC", "2026-01-01T08:00:00Z", true},
	} {
		var stderr strings.Builder
		cmd := &cobra.Command{}
		cmd.SetErr(&stderr)
		got, err := bookingTime(timesOfSchedule(cmd, nil, "", "Europe/Berlin"), test.text, now)
		if err != nil || got != test.want || strings.Contains(stderr.String(), "has passed") != test.passed {
			t.Errorf("%+v: got %q, %v, %q", test, got, err, &stderr)
		}
	}
}

func TestBookingsTakeTheTimesThatPeopleType(t *testing.T) {
	s := newMemorySession(t)
	s.do("setting set timezone Europe/Berlin")
	s.apply(`{name: a, schedule: "@manually", command: "true"}`)
	s.do("job run a --at 'tomorrow 08:00'", `is due at \S+ 0[67]:00:00Z`)
	s.do("job run a --at '2020-01-01 08:00'", "2020-01-01 07:00:00Z has passed")
	s.pipe("", "job run a --at '2027-07-01 08:00 CET'", exitUsage, "at that time Europe/Berlin has CEST")
}
