package timeflag

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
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
		got, err := BookingTime(InScheduleZone(cmd, nil, "", "Europe/Berlin"), test.text, now)
		if err != nil || got != test.want || strings.Contains(stderr.String(), "has passed") != test.passed {
			t.Errorf("%+v: got %q, %v, %q", test, got, err, &stderr)
		}
	}
}
