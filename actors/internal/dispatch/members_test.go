package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAMemberThatLagsGetsWorkLast(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1", "m2")
	k.lagging = []string{"m1"}
	k.beat("m1")
	for _, want := range []string{"m2", "m2", "m1"} { // each has two slots
		k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, want)
	}
}

func TestNothingRemainsOfAWorkerThatIsRemovedWhileAway(t *testing.T) {
	k := remoteHarness(t, job.Job{}, "w1")
	beat := k.heartbeat("w1")
	beat.Boot = "first"
	beat.RunAs = "shop"
	k.Give(beat)
	k.passing(2*k.d.Lead().Config.LostAfter, "m1")
	if _, _, noted := k.state.NewStarts(nil); !slices.Contains(noted, "w1") {
		t.Fatal("its boot was not recorded")
	}
	k.TakenEvents()
	k.listed("w1").Status = placement.MemberLeft
	k.Give(actors.MemberChanged{Member: *k.listed("w1")})
	k.passing(5*time.Second, "m1")
	if _, _, noted := k.state.NewStarts(nil); slices.Contains(noted, "w1") || k.member("w1") != nil {
		t.Errorf("the state has the boots of %v, and the leader %d members", noted, len(k.d.Members().All()))
	}
	withdrawn := slices.ContainsFunc(k.TakenEvents(), func(e any) bool {
		report, _ := e.(actors.MemberReported)
		return report.Member == "w1" && report.RunAs == ""
	})
	if !withdrawn {
		t.Error("its report was not withdrawn")
	}
}

func TestAForgottenMemberHasNotLeft(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll, OnLost: job.OnLostWait}, "m1", "busy")
	id := k.trigger()
	k.starts("busy", k.theRun("busy"))
	for _, name := range []string{"busy", "idle"} {
		k.Give(actors.MemberChanged{Member: actors.Member{
			Name: name, Incarnation: k.incarnationOf("busy"), Status: placement.MemberFailed,
		}})
		k.Give(message.MemberForgotten{Name: name})
	}
	k.passing(2*k.d.Lead().Config.LostAfter, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 1, "busy")
	if k.member("idle") != nil {
		t.Error("the leader keeps a forgotten member without attempts")
	}
}
