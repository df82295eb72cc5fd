package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func podJob(name string) job.Job {
	return job.Job{
		Name: name, Executor: option.ExecutorKubernetes, ExecutorConfig: map[string]string{"image": "a"},
	}
}

func harnessForPods(t *testing.T, j job.Job) *harness {
	k := harnessWithSessions(t, job.Job{}, "m1", "m2")
	k.put(j)
	return k
}

func TestAMemberWithoutAccessGetsPodsOnlyAsTheLastChoice(t *testing.T) {
	k := harnessForPods(t, podJob("pod"))
	k.noPods = []string{"m1"}
	k.beat("m1")
	for range 6 {
		k.wantSlot(k.triggerJob("pod"), 0, execution.StateRunning, 1, "m2")
	}
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m1") // it is no pod

	k.noPods = []string{"m1", "m2"}
	k.beat("m2")
	k.wantSlot(k.triggerJob("pod"), 0, execution.StateRunning, 1, "m2")
}

func TestAnOrderNamesTheLostPodWhoseTurnItTakes(t *testing.T) {
	j := podJob("pod")
	j.Overlap = job.OverlapSkip
	j.OnLost = job.OnLostFail
	j.Delivery = job.DeliveryExclusive
	k := harnessForPods(t, j)
	k.put(podJob("other"))
	k.noPods = []string{"m2"}
	k.beat("m2")
	first := k.triggerJob("pod")
	lost := k.theRun("m1")
	k.starts("m1", lost)
	k.passing(2*time.Minute, "m2")
	k.wantLost(first, execution.ReasonSilent)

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
		k.finishes("m2", run, execution.Result{Succeeded: true})
	}
}
