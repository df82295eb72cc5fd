package timeflag

import (
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Duration is the value of a duration flag that also accepts days, as in 7d.
type Duration time.Duration

// String formats the duration in a form that Set accepts.
func (d *Duration) String() string { return api.FormatDays(time.Duration(*d)) }

// Type returns the placeholder that the help shows after the flag.
func (d *Duration) Type() string { return "duration" }

// Set parses a duration such as 90m, 8h or 7d.
func (d *Duration) Set(text string) error {
	length, err := schedule.ParseDuration(text)
	*d = Duration(length)
	if err != nil {
		return errors.New("expected a duration such as 90m, 8h or 7d")
	}
	return nil
}
