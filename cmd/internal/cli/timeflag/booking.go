package timeflag

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// pastTolerance is how far in the past --at may be without a warning. A user who types the current minute means now.
const pastTolerance = time.Minute

// BookingTime converts text, the value of `job run --at`, to a form that members accept. It gives a date to a time of
// day such as "tomorrow 08:00", and warns on stderr if the time has passed.
func BookingTime(times Reader, text string, now time.Time) (string, error) {
	text, err := times.Normalize("at", withDate(text, now, times.Zone))
	if err != nil {
		return "", err
	}
	var t api.Time
	if t.UnmarshalText([]byte(text)) != nil || t.IsZero() {
		// The text is empty, a duration such as 2h, or a mistake that the member will explain.
		return text, nil
	}
	at := t.Time
	if t.LacksOffset() {
		at = t.In(cmp.Or(times.Zone(), time.UTC))
	}
	if now.Sub(at) > pastTolerance {
		fmt.Fprintf(times.cmd.ErrOrStderr(), "warning: --at %s has passed, so a new booking is due now\n", printer.Time(at))
	}
	return text, nil
}

// withDate turns "today 08:00", "tomorrow 08:00" or "08:00" into a date and a time, in the zone that findZone returns.
// "08:00" alone means the next time that clocks show 08:00. The text is returned unchanged if it has another form, or
// if findZone returns nil.
func withDate(text string, now time.Time, findZone func() *time.Location) string {
	clock, isTomorrow := strings.CutPrefix(text, "tomorrow ")
	clock, isToday := strings.CutPrefix(clock, "today ")
	sinceMidnight, err := schedule.ParseTimeOfDay(clock)
	if err != nil || !timeOfDay.MatchString(clock) {
		return text
	}
	zone := findZone()
	if zone == nil {
		return text
	}
	_, offset := now.In(zone).Zone()
	wallNow := now.UTC().Add(time.Duration(offset) * time.Second)
	wall := wallNow.Truncate(24 * time.Hour).Add(sinceMidnight)
	if isTomorrow || (!isToday && wallNow.Sub(wall) > pastTolerance) {
		wall = wall.AddDate(0, 0, 1)
	}
	return wall.Format(time.DateTime)
}
