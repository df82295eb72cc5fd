package agenda

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// maxAffected limits the jobs that a response lists as moved or held.
const maxAffected = 200

// Held counts what a pause has held so far, or will hold in its next window. Without a name it is the pause of the
// whole schedule. Unless missed is zero, it replaces that of the pause.
func (a *Agenda) Held(c *gateway.Client, name string, missed pause.Missed) (*api.Held, error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	p := pause.Pause{}
	w := pause.Window{}
	holds := k.SchedulePaused
	if stored := k.Pause(name); stored != nil {
		p = stored.Pause
		w, holds = stored.Window(now)
	} else if name != "" {
		return nil, check.Errorf(check.NotFound, "no pause %q", name)
	}
	p.Missed = cmp.Or(missed, p.Missed)
	if w.Contains(now) {
		w.Until = now
	}
	c.ReportIndex()
	var jobs []Job
	if holds {
		if jobs, err = a.Jobs(c, k); err != nil {
			return nil, err
		}
	}
	for i, j := range jobs {
		isOverdue := !j.head.IsZero() && j.head.Before(now)
		if j.hasOpen && isOverdue && p.CoversJob(j.name, j.scope) {
			open, err := j.openByHand(c)
			if err != nil {
				return nil, err
			}
			jobs[i].byHand = slices.Concat(j.byHand, open)
		}
	}
	return HeldBy(c.Context(), k, jobs, p, w.From, w.Until), nil
}

// HeldBy counts the due times from from to end that a pause holds, and those that run if it ends then. The other pauses
// of the catalog have their say: their missed applies where they overlap, and a job that one still holds runs nothing.
// A pause without a name is that of the whole schedule.
func HeldBy(ctx context.Context, k gateway.Catalog, jobs []Job, p pause.Pause, from, end time.Time) *api.Held {
	type alike struct {
		schedule *schedule.Schedule
		policy   schedule.MisfirePolicy
		first    time.Time
		pauses   string
	}
	others := slices.DeleteFunc(slices.Clone(k.Pauses), func(other *pause.Plan) bool {
		w, left := other.Window(from)
		return other.Name == p.Name || !left || w.From.After(end)
	})
	ending := endingAt(p, from, end)
	all := &api.Held{Jobs: []api.HeldJob{}, SchedulePaused: k.SchedulePaused && p.Name != ""}
	known, catchUps := map[alike]api.HeldJob{}, map[alike][]time.Time{}
	for _, j := range jobs {
		if j.head.IsZero() || !p.CoversJob(j.name, j.scope) || ctx.Err() != nil {
			continue
		}
		own := others.OfJob(j.name, j.scope)
		first := j.firstHeld(own, from, end)
		if first.IsZero() || !first.Before(end) {
			continue
		}
		pauses := slices.Concat(ending, own)
		key := alike{j.schedule, j.policy, first, namesOf(pauses)}
		h, ok := known[key]
		if !ok {
			run, skipped, lost := pauses.Owed(j.schedule, j.policy, first, end)
			still, _ := pauses.At(end)
			h = api.HeldJob{
				Due:      len(run) + skipped + lost,
				Runs:     len(run),
				Lost:     lost,
				First:    first,
				Last:     j.schedule.Prev(end.Add(-1)),
				Missed:   cmp.Or(api.FromPause(p).Missed, j.policy.Policy.String()),
				PausedBy: still.Pause,
			}
			if all.SchedulePaused {
				h.Runs = 0
				h.Lost = 0
			}
			known[key] = h
			catchUps[key] = run[:h.Runs]
		}
		h.Job = j.name
		h.Runs -= j.countMadeUp(catchUps[key])
		all.Jobs = append(all.Jobs, h)
		all.Due = all.Due + h.Due
		all.Runs = all.Runs + h.Runs
		all.Lost = all.Lost + h.Lost
		if all.SchedulePaused || h.PausedBy != "" {
			all.StillHeld += h.Due - h.Runs
		}
	}
	slices.SortStableFunc(all.Jobs, func(x, y api.HeldJob) int { return y.Lost - x.Lost })
	all.Jobs, all.AllJobs = all.Jobs[:min(len(all.Jobs), maxAffected)], len(all.Jobs)
	return all
}

// firstHeld returns the first due time that a window may hold. It takes over those of another pause that ends in it.
func (j Job) firstHeld(others pause.Pauses, from, end time.Time) time.Time {
	before, paused := others.At(j.head)
	takesOver := paused && before.Contains(from) && !before.Contains(end)
	if takesOver || j.head.After(from) {
		from = j.head
	}
	return j.schedule.Next(from.Add(-1))
}

// endingAt returns one window of a pause, as the scheduler will see it once it has ended. The pause of the schedule
// leaves one only if it is resumed with a choice of what to run.
func endingAt(p pause.Pause, from, end time.Time) pause.Pauses {
	if p.Name == "" && p.Missed == 0 {
		return nil
	}
	// It has no schedule.
	window, _ := pause.Parse(pause.Pause{
		Name:   cmp.Or(p.Name, "schedule"),
		From:   from,
		Until:  end,
		Missed: p.Missed,
	}, job.ClusterConfig{})
	return pause.Pauses{window}
}

func namesOf(pauses pause.Pauses) (names string) {
	for _, p := range pauses {
		names += p.Name + " "
	}
	return names
}

// CoversAny reports whether a pause covers one of the jobs.
func CoversAny(p pause.Pause, jobs []Job) bool {
	return slices.ContainsFunc(jobs, func(j Job) bool { return p.CoversJob(j.name, j.scope) })
}
