package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestALeaderThatConvertsOnlyRenewsLeases(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	k.Give(actors.LeadershipGained{Term: k.term, Wall: k.Wall, Boot: k.Uptime, Config: k.state.Config(), Converting: true})
	k.settle()
	k.open("m1", &orrerypb.HeldAttempt{Attempt: &orrerypb.AttemptRef{Execution: 7, N: 1, Fence: 9}}) // the state lacks it
	k.open("m2")
	k.passing(2*k.state.Config().LostAfter, "m1")

	k.forget()
	k.beat("m1")
	grants := heardBy[*orrerypb.HeartbeatGranted](k, "m1")
	if len(grants) != 1 || grants[0].GetLostAfterNs() == 0 || !grants[0].GetConverting() || grants[0].GetFenceFloor() > 9 || len(k.said) != 1 {
		t.Errorf("the member that runs an attempt is told %v", k.said)
	}
	if len(k.decided) > 0 || len(k.clocks) > 0 {
		t.Errorf("it has proposed %v, and set the clocks %v", k.decided, k.clocks)
	}
}

func TestAMemberOfAnEarlierReleaseOnlyFinishesItsAttempts(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	running := k.trigger()
	run := k.theRun("m1")
	outdated := k.heartbeat("m1")
	outdated.ApplyVersion = store.FirstVersion - 1
	k.Give(outdated)
	k.settle()
	k.forget()

	waiting := k.trigger()
	k.finishes("m1", run, execution.Result{Succeeded: true})
	if x := k.execution(running); execution.Outcome(x.GetOutcome()) != execution.OutcomeSucceeded || len(k.runs("m1")) > 0 {
		t.Fatalf("its execution is %v, and it was sent %v", x, k.runs("m1"))
	}
	k.passing(time.Second, "m1") // it has been upgraded
	k.wantSlot(waiting, 0, execution.StateRunning, 1, "m1")
}
