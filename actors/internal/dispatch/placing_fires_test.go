package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// callsOfAMember is how many calls the two slots of a member in the harness hold.
const callsOfAMember = 2 * queue.SlotCost / job.CallCost

// overloaded returns a harness in which 10 calls more than fit on m1 have just been decided, with results arriving at
// a rate. A command is due too.
func overloaded(t *testing.T, perSecond int) *harness {
	k := harnessWithSessions(t, job.Job{}, "m1")
	at := k.Wall.Add(time.Second).Truncate(time.Second)
	k.putDue(callsOfAMember+10, "call", callOf("http://a.example"), at)
	k.putDue(1, "command", job.Job{Executor: option.ExecutorShell, Tags: map[string]string{"site": "none"}}, at)
	k.passUntil(at)
	k.forget()
	*private[int](k.d.Attempts().Results, "perSecond") = perSecond
	k.Give(k.dueAt(at))
	k.settle()
	return k
}

func (k *harness) wantFired(executions, sent, answers int) {
	k.t.Helper()
	got := [3]int{int(k.state.Meta().GetLastExecution()), len(k.runs("m1")), len(k.toSched)}
	if got != [3]int{executions, sent, answers} {
		k.t.Fatalf("executions, attempts sent, answers to the Scheduler: got %v, want %d %d %d",
			got, executions, sent, answers)
	}
}

func (k *harness) finishAll(runs []*orrerypb.RunAttempt) {
	for _, r := range runs {
		k.finishes("m1", r, execution.Result{Succeeded: true})
	}
}

func TestCallsQueueIfFewResultsArrive(t *testing.T) {
	overloaded(t, busyResults-1).wantFired(callsOfAMember+11, callsOfAMember, 1)
}

func TestUnderOverloadCallsAreFiredAsThereIsRoom(t *testing.T) {
	k := overloaded(t, busyResults)
	k.wantFired(callsOfAMember+1, callsOfAMember, 0)
	k.finishAll(k.runs("m1")[:4])
	k.wantFired(callsOfAMember+5, callsOfAMember+4, 0)
	k.finishAll(k.runs("m1")[4:10])
	k.wantFired(callsOfAMember+11, callsOfAMember+10, 1)
	if !k.toSched[0].(actors.Proposed).Overloaded {
		t.Error("the Scheduler was not notified of the overload")
	}
	for _, c := range k.decided {
		if c.GetAssign() != nil {
			t.Errorf("a call needed a second entry: %v", c)
		}
	}
}

func TestCallsWaitForRoomOnlyForAWhile(t *testing.T) {
	k := overloaded(t, busyResults)
	k.Pass(maxFireWait - 1)
	k.settle()
	k.wantFired(callsOfAMember+1, callsOfAMember, 0)
	k.Pass(1)
	k.settle()
	k.wantFired(callsOfAMember+11, callsOfAMember, 1)
}

func TestTheSchedulerDecidesAgainIfAPartIsRefused(t *testing.T) {
	k := overloaded(t, busyResults)
	k.fate = actors.FateRefused
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{
		{Attempt: k.runs("m1")[0].GetAttempt(), Result: &orrerypb.Result{Succeeded: true}},
	}}}})
	k.settle()
	k.fate = actors.FateApplied
	k.Pass(maxFireWait)
	k.settle()
	k.wantFired(callsOfAMember+1, callsOfAMember, 1)
	if k.toSched[0].(actors.Proposed).Fate != actors.FateRefused {
		t.Errorf("the answer is %v", k.toSched[0])
	}
}

func TestAnEditWinsOverACallThatWaitsForRoom(t *testing.T) {
	k := overloaded(t, busyResults)
	k.delete("call73", private[actors.FireDue](k.d.Placing().Fires, "rest", "due").Items[9].Item.GetDecision())
	k.finishAll(k.runs("m1")[:10])
	k.wantFired(callsOfAMember+11, callsOfAMember+9, 1) // the deletion has decided its due time, once
}

func TestAssignedCallsDoNotSeemToFillTheirMember(t *testing.T) {
	k := harnessWithSessions(t, callOf("http://a.example"), "m1")
	k.held = true
	k.trigger()
	k.commit(k.waiting[0], actors.FateApplied) // the execution is not read yet
	if load := k.member("m1").Load; load != job.CallCost {
		t.Errorf("the load is %d, want %d", load, job.CallCost)
	}
}

func TestTheRateOfResultsIsCountedAtEachTick(t *testing.T) {
	k := overloaded(t, 0)
	k.passing(time.Second, "m1")
	for _, r := range k.runs("m1")[:7] {
		for range 2 {
			k.Give(&orrerypb.AttemptDone{
				Member:      "m1",
				Incarnation: 1,
				Attempt:     r.GetAttempt(),
				Result:      &orrerypb.Result{},
			})
		}
	}
	for _, want := range []int{7, 0} {
		k.passing(time.Second, "m1")
		if k.d.Attempts().Results.PerSecond() != want {
			t.Errorf("%d results a second, want %d", k.d.Attempts().Results.PerSecond(), want)
		}
	}
}

func TestCommandsAndUrgentCallsOvertakeUnderOverload(t *testing.T) {
	k := harnessWithSessions(t, job.Job{})
	urgent := callOf("http://a.example")
	urgent.Priority = 1
	at := k.Wall.Add(time.Second).Truncate(time.Second)
	k.putDue(12*schedule.MaxFires, "call", callOf("http://a.example"), at)
	k.putDue(1, "urgent", urgent, at)
	k.putDue(1, "command", job.Job{Executor: option.ExecutorShell}, at.Add(time.Second))
	k.putDue(1, "later", job.Job{Executor: option.ExecutorShell}, at.Add(time.Hour))

	env := k.schedulerAt(k.Wall)
	read := asked[actors.ReadDue](t, env)
	env.Pass(at.Add(time.Second).Sub(env.Wall))
	var overtook []string
	for entry := range 4 {
		read.Now = env.Wall
		env.Give(k.ask(read))
		due := asked[actors.FireDue](t, env)
		fire := &orrerypb.Fire{}
		for _, item := range due.Items {
			fire.Items = append(fire.Items, item.Item)
			if !store.Yields(item.Placement.Executor, item.Priority) {
				overtook = append(overtook, fmt.Sprint(entry, " ", item.Placement.Executor))
			}
		}
		env.Give(actors.Proposed{
			Ref:        due.Ref,
			Fate:       actors.FateApplied,
			Overloaded: entry == 0,
			Answer:     k.apply(&orrerypb.Command{Body: &orrerypb.Command_Fire{Fire: fire}}),
		})
		read = asked[actors.ReadDue](t, env)
	}
	if got := fmt.Sprint(overtook); got != "[2 http 2 shell]" { // the first search ends before it reaches them
		t.Errorf("by entry, these overtook: %s", got)
	}
}
