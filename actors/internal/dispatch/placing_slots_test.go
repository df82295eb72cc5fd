package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARetryKeepsItsTurnIfOnlyOtherItemsOfItsAssignApply(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{Retry: orrery.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), orrery.Result{Reason: orrery.ReasonExit})
	k.held = true
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.settle()
	k.held = false
	k.Give(actors.Proposed{Ref: k.waiting[0].Ref, Fate: actors.FateApplied, Answer: &orrerypb.Answer{Changed: true}})
	k.passing(time.Second, "m1")
	k.wantSlot(id, 0, orrery.StateRunning, 2, "m1")
}

func TestARefusedAssignWaitsForTheTick(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1")
	k.held = true
	k.trigger()
	k.commit(k.waiting[0], actors.FateRefused)
	k.settle()
	if len(k.waiting) != 1 {
		t.Errorf("%d proposals before the next tick, want 1", len(k.waiting))
	}
}
