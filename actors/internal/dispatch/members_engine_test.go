package dispatch_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestOnlyContainersAvoidAMemberThatHasRefusedOne(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.put(job.Job{Executor: option.ExecutorDocker, ExecutorConfig: map[string]string{"image": "none"}})
	k.put(job.Job{Name: "script"})
	k.lead()
	k.open("m1")
	k.open("m2")
	refused := k.trigger()
	broken, working := "m1", "m2"
	if k.runs(broken) == nil {
		broken, working = working, broken
	}
	k.cannotStart(broken, k.theRun(broken))
	k.wantSlot(refused, 0, execution.StateRunning, 1, working)
	k.wantSlot(k.triggerJob("script"), 0, execution.StateRunning, 1, broken)
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, working)
}
