package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// harnessWithRefusals is a harness with the one member m1, and a state that places refused attempts again.
func harnessWithRefusals(t *testing.T) *harness {
	k := harnessWithSessions(t, job.Job{}, "m1")
	return k
}

// beatSick is a heartbeat of a member that cannot start attempts.
func (k *harness) beatSick(name string) {
	h := k.heartbeat(name)
	h.Trouble = string(health.StartsFail)
	k.Give(h)
	k.settle()
}

// cannotStart reports that a member's machine could not start an attempt.
func (k *harness) cannotStart(name string, r *orrerypb.RunAttempt) {
	k.forget()
	k.Give(&orrerypb.AttemptDone{
		Member: name, Incarnation: k.incarnationOf(name), Attempt: r.GetAttempt(), Refused: true,
		Result: &orrerypb.Result{Reason: string(execution.ReasonStartFailed)},
	})
	k.settle()
	k.Pass(finishEvery)
	k.settle()
}

func TestWorkWaitsForAHealthyMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1", "m2")
	k.beatSick("m1")
	for range 2 { // each has two slots
		k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m2")
	}
	waiting := k.trigger()
	if runs := k.runs("m1"); runs != nil || !k.d.Members().IsSlow(k.d.Members().Find("m1")) {
		t.Fatalf("the sick member got %v, or is a good choice as the next leader", runs)
	}
	k.beat("m1")
	k.wantSlot(waiting, 0, execution.StateRunning, 1, "m1")
}

func TestASickMemberGetsARefusedAttemptAfterAPause(t *testing.T) {
	k := harnessWithRefusals(t)
	k.beatSick("m1")
	id := k.trigger()
	k.cannotStart("m1", k.theRun("m1"))
	if runs := k.runs("m1"); runs != nil {
		t.Fatalf("the member got %v at once", runs)
	}
	k.Pass(2 * time.Second)
	k.settle()
	k.theRun("m1")
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
}

func TestRefusalsAreBoundedAcrossLeaders(t *testing.T) {
	k := harnessWithRefusals(t)
	id := k.trigger()
	for range health.MaxRefusals + 1 {
		k.depose()
		k.forget()
		k.lead()
		k.open("m1")
		k.cannotStart("m1", k.theRun("m1"))
	}
	k.wantSlot(id, 0, execution.StateClosed, 1, "m1")
}
