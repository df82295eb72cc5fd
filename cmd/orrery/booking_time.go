//go:build !wasip1

package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// pastTolerance is how far back --at may be without a warning: the current minute means now.
const pastTolerance = time.Minute

// bookingTime returns the value of --at as members accept it, and warns if it has passed.
func bookingTime(times timeReader, text string, now time.Time) (string, error) {
	text, err := times.read("at", withDate(text, now, times.zone))
	if err != nil {
		return "", err
	}
	var t api.Time
	if t.UnmarshalText([]byte(text)) != nil || t.IsZero() { // a duration, or a mistake that the member explains
		return text, nil
	}
	at := t.Time
	if t.LacksOffset() {
		at = t.In(cmp.Or(times.zone(), time.UTC))
	}
	if now.Sub(at) > pastTolerance {
		fmt.Fprintf(times.cmd.ErrOrStderr(), "warning: --at %s has passed, so a new booking is due now\n", printer.Time(at))
	}
	return text, nil
}

// withDate gives a date to "today 08:00", "tomorrow 08:00" and "08:00", which is the next such time. Other texts stay
// as they are, and so do all if findZone returns nil.
func withDate(text string, now time.Time, findZone func() *time.Location) string {
	clock, isTomorrow := strings.CutPrefix(text, "tomorrow ")
	clock, isToday := strings.CutPrefix(clock, "today ")
	sinceMidnight, err := orrery.ParseTimeOfDay(clock)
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
