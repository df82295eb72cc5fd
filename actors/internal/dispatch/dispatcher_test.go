package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestLateOrDuplicateMessagesChangeNothing(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.trigger()
	k.passing(2*time.Second, "m1")
	k.forget()
	for _, timer := range k.Spent {
		k.Fire(timer)
	}
	k.Give(actors.OpenRead{}, actors.ReadyRead{}, actors.ExecutionsRead{}, actors.JobRead{})
	k.Give(actors.Proposed{Ref: 1}, actors.BackoffElapsed{}, actors.LeadershipLost{})
	if len(k.Sent) != 0 || len(k.said) != 0 {
		t.Errorf("it sent %v and %v", k.Sent, k.said)
	}
}

func TestADeposedDispatcherForgetsEverything(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	k.trigger()
	k.held = true
	k.finishes("m1", k.theRun("m1"), execution.Result{Succeeded: true})
	k.Give(actors.LeadershipLost{Term: 1})
	k.forget()
	k.Pass(time.Minute)
	k.commit(k.waiting[0], actors.FateApplied)
	k.finishes("m1", &orrerypb.RunAttempt{Attempt: actortest.AttemptRef(1)}, execution.Result{})
	known := len(k.d.Members().All()) + count(k.d.Attempts().Table.All()) + count(k.d.Lead().Pending())
	if len(k.Sent)+len(k.said)+len(k.Armed)+known != 0 {
		t.Errorf("it sent %v and %v, %d timers are armed", k.Sent, k.said, len(k.Armed))
	}
}

func TestADispatcherTakesOverPagesOfAttempts(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	var held []*orrerypb.HeldAttempt
	for range leadership.PageSize + 10 {
		k.Give(k.heartbeatWithSlots("m1", 2*leadership.PageSize))
		k.settle()
		k.trigger()
	}
	for _, r := range k.runs("m1") {
		held = append(held, &orrerypb.HeldAttempt{Attempt: r.GetAttempt()})
	}
	k.depose()
	k.open("m1", held...)
	if count(k.d.Attempts().Table.All()) != leadership.PageSize+10 || len(k.runs("m1")) != 0 {
		t.Errorf("it knows %d attempts and sent %d", count(k.d.Attempts().Table.All()), len(k.runs("m1")))
	}
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 0 {
		t.Errorf("it took %d for strays", len(reported))
	}
}

func (k *harness) heartbeatWithSlots(name string, slots uint32) *orrerypb.Heartbeat {
	h := k.heartbeat(name)
	h.Slots = slots
	return h
}
