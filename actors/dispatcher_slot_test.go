package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARetryKeepsItsTurnIfOnlyOtherItemsOfItsAssignApply(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{Retry: orrery.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), orrery.Result{Reason: orrery.ReasonExit})
	k.held = true
	k.give(BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.settle()
	k.held = false
	k.give(Proposed{Ref: k.waiting[0].Ref, Fate: FateApplied, Answer: &orrerypb.Answer{Changed: true}})
	k.passing(time.Second, "m1")
	k.wantSlot(id, 0, orrery.StateRunning, 2, "m1")
}

func TestARefusedAssignWaitsForTheTickEvenIfARetryAwaitsItsRelease(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1")
	k.held = true
	k.trigger()
	k.d.awaitsRelease = true
	k.commit(k.waiting[0], FateRefused)
	k.settle()
	if len(k.waiting) != 1 {
		t.Errorf("%d proposals before the next tick, want 1", len(k.waiting))
	}
}
