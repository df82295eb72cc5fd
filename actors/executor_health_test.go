package actors

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAChangeOfHealthIsReportedAtOnce(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	for _, trouble := range []health.Trouble{health.DiskHangs, ""} {
		observed := message.HealthObserved{Source: health.Disk, State: health.State{Trouble: trouble}}
		b.Give(observed)
		if got := b.lastHeartbeat().GetTrouble(); got != string(trouble) {
			t.Errorf("the heartbeat has the trouble %q, want %q", got, trouble)
		}
		b.Give(observed)
		b.want(b.Taken())
	}
}

func TestARefusedStartMakesAMemberSickForAWhile(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	b.Taken()
	b.Give(ProcessEnded{1, execution.Result{Reason: execution.ReasonRefused, Output: []byte("too many open files")}})
	sent := b.Taken()
	if first, _ := sent[0].Msg.(*orrerypb.Heartbeat); first.GetTrouble() != string(health.StartsFail) {
		t.Fatalf("sent %v, want the sickness before the result", sent)
	}
	done := doneOf(1, 1, execution.Result{
		Reason: execution.ReasonStartFailed, ExitCode: 127, Output: []byte("m1 cannot start jobs: too many open files"),
	})
	done.Refused = true
	b.want(sent[1:], done)

	b.Pass(11 * time.Second)
	if got := b.lastHeartbeat().GetTrouble(); got != "" {
		t.Errorf("the idle member still has the trouble %q", got)
	}
}

func TestAnUnreachableEngineMakesNoMemberSick(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	cause := health.NoEnginePhrase + ": connection refused"
	b.Give(ProcessEnded{1, execution.Result{Reason: execution.ReasonRefused, Output: []byte(cause)}})
	done := actortest.OfType[*orrerypb.AttemptDone](b.Taken())
	if !done[0].GetRefused() || b.x.health.IsSick() {
		t.Errorf("sent %v, and the health is %v", done, b.x.health)
	}
}

func TestOtherUnstartedAttemptsMakeNoMemberSick(t *testing.T) {
	for name, result := range map[string]execution.Result{
		"a missing program":       {Reason: execution.ReasonStartFailed, Output: []byte("no such file")},
		"cancelled by the leader": {Reason: execution.ReasonRefused},
	} {
		b := newExecutorHarness(t)
		b.lead(benchTerm)
		b.run(1)
		b.Give(ProcessEnded{1, result})
		if done := actortest.OfType[*orrerypb.AttemptDone](b.Taken()); done[0].GetRefused() || b.x.health.IsSick() {
			t.Errorf("%s: sent %v, and the health is %v", name, done, b.x.health)
		}
	}
}

func TestTroubleWithPodsMakesNoMemberSick(t *testing.T) {
	b := newExecutorHarness(t)
	b.lead(benchTerm)
	b.run(1)
	cause := health.UnstartedPhrase + ": it was evicted"
	b.Give(ProcessEnded{1, execution.Result{Reason: execution.ReasonRefused, Output: []byte(cause)}})
	done := actortest.OfType[*orrerypb.AttemptDone](b.Taken())[0]
	if !done.GetRefused() || string(done.GetResult().GetOutput()) != cause {
		t.Errorf("sent %v", done)
	}
	b.Give(message.HealthObserved{Source: health.Kubernetes, State: health.State{Trouble: health.StartsFail}})
	if h := b.lastHeartbeat(); !h.GetNoPods() || h.GetTrouble() != "" {
		t.Errorf("sent %v", h)
	}
}
