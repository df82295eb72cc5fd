package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func podJob(name string) orrery.Job {
	return orrery.Job{
		Name: name, Rules: schedule.CurrentRules, Executor: orrery.ExecutorKubernetes, ExecutorConfig: map[string]string{"image": "a"},
	}
}

func harnessForPods(t *testing.T, job orrery.Job) *harness {
	k := harnessWithSessions(t, orrery.Job{}, "m1", "m2")
	k.raiseToLatest()
	k.put(job)
	return k
}

func TestAMemberWithoutAccessGetsPodsOnlyAsTheLastChoice(t *testing.T) {
	k := harnessForPods(t, podJob("pod"))
	k.noPods = []string{"m1"}
	k.beat("m1")
	for range 6 {
		k.wantSlot(k.triggerJob("pod"), 0, orrery.StateRunning, 1, "m2")
	}
	k.wantSlot(k.trigger(), 0, orrery.StateRunning, 1, "m1") // it is no pod

	k.noPods = []string{"m1", "m2"}
	k.beat("m2")
	k.wantSlot(k.triggerJob("pod"), 0, orrery.StateRunning, 1, "m2")
}

func TestAnOrderNamesTheLostPodWhoseTurnItTakes(t *testing.T) {
	job := podJob("pod")
	job.Overlap = orrery.OverlapSkip
	job.OnLost = orrery.OnLostFail
	job.Delivery = orrery.DeliveryExclusive
	k := harnessForPods(t, job)
	k.put(podJob("other"))
	k.noPods = []string{"m2"}
	k.beat("m2")
	first := k.triggerJob("pod")
	lost := k.theRun("m1")
	k.starts("m1", lost)
	k.passing(2*time.Minute, "m2")
	k.wantLost(first, orrery.ReasonSilent)

	for _, c := range []struct {
		job  string
		want bool
	}{{"other", false}, {"pod", true}} {
		k.forget()
		k.triggerJob(c.job)
		run := k.theRun("m2")
		named := run.GetLostBefore()
		if (len(named) == 1 && named[0].GetFence() == lost.GetAttempt().GetFence()) != c.want {
			t.Errorf("%s: it names %v", c.job, named)
		}
		k.finishes("m2", run, orrery.Result{Succeeded: true})
	}
}
