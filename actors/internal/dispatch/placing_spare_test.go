package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// harnessWithHangingJob returns a member with two slots, which "job" holds while some more of its executions wait.
func harnessWithHangingJob(t *testing.T, hanging job.Job, waiting int, defaultSlots bool) *harness {
	k := harnessWithSessions(t, hanging, "m1")
	k.defaultSlots = defaultSlots
	k.beat("m1")
	for range 2 + waiting {
		k.trigger()
	}
	if n := len(k.runs("m1")); n != 2 {
		t.Fatalf("the job that hangs has %d attempts in 2 slots", n)
	}
	for _, r := range k.runs("m1") {
		k.starts("m1", r)
	}
	k.forget()
	return k
}

func TestAJobThatHoldsAllDefaultSlotsKeepsNoOtherOut(t *testing.T) {
	all := job.Job{Targets: placement.TargetsAll}
	for name, c := range map[string]struct{ hanging, other job.Job }{
		"plain jobs":          {},
		"on all members":      {all, all},
		"the other has needs": {other: job.Job{Uses: map[string]int64{placement.ResourceSlots: 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, defaultSlots := range []bool{true, false} {
				k := harnessWithHangingJob(t, c.hanging, 3, defaultSlots)
				c.other.Name = "dump"
				k.put(c.other)
				k.triggerJob("dump")
				if runs := k.runs("m1"); (len(runs) == 1 && runs[0].GetJob() == "dump") != defaultSlots {
					t.Errorf("with default slots %t, the member was sent %v", defaultSlots, runs)
				}
			}
		})
	}
}

func TestASweepFindsARunBehindThoseOfAHangingJob(t *testing.T) {
	k := harnessWithHangingJob(t, job.Job{}, 200, true)
	k.put(job.Job{Name: "dump"})
	k.triggerJob("dump")
	second := k.triggerJob("dump")
	first := k.theRun("m1")
	k.forget()
	k.finishes("m1", first, execution.Result{Succeeded: true})
	k.passing(time.Second, "m1")
	k.wantSlot(second, 0, execution.StateRunning, 1, "m1")
}

func TestAHostThatHangsKeepsNoCommandOut(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.defaultSlots = true
	k.beat("m1")
	call := func(name, url string) execution.ID {
		k.put(job.Job{Name: name, Executor: option.ExecutorHTTP, ExecutorConfig: map[string]string{"url": url}})
		return k.triggerJob(name)
	}
	const capacity = 2 * placement.SlotCost
	for i := range capacity + 100 {
		call(fmt.Sprint("call-", i), fmt.Sprint("http://hangs/", i))
	}
	if n := len(k.runs("m1")); n != capacity {
		t.Fatalf("the host has got %d calls, want %d", n, capacity)
	}
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m1")
}

func TestTheValueOfAParameterDecidesWhichHostIsCalled(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.defaultSlots = true
	k.beat("m1")
	n := 0
	call := func(byDefault string, given map[string]string) execution.ID {
		n++
		name := fmt.Sprint("call-", n)
		k.put(job.Job{
			Name:           name,
			Executor:       option.ExecutorHTTP,
			ExecutorConfig: map[string]string{"url": `http://{{param "host"}}/`},
			Params:         job.Params{"host": {Default: &byDefault}},
		})
		manual := &orrerypb.Manual{Job: name, Values: &orrerypb.Values{Plain: given}}
		a := k.apply(&orrerypb.Command{
			Body: &orrerypb.Command_Trigger{Trigger: &orrerypb.Trigger{Cause: &orrerypb.Trigger_Manual{Manual: manual}}},
		})
		k.settle()
		return execution.ID(a.GetExecution())
	}
	const capacity = 2 * placement.SlotCost
	for range capacity {
		call("hangs", nil)
	}
	k.wantSlot(call("other", nil), 0, execution.StateRunning, 1, "m1")
	k.wantSlot(call("hangs", map[string]string{"host": "other"}), 0, execution.StateRunning, 1, "m1")
	call("hangs", nil)
	call("other", map[string]string{"host": "hangs"})
	if got := len(k.runs("m1")); got != capacity+2 {
		t.Errorf("%d calls run, want %d", got, capacity+2)
	}
}
