package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ParseWhen parses a time, which is in zone unless it has an offset, or a duration from now. It returns the zero time
// for anything else.
func ParseWhen(text string, now time.Time, zone *time.Location) time.Time {
	if d, err := schedule.ParseDuration(text); err == nil && text != "" {
		return now.Add(d)
	}
	var at Time
	_ = at.UnmarshalText([]byte(text))
	return at.In(zone)
}
