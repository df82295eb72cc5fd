package actors

import (
	"testing"
	"time"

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
				jobs = append(jobs, dueJob(uid+1, "@every 10s", env.wall))
			}
			env.give(DueRead{Ref: asked[ReadDue](t, env).Ref, Jobs: jobs})
			env.give(Proposed{Ref: fires(env)[0].Ref, Fate: FateApplied})
			waits = env.nextTimer().at - env.boot
			env.pass(step)
		}
		if waits != load.want {
			t.Errorf("at %d a second it waits %v, want %v", load.perSecond, waits, load.want)
		}
	}
}
