package actors

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestLateOrDuplicateMessagesChangeNothing(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1")
	k.trigger()
	k.passing(2*time.Second, "m1")
	k.forget()
	for _, timer := range k.spent {
		k.fire(timer)
	}
	k.give(OpenRead{}, ReadyRead{}, ExecutionsRead{}, JobRead{}, Proposed{Ref: 1}, BackoffElapsed{}, LeadershipLost{})
	if len(k.sent) != 0 || len(k.said) != 0 {
		t.Errorf("it sent %v and %v", k.sent, k.said)
	}
}

func TestADeposedDispatcherForgetsEverything(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{Retry: orrery.Retry{Max: 1}}, "m1")
	k.trigger()
	k.held = true
	k.finishes("m1", k.theRun("m1"), orrery.Result{Succeeded: true})
	k.give(LeadershipLost{1})
	k.forget()
	k.pass(time.Minute)
	k.commit(k.waiting[0], FateApplied)
	k.finishes("m1", &orrerypb.RunAttempt{Attempt: attemptRef(1)}, orrery.Result{})
	if len(k.sent)+len(k.said)+len(k.armed)+len(k.d.members)+len(k.d.attempts)+len(k.d.proposals) != 0 {
		t.Errorf("it sent %v and %v, %d timers are armed", k.sent, k.said, len(k.armed))
	}
}

func TestADispatcherTakesOverPagesOfAttempts(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{Retry: orrery.Retry{Max: 1}}, "m1")
	var held []*orrerypb.HeldAttempt
	for range pageSize + 10 {
		k.give(k.heartbeatWithSlots("m1", 2*pageSize))
		k.settle()
		k.trigger()
	}
	for _, r := range k.runs("m1") {
		held = append(held, &orrerypb.HeldAttempt{Attempt: r.GetAttempt()})
	}
	k.depose()
	k.open("m1", held...)
	if len(k.d.attempts) != pageSize+10 || len(k.runs("m1")) != 0 {
		t.Errorf("it knows %d attempts and sent %d", len(k.d.attempts), len(k.runs("m1")))
	}
	if reported := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(reported) != 0 {
		t.Errorf("it took %d for strays", len(reported))
	}
}

func (k *dispatcherHarness) heartbeatWithSlots(name string, slots uint32) *orrerypb.Heartbeat {
	h := k.heartbeat(name)
	h.Slots = slots
	return h
}

// RunAttempt carries everything that an attempt needs, including its parents' output. A new field
// must get a value here.
func TestRunAttemptSetsEveryField(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1")
	k.defineShop("shop")
	k.forget()
	k.give(Happened{Archives: true})
	parents := []*orrerypb.Parent{
		{Job: "first", Execution: 6, Outcome: uint32(orrery.OutcomeFailed), Output: []byte("output")},
	}
	k.d.sendRun(&attempt{
		id:          orrery.AttemptID{Execution: 7, N: 1},
		fence:       8,
		member:      "m1",
		incarnation: 1,
		restartable: true,
		item:        &orrerypb.Item{Index: 1},
		job: &orrery.Job{
			Timeout:        time.Minute,
			KillGrace:      time.Second,
			StartDeadline:  time.Minute,
			Delivery:       orrery.DeliveryExclusive,
			Legacy:         true,
			Rules:          6,
			ExecutorConfig: map[string]string{"command": "true"},
			Params:         orrery.Params{"n": {Default: new("1")}},
			Metadata:       inShop,
		},
		admission: 12,
		execution: &orrerypb.ExecutionRecord{
			JobName:  "job",
			Uid:      9,
			DueNs:    10,
			Date:     11,
			Cause:    uint32(orrery.CauseChain),
			Parents:  parents,
			HandOver: &orrerypb.HandOver{},
			Total:    2,
		},
		record: &orrerypb.JobRecord{Job: &orrerypb.Job{
			Executor: "shell", Processors: map[string]*orrerypb.Processor{"log": {}},
		}},
	}, k.d.member("m1"), map[string][]byte{"token": {1}})
	order := k.theRun("m1").ProtoReflect()
	for fields, i := order.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if field := fields.Get(i); !order.Has(field) && field.Name() != "traceparent" && field.Name() != "cluster" {
			// The agent adds traceparent and cluster on the way.
			t.Errorf("the order has no %s", field.Name())
		}
	}
	if got := k.theRun("m1").GetParents(); len(got) != 1 || !proto.Equal(got[0], parents[0]) {
		t.Errorf("the parents are %v", got)
	}
}

func TestValuesThatDoNotFitEndTheAttemptUnsent(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1")
	k.forget()
	k.d.sendRun(&attempt{
		id: orrery.AttemptID{Execution: 7, N: 1}, fence: 8, member: "m1",
		job: &orrery.Job{Params: orrery.Params{"customer": {}}}, execution: &orrerypb.ExecutionRecord{},
	}, k.d.member("m1"), nil)
	queue := k.d.finishes.queue
	if len(queue) != 1 || queue[0].Result.Reason != string(orrery.ReasonParameters) ||
		!strings.Contains(string(queue[0].Result.Output), "customer") {
		t.Fatalf("results to propose: %v", queue)
	}
}
