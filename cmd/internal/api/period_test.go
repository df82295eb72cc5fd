package api_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestPeriodsFollowTheCalendarOfTheirZone(t *testing.T) {
	now := time.Date(2024, 3, 31, 22, 30, 0, 0, time.UTC) // a Sunday, but Monday, 1 April in Berlin
	for _, c := range []struct{ zone, text, from, to string }{
		{"UTC", "last-month", "2024-02-01T00:00:00Z", "2024-03-01T00:00:00Z"},
		{"UTC", "this-month", "2024-03-01T00:00:00Z", "2024-04-01T00:00:00Z"},
		{"UTC", "this-week", "2024-03-25T00:00:00Z", "2024-04-01T00:00:00Z"},
		{"UTC", "2023-12", "2023-12-01T00:00:00Z", "2024-01-01T00:00:00Z"},
		{"Europe/Berlin", "Last month", "2024-03-01T00:00:00+01:00", "2024-04-01T00:00:00+02:00"},
		{"Europe/Berlin", "last-week", "2024-03-25T00:00:00+01:00", "2024-04-01T00:00:00+02:00"},
		{"Europe/Berlin", "yesterday", "2024-03-31T00:00:00+01:00", "2024-04-01T00:00:00+02:00"},
		{"Europe/Berlin", "today", "2024-04-01T00:00:00+02:00", "2024-04-02T00:00:00+02:00"},
		{"America/Havana", "2024-03-10", "2024-03-10T01:00:00-04:00", "2024-03-11T00:00:00-04:00"}, // no midnight
		{"America/Havana", "2024-11-03", "2024-11-03T00:00:00-04:00", "2024-11-04T00:00:00-05:00"}, // two
	} {
		zone, err := schedule.LoadZone(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		from, to, err := api.ParsePeriod(c.text, now.In(zone))
		if err != nil || from.Format(time.RFC3339) != c.from || to.Format(time.RFC3339) != c.to {
			t.Errorf("%+v: got %s to %s, %v", c, from, to, err)
		}
	}
	for _, text := range []string{"", "March", "2024-13", "2024-02-30", "9999-01", "7d"} {
		if _, _, err := api.ParsePeriod(text, now); check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v", text, err)
		}
	}
}
