package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/store"
)

func TestEntriesAreFurtherApartWhileMuchIsDue(t *testing.T) {
	const step = 100 * time.Millisecond
	env := newTestScheduler()
	for _, load := range []struct {
		perSecond uint64
		want      time.Duration
	}{{1000, fireEvery}, {2000, 2 * fireEvery}, {5000, maxFireEvery}, {10, fireEvery}} {
		var waits time.Duration
		for range 2 * time.Second / step {
			var jobs []store.DueJob
			for uid := range load.perSecond / uint64(time.Second/step) {
				jobs = append(jobs, dueJob(uid+1, "@every 10s", env.Wall))
			}
			env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: jobs})
			env.Give(Proposed{Ref: fires(env)[0].Ref, Fate: FateApplied})
			waits = env.NextTimer().At - env.Uptime
			env.Pass(step)
		}
		if waits != load.want {
			t.Errorf("at %d a second it waits %v, want %v", load.perSecond, waits, load.want)
		}
	}
}

func TestABusySchedulerFiresLateCallsInTurn(t *testing.T) {
	const late = 2 * time.Second
	for name, c := range map[string]struct {
		perSecond uint64
		late      time.Duration
		change    func(*job.Job)
		fires     int
	}{
		"a call":          {2000, late, func(*job.Job) {}, 1},
		"not busy":        {500, late, func(*job.Job) {}, 3},
		"a command":       {2000, late, func(j *job.Job) { j.Executor = option.ExecutorShell }, 3},
		"an urgent call":  {2000, late, func(j *job.Job) { j.Priority = 1 }, 3},
		"without overlap": {2000, late, func(j *job.Job) { j.Overlap = job.OverlapSkip }, 3},
		"after a misfire": {2000, time.Minute, func(j *job.Job) { j.Misfire = schedule.MisfireSkip }, 10},
	} {
		env := newTestScheduler()
		for range 20 {
			var jobs []store.DueJob
			for uid := range c.perSecond / 10 {
				jobs = append(jobs, dueJob(uid+2, "@every 10s", env.Wall))
			}
			env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: jobs})
			env.Give(Proposed{Ref: fires(env)[0].Ref, Fate: FateApplied})
			env.Pass(time.Second / 10)
		}
		job := dueJob(1, "@every 1s", env.Wall.Add(-c.late))
		job.Job.Executor = option.ExecutorHTTP
		c.change(&job.Job)
		env.Give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: []store.DueJob{job}})
		d := fires(env)[0].Items[0].Item.Decision
		if len(d.Fires) != c.fires || d.NextNs != d.Fires[c.fires-1].DueNs+int64(time.Second) {
			t.Errorf("%s: want %d fires, and then the next second: %v", name, c.fires, d)
		}
	}
}
