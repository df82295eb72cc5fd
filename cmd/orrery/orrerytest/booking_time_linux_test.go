package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestBookingsTakeTheTimesThatPeopleType(t *testing.T) {
	s := newMemorySession(t)
	s.do("setting set timezone Europe/Berlin")
	s.apply(`{name: a, schedule: "@manually", command: "true"}`)
	s.do("job run a --at 'tomorrow 08:00'", `is due at \S+ 0[67]:00:00Z`)
	s.do("job run a --at '2020-01-01 08:00'", "2020-01-01 07:00:00Z has passed")
	s.pipe("", "job run a --at '2027-07-01 08:00 CET'", exit.Usage, "at that time, the abbreviation for Europe/Berlin is CEST")
}
