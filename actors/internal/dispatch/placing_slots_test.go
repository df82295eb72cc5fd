package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARetryKeepsItsTurnIfOnlyOtherItemsOfItsAssignApply(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit})
	k.held = true
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.settle()
	k.held = false
	k.Give(actors.Proposed{Ref: k.waiting[0].Ref, Fate: actors.FateApplied, Answer: &orrerypb.Answer{Changed: true}})
	k.passing(time.Second, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
}

func TestARefusedAssignWaitsForTheTick(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.held = true
	k.trigger()
	k.commit(k.waiting[0], actors.FateRefused)
	k.settle()
	if len(k.waiting) != 1 {
		t.Errorf("%d proposals before the next tick, want 1", len(k.waiting))
	}
}
