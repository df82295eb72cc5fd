package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestBootJobsRunAfterTheDrainOfTheirMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Schedule: "@reboot"}, "m1")
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: "m1", Incarnation: 1, Tags: map[string]string{"role": "web"},
	}})
	k.machine = map[string]string{"m1": "booted"}
	drain := k.heartbeat("m1")
	drain.Executors = actor.NoExecutor
	k.Give(drain)
	k.passing(time.Second)
	if len(k.runs("m1")) > 0 {
		t.Fatal("it ran during the drain")
	}
	k.passing(time.Second, "m1")
	k.theRun("m1")
}
