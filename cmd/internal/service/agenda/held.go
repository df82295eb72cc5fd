package agenda

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// maxAffected limits the jobs that a response lists as moved or held.
const maxAffected = 200

// Held counts what a pause has held so far, or will hold in its next window. Without a name it is the pause of the whole
// schedule. Unless missed is zero, it replaces that of the pause.
func (a *Agenda) Held(c *gateway.Client, name string, missed orrery.Missed) (*api.Held, error) {
	k, err := c.Catalog()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	p, w, holds := orrery.Pause{}, orrery.PauseWindow{}, k.SchedulePaused
	if stored := k.Pause(name); stored != nil {
		p = stored.Pause
		w, holds = stored.Window(now)
	} else if name != "" {
		return nil, orrery.Errorf(orrery.NotFound, "no pause %q", name)
	}
	if p.Missed = cmp.Or(missed, p.Missed); w.Contains(now) {
		w.Until = now
	}
	c.ReportIndex()
	var jobs []Job
	if holds {
		if jobs, err = a.Jobs(c, k); err != nil {
			return nil, err
		}
	}
	return HeldBy(c.Context(), jobs, p, w.From, w.Until), nil
}

// HeldBy counts the due times from from to end that a pause holds, as if it were the only one and ended then.
func HeldBy(ctx context.Context, jobs []Job, p orrery.Pause, from, end time.Time) *api.Held {
	type alike struct {
		schedule *orrery.Schedule
		policy   orrery.MisfirePolicy
		first    time.Time
	}
	window, _ := orrery.ParsePause(orrery.Pause{Name: p.Name, From: from, Until: end, Missed: p.Missed}, orrery.ClusterConfig{}) // it has no schedule
	all, known := &api.Held{Jobs: []api.HeldJob{}}, map[alike]api.HeldJob{}
	for _, j := range jobs {
		if j.head.IsZero() || !p.CoversJob(j.name, j.scope) || ctx.Err() != nil {
			continue
		}
		key := alike{j.schedule, j.policy, j.schedule.Next(slices.MaxFunc([]time.Time{from, j.head}, time.Time.Compare).Add(-1))}
		if key.first.IsZero() || !key.first.Before(end) {
			continue
		}
		h, ok := known[key]
		if !ok {
			run, skipped, lost := orrery.Pauses{window}.Owed(j.schedule, j.policy, key.first, end)
			h = api.HeldJob{
				Due: len(run) + skipped + lost, Runs: len(run), Lost: lost, First: key.first, Last: j.schedule.Prev(end.Add(-1)),
				Missed: cmp.Or(api.FromPause(p).Missed, j.policy.Policy.String()),
			}
			known[key] = h
		}
		h.Job = j.name
		all.Jobs, all.Due, all.Runs, all.Lost = append(all.Jobs, h), all.Due+h.Due, all.Runs+h.Runs, all.Lost+h.Lost
	}
	slices.SortStableFunc(all.Jobs, func(x, y api.HeldJob) int { return y.Lost - x.Lost })
	all.Jobs, all.AllJobs = all.Jobs[:min(len(all.Jobs), maxAffected)], len(all.Jobs)
	return all
}

// CoversAny reports whether a pause covers one of the jobs.
func CoversAny(p orrery.Pause, jobs []Job) bool {
	return slices.ContainsFunc(jobs, func(j Job) bool { return p.CoversJob(j.name, j.scope) })
}
