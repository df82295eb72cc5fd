package agenda

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// MayRepeat returns the names of the users of a calendar that have a [schedule.Repeat] with the given calendars, assuming that
// they have run at their latest due time.
func MayRepeat(ctx context.Context, jobs []Job, calendar string, calendars *schedule.Calendars) (names []string) {
	now, known := time.Now(), map[*schedule.Schedule]bool{}
	for _, j := range jobs {
		if !slices.Contains(j.calendars, calendar) || ctx.Err() != nil {
			continue
		}
		if _, ok := known[j.schedule]; !ok {
			edited, last := j.spec, j.schedule.Prev(now)
			edited.Calendars = calendars
			known[j.schedule] = !last.IsZero() && !schedule.Repeat(j.spec, edited, last, now).IsZero()
		}
		if known[j.schedule] {
			names = append(names, j.name)
		}
	}
	return names
}
