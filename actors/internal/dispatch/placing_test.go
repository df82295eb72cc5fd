package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestSlotsBoundAMembersAttempts(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	var ids []execution.ID
	for range 5 {
		ids = append(ids, k.trigger())
	}
	runs := k.runs("m1")
	if len(runs) != 2 {
		t.Fatalf("it was sent %d attempts with 2 slots", len(runs))
	}
	k.forget()
	k.finishes("m1", runs[0], execution.Result{Succeeded: true})
	if r := k.theRun("m1"); r.GetAttempt().GetExecution() != uint64(ids[2]) {
		t.Errorf("the oldest that waits is %d; it was sent %v", ids[2], r)
	}
}

func TestAnHTTPCallTakesAPartOfASlot(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Executor: option.ExecutorHTTP}, "m1")
	for range 64 + 3 {
		k.trigger()
	}
	runs := k.runs("m1")
	if len(runs) != 64 {
		t.Fatalf("it was sent %d calls with 2 slots", len(runs))
	}
	k.forget()
	for _, r := range runs[:2] {
		k.finishes("m1", r, execution.Result{Succeeded: true})
	}
	if n := len(k.runs("m1")); n != 2 {
		t.Errorf("after 2 ended it was sent %d", n)
	}
}

func TestAnExecutionWaitsForAMemberThatMatches(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Tags: map[string]string{"role": "web"}}, "m1", "m2")
	id := k.trigger()
	k.passing(2*time.Second, "m1", "m2")
	if slots := k.execution(id).GetSlots(); len(slots) != 0 {
		t.Fatalf("assigned to %v", slots)
	}
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: "m2", Incarnation: 1, Tags: map[string]string{"role": "web"},
	}})
	k.settle()
	k.wantSlot(id, 0, execution.StateRunning, 1, "m2")
}

func TestAFireDoesNotOvertakeWaitingExecutions(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	for range 3 {
		k.trigger()
	}
	runs := k.runs("m1")
	k.forget()
	// What follows happens before the freed slot is used.
	k.slow = true
	k.held = true
	def, _ := k.state.InForce("job")
	item := &orrerypb.FireItem{
		Uid:      def.Record.GetUid(),
		Version:  def.Record.GetVersion(),
		Decision: &orrerypb.Decision{DueNs: 1},
	}
	k.Give(actors.Happened{Events: []*orrerypb.Event{{Kind: store.EventAttemptEnded, Attempt: runs[0].GetAttempt()}}})
	k.Give(actors.FireDue{Ref: 1, Term: 1, Items: []actors.DueItem{{Item: item, Start: true}}})
	for _, s := range k.Taken() {
		p, ok := s.Msg.(actors.Propose)
		if ok && p.Command.GetFire() != nil && len(p.Command.GetFire().GetItems()[0].GetMembers()) != 0 {
			t.Errorf("the fire took the place: %v", p.Command)
		}
	}
}

func TestFreedCapacityGoesToTheOldestExecution(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	for range 2 {
		k.trigger()
	}
	first, second := k.trigger(), k.trigger()
	k.Give(actors.Happened{Events: []*orrerypb.Event{
		{Kind: store.EventAttemptEnded, Attempt: k.runs("m1")[0].GetAttempt()},
		{Kind: store.EventExecutionReady, Execution: uint64(second), Rank: k.execution(second).GetRank()},
	}})
	k.settle()
	k.wantSlot(first, 0, execution.StateRunning, 1, "m1")
	if slots := k.execution(second).GetSlots(); len(slots) != 0 {
		t.Errorf("the second was assigned, too: %v", slots)
	}
}

func TestARefusedAssignIsRepeatedAtTheNextTick(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.fate = actors.FateRefused
	id := k.trigger() // settles, or this would never return
	k.fate = actors.FateApplied
	k.passing(time.Second, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
}

func TestOneAssignIsPendingPerExecution(t *testing.T) {
	k := harnessWithSessions(t, job.Job{}, "m1")
	k.held = true
	k.trigger()
	k.trigger()
	k.passing(3*time.Second, "m1")
	if len(k.waiting) != 2 {
		t.Errorf("proposed %v", k.waiting)
	}
}

// elapsed ends an execution's back-off.
func (k *harness) elapsed(id execution.ID, slot, n int) {
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, Slot: slot, N: n})
	k.settle()
}

func TestWhereTheNextAttemptRuns(t *testing.T) {
	failed := execution.Result{ExitCode: 1, Reason: execution.ReasonExit}
	for name, tt := range map[string]struct {
		job  job.Job
		same func(first, second, other string) bool
	}{
		"different: not on the member before": {
			job.Job{Retry: job.Retry{Max: 1, Node: job.RetryDifferent}},
			func(first, second, other string) bool { return second != first },
		},
		"same: on the member before": {
			job.Job{Retry: job.Retry{Max: 1, Node: job.RetrySame}},
			func(first, second, other string) bool { return second == first },
		},
		"targets all: on the member before": {
			job.Job{Retry: job.Retry{Max: 1}, Targets: placement.TargetsAll},
			func(first, second, other string) bool { return second == first },
		},
		":2 of three: not where the other slot is": {
			job.Job{Retry: job.Retry{Max: 1, Node: job.RetryDifferent}, Tags: map[string]string{"a": "b:2"}},
			func(first, second, other string) bool { return second != first && second != other },
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newHarness(t, "m1", "m2", "m3")
			for i := range k.roster {
				k.roster[i].Tags = map[string]string{"a": "b"}
			}
			k.put(tt.job)
			k.lead()
			for _, m := range k.roster {
				k.open(m.Name)
			}
			for range 6 { // the draw of members differs by execution
				id := k.trigger()
				slots := k.execution(id).GetSlots()
				first, other := slots[0].GetMember(), ""
				if len(slots) > 1 {
					other = slots[1].GetMember()
				}
				for i, s := range slots {
					ref := &orrerypb.AttemptRef{Execution: uint64(id), Slot: uint32(i), N: 1, Fence: s.GetFence()}
					result := execution.Result{Succeeded: true}
					if i == 0 {
						result = failed
					}
					k.finishes(s.GetMember(), &orrerypb.RunAttempt{Attempt: ref}, result)
				}
				k.elapsed(id, 0, 1)
				s := k.execution(id).GetSlots()[0]
				if s.GetN() != 2 || !tt.same(first, s.GetMember(), other) {
					t.Errorf("first on %s, the other slot on %s, then %v", first, other, s)
				}
				k.finishes(
					s.GetMember(),
					&orrerypb.RunAttempt{
						Attempt: &orrerypb.AttemptRef{Execution: uint64(id), N: 2, Fence: s.GetFence()},
					},
					execution.Result{Succeeded: true},
				)
			}
		})
	}
}

func TestANewLeaderWaitsBrieflyForADifferentMember(t *testing.T) {
	for _, arrives := range []bool{true, false} {
		k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1, Node: job.RetryDifferent}}, "m1")
		id := k.trigger()
		k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit})
		k.roster = append(k.roster, actors.Member{Name: "m2", Incarnation: 1})
		k.depose()
		k.open("m1")
		k.passing(time.Second, "m1")
		k.elapsed(id, 0, 1)
		k.wantSlot(id, 0, execution.StateBackoff, 1, "m1")
		if arrives {
			k.open("m2")
			k.wantSlot(id, 0, execution.StateRunning, 2, "m2")
		} else {
			k.passing(2*time.Second, "m1")
			k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
		}
	}
}

func TestARetryOnTheSameMemberDoesNotWaitForOneThatFailed(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1, Node: job.RetrySame}}, "m1")
	id := k.trigger()
	k.roster = append(k.roster, actors.Member{Name: "m2", Incarnation: 1})
	k.Give(actors.MemberChanged{Member: k.roster[1]})
	k.open("m2")
	k.passing(40*time.Second, "m2")
	k.elapsed(id, 0, 1)
	k.wantSlot(id, 0, execution.StateBackoff, 1, "m1")
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1, Status: placement.MemberFailed}})
	k.passing(time.Second, "m2")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m2")
}

func TestARetryWaitsForCapacityAndIsPlacedOnce(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit, ExitCode: 1})
	k.forget()
	k.put(job.Job{Name: "other"})
	k.triggerJob("other")
	k.triggerJob("other")
	runs := k.runs("m1")
	k.elapsed(id, 0, 1)
	k.elapsed(id, 0, 1) // the Scheduler says it again
	k.wantSlot(id, 0, execution.StateBackoff, 1, "m1")
	k.finishes("m1", runs[0], execution.Result{Succeeded: true})
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
	if k.queue().HasSlots() {
		t.Errorf("it still waits: %v", k.queue().WithSlots())
	}
}

func TestACancelledRetryIsForgotten(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Retry: job.Retry{Max: 1}, Tags: map[string]string{"role": "web"}}, "m1")
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: "m1", Incarnation: 1, Tags: map[string]string{"role": "web"},
	}})
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit, ExitCode: 1})
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Incarnation: 1}})
	k.elapsed(id, 0, 1)
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: uint64(id), Reason: "user"}},
	})
	if k.queue().HasSlots() {
		t.Errorf("it still waits: %v", k.queue().WithSlots())
	}
}

func TestPartsForBusyMembersWaitThere(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll}, "m1", "m2")
	for range 3 {
		k.trigger()
	}
	if n := len(k.runs("m1")); n != 2 {
		t.Fatalf("m1 was sent %d attempts with 2 slots", n)
	}
	r := k.runs("m1")[0]
	k.starts("m1", r)
	k.forget()
	k.finishes("m1", r, execution.Result{Succeeded: true})
	if n := len(k.runs("m1")); n != 1 {
		t.Errorf("when a slot became free it was sent %d", n)
	}
}

// harnessWithoutMatch is a harness whose only member does not match the job.
func harnessWithoutMatch(t *testing.T, j job.Job) *harness {
	j.Tags = map[string]string{"role": "web"}
	k := harnessWithSessions(t, j, "m1")
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: 3}}})
	return k
}

// due has a due time of the job come now.
func (k *harness) due() execution.ID {
	k.t.Helper()
	def, state := k.state.InForce("job")
	now := wire.Nanos(k.Wall)
	if state.GetNextNs() == 0 {
		k.t.Fatal("the job has no head")
	}
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Fire{Fire: &orrerypb.Fire{Items: []*orrerypb.FireItem{{
		Uid: def.Record.GetUid(), Version: def.Record.GetVersion(),
		Decision: &orrerypb.Decision{
			DueNs:  state.GetNextNs(),
			Fires:  []*orrerypb.FireTime{{DueNs: now}},
			NextNs: now + 1,
		},
	}}}}})
	k.settle()
	return execution.ID(k.state.Meta().GetLastExecution())
}

func (k *harness) wantUnplaced(id execution.ID, cause execution.CauseKind, reported bool) {
	k.t.Helper()
	x := k.execution(id)
	got := x.GetReason() == string(execution.ReasonUnplaced)
	if got != reported || execution.CauseKind(x.GetCause()) != cause {
		k.t.Errorf("execution %d is %v, want cause %v, and that it waits for a member: %v", id, x, cause, reported)
	}
}

func TestUnplacedExecutionsAreReported(t *testing.T) {
	k := harnessWithoutMatch(t, job.Job{})
	id := k.trigger()
	k.passing(9*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, false)
	k.passing(3*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, true)
	k.forget()
	k.passing(time.Minute, "m1")
	if len(k.decided) != 0 {
		t.Errorf("after one report, the state was asked to decide %v", k.decided)
	}
	if field(k.d.Placing().Unplaced, "checkAt").Len() != 0 {
		t.Errorf("it still looks after %v", field(k.d.Placing().Unplaced, "checkAt"))
	}
}

func TestExecutionsPlacedInTimeAreNotReported(t *testing.T) {
	k := harnessWithoutMatch(t, job.Job{})
	id := k.trigger()
	k.passing(5*time.Second, "m1")
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: "m1", Incarnation: 1, Tags: map[string]string{"role": "web"},
	}})
	k.settle()
	k.passing(20*time.Second, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
	k.wantUnplaced(id, execution.CauseManual, false)
}

func TestANewLeaderRestartsTheUnplacedTimeout(t *testing.T) {
	k := harnessWithoutMatch(t, job.Job{})
	id := k.trigger()
	k.passing(9*time.Second, "m1")
	k.depose()
	k.open("m1")
	k.passing(9*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, false)
	k.passing(4*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, true)
}

func TestAFailedUnplacedReportIsRepeated(t *testing.T) {
	k := harnessWithoutMatch(t, job.Job{})
	id := k.trigger()
	k.fate = actors.FateRefused
	k.passing(15*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, false)
	k.fate = actors.FateApplied
	k.passing(15*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseManual, true)
}

func TestAMissedDueTimeWaitsForAMemberForItsWindow(t *testing.T) {
	k := harnessWithoutMatch(t, job.Job{Schedule: "@every 1h", MisfireWindow: time.Minute})
	def, _ := k.state.InForce("job")
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_PutJob{PutJob: &orrerypb.PutJob{
		Job: def.Record.GetJob(), Base: def.Base(), NextNs: wire.Nanos(k.Wall) + 1,
	}}})
	k.Pass(time.Second)
	id := k.due()
	k.passing(55*time.Second, "m1")
	k.wantUnplaced(id, execution.CauseCatchUp, true)
	k.passing(10*time.Second, "m1")
	x := k.execution(id)
	if execution.Outcome(x.GetOutcome()) != execution.OutcomeSkipped ||
		x.GetReason() != string(execution.ReasonUnplaced) {
		t.Errorf("after its window it is %v, want skipped", x)
	}
}
