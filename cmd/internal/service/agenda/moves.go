package agenda

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// maxCompared is the number of different schedules that are compared over a whole year, which takes about a second.
// The others are compared over a week.
const maxCompared = 2000

// Moves returns the first due time of each job that differs with other calendars, earliest first, and the number of
// such jobs. Only the users of one calendar count.
func Moves(
	ctx context.Context, jobs []Job, calendar string, calendars *schedule.Calendars,
) (all []api.DueMove, total int) {
	now, known := time.Now(), map[*schedule.Schedule]api.DueMove{}
	for _, j := range jobs {
		if !slices.Contains(j.calendars, calendar) || ctx.Err() != nil {
			continue
		}
		move, ok := known[j.schedule]
		if !ok {
			spec, end := j.spec, now.AddDate(1, 0, 0)
			spec.Calendars = calendars
			if len(known) >= maxCompared {
				end = now.AddDate(0, 0, 7)
			}
			if after, err := schedule.Parse(spec); err == nil {
				move = firstMove(j.schedule, after, now, end)
			}
			known[j.schedule] = move
		}
		if move != (api.DueMove{}) {
			move.Job = j.name
			all = append(all, move)
		}
	}
	slices.SortStableFunc(all, func(x, y api.DueMove) int { return x.Before.Compare(y.Before) })
	return all[:min(len(all), maxAffected)], len(all)
}

// firstMove returns the first difference between two schedules from now to end, or the zero value. They differ only in
// their days, so it compares one due time a day.
func firstMove(before, after *schedule.Schedule, now, end time.Time) (move api.DueMove) {
	if last := after.Prev(now); last.After(before.Prev(now)) {
		move.Past = last
		move.Before = before.Next(now)
		move.After = after.Next(now)
		return move
	}
	for at := now; at.Before(end); {
		was, will := before.Next(at), after.Next(at)
		if !was.Equal(will) || was.IsZero() {
			move = api.DueMove{Before: was, After: will}
			ran := before.Prev(now)
			if !will.IsZero() && will.Before(was) && before.Moved(ran) != "" && !after.Prev(now).Equal(ran) {
				move.Ran = ran
			}
			return move
		}
		at = (schedule.DateOf(was, before.Zone()) + 1).Start(before.Zone()).Add(-1)
	}
	return move
}
