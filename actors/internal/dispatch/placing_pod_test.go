package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The member has two slots, half of the least that one has by default.
func TestPodsLeaveRoomForCommands(t *testing.T) {
	const pods = 250
	k := harnessWithSessions(t, job.Job{Executor: option.ExecutorShell}, "m1")
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	at := k.Wall.Add(time.Second).Truncate(time.Second)
	k.putDue(pods, "pod", job.Job{Executor: option.ExecutorKubernetes}, at)
	k.passUntil(at)
	k.Give(k.dueAt(at))
	k.settle()
	k.trigger()
	if got := len(k.runs("m1")); got != pods+1 {
		t.Errorf("%d attempts have started, want %d", got, pods+1)
	}
}

func TestAPluginNamedKubernetesTakesASlot(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	at := k.Wall.Add(time.Second).Truncate(time.Second)
	k.putDue(5, "plugin", job.Job{Executor: option.PluginKubernetes}, at)
	k.passUntil(at)
	k.Give(k.dueAt(at))
	k.settle()
	if got := len(k.runs("m1")); got != 2 {
		t.Errorf("%d attempts have started, want 2", got)
	}
}
