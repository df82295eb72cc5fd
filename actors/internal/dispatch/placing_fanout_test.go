package dispatch_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// sentRun is an attempt, and the member that it was sent to.
type sentRun struct {
	*orrerypb.RunAttempt
	member string
}

// newRuns returns the attempts that were sent since the last call, and reports them as started.
func (k *harness) newRuns() (runs []sentRun) {
	for _, m := range k.roster {
		for _, r := range k.runs(m.Name) {
			runs = append(runs, sentRun{r, m.Name})
		}
	}
	k.said = slices.DeleteFunc(k.said, func(s actortest.Message) bool {
		_, is := s.Msg.(*orrerypb.RunAttempt)
		return is
	})
	slices.SortFunc(runs, func(a, b sentRun) int { return int(a.Attempt.Fence) - int(b.Attempt.Fence) })
	for _, r := range runs {
		k.starts(r.member, r.RunAttempt)
	}
	return runs
}

func (k *harness) succeeds(r sentRun) {
	k.finishes(r.member, r.RunAttempt, execution.Result{Succeeded: true})
}

// wantSent checks the new attempts, each as "job index/total values".
func (k *harness) wantSent(want ...string) []sentRun {
	k.t.Helper()
	var got []string
	runs := k.newRuns()
	for _, r := range runs {
		text := fmt.Sprintf("%s %d/%d", r.Job, r.Index, r.Total)
		if values := r.Params.GetPlain(); len(values) > 0 {
			text += fmt.Sprint(" ", values)
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		k.t.Fatalf("sent %q, want %q", got, want)
	}
	return runs
}

// allAtOnce returns a job whose items leave no slot free.
func allAtOnce(items int) job.Job {
	return job.Job{Each: job.Each{Shards: items}, Parallel: job.Parallel{N: items}}
}

func TestItemsStartInOrderWithTheirValues(t *testing.T) {
	k := resourceHarness(t, nil, "m1", "m2")
	j := job.Job{
		Each:     job.Each{Name: "c", List: []string{`{"id":1}`, `{"id":2}`, `{"id":3}`}},
		Parallel: job.Parallel{N: 2},
	}
	k.put(j.WithParams(job.Params{"id": {From: "c.id"}}))
	id := k.trigger()
	runs := k.wantSent(`job 0/3 map[c:{"id":1} id:1]`, `job 1/3 map[c:{"id":2} id:2]`)
	if runs[0].member == runs[1].member {
		t.Errorf("both items run on %s", runs[0].member)
	}
	k.succeeds(runs[1])
	k.succeeds(k.wantSent(`job 2/3 map[c:{"id":3} id:3]`)[0])
	k.succeeds(runs[0])
	if x := k.execution(id); execution.Outcome(x.Outcome) != execution.OutcomeSucceeded || k.waitingSlots(id) > 0 {
		t.Errorf("the execution is %v, and %d slots wait", x, k.waitingSlots(id))
	}
}

func TestAnItemIsLeasedIfItsLossLetsAnotherStart(t *testing.T) {
	two, one := job.Each{Shards: 2}, job.Parallel{N: 1}
	for name, tt := range map[string]struct {
		job    job.Job
		leased [2]bool
	}{
		"only the last has no successor": {job.Job{Each: two, Parallel: one}, [2]bool{true, false}},
		"all start at once":              {job: allAtOnce(2)},
		"stop_after skips the next":      {job: job.Job{Each: two, Parallel: one, StopAfter: 1}},
		"the job waits for its member":   {job: job.Job{Each: two, Parallel: one, OnLost: job.OnLostWait}},
	} {
		t.Run(name, func(t *testing.T) {
			k := resourceHarness(t, nil, "m1")
			k.put(tt.job)
			k.trigger()
			want := []string{"job 0/2", "job 1/2"}
			runs := k.wantSent(want[:tt.job.Parallel.N]...)
			if len(runs) == 1 {
				k.succeeds(runs[0])
				runs = append(runs, k.wantSent(want[1])...)
			}
			if got := [2]bool{runs[0].GetRestartable(), runs[1].GetRestartable()}; got != tt.leased {
				t.Errorf("restartable: %v, want %v", got, tt.leased)
			}
		})
	}
}

func TestItemsGiveWayToOtherRuns(t *testing.T) {
	for priority, next := range map[int]string{0: "other 0/1", -1: "job 2/9"} {
		k := resourceHarness(t, nil, "m1")
		k.put(allAtOnce(9))
		k.put(job.Job{Name: "other", Priority: priority})
		k.trigger()
		runs := k.wantSent("job 0/9", "job 1/9")
		k.triggerJob("other")
		k.succeeds(runs[0])
		k.wantSent(next)
	}
}

func TestItemsLeaveASlotToRunsOfTheirPriority(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(job.Job{Each: job.Each{Shards: 3}})
	k.put(job.Job{Name: "same"})
	k.put(job.Job{Name: "lower", Priority: -1})
	k.trigger()
	first := k.wantSent("job 0/3")[0]
	k.triggerJob("lower")
	k.triggerJob("same")
	k.succeeds(k.wantSent("same 0/1")[0])
	k.wantSent()
	k.succeeds(first)
	k.succeeds(k.wantSent("job 1/3")[0])
	k.wantSent("job 2/3", "lower 0/1")
}

func TestOneItemRunsHoweverManyRunsWait(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(allAtOnce(9))
	k.put(job.Job{Name: "other"})
	k.trigger()
	runs := k.wantSent("job 0/9", "job 1/9")
	k.triggerJob("other")
	k.triggerJob("other")
	k.succeeds(runs[0])
	k.succeeds(runs[1])
	k.wantSent("other 0/1", "job 2/9")
}

func TestItemsAreNotKeptBackByARunWithoutMembers(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(allAtOnce(3))
	k.put(job.Job{Name: "nowhere", Tags: map[string]string{"role": "none"}})
	k.triggerJob("nowhere")
	k.trigger()
	k.wantSent("job 0/3", "job 1/3")
}

func TestEachItemUsesItsOwnResources(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 2}, "m1", "m2")
	k.put(job.Job{Each: job.Each{Shards: 4}, Uses: amounts{"db": 1}})
	k.trigger()
	k.succeeds(k.wantSent("job 0/4", "job 1/4")[1])
	k.wantSent("job 2/4")
	for _, c := range k.decided {
		for _, item := range c.GetAssign().GetItems() {
			if item.Slots[0].Slot == 3 {
				t.Errorf("proposed %v, for which nothing is free", item)
			}
		}
	}
}

func TestANewLeaderPlacesTheItemsThatAreDue(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(job.Job{Each: job.Each{Shards: 2}, Parallel: job.Parallel{N: 1}})
	k.trigger()
	first := k.wantSent("job 0/2")[0]
	k.Give(actors.LeadershipLost{Term: k.term})
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{
		{Attempt: first.Attempt, Result: &orrerypb.Result{Succeeded: true}},
	}}}})
	k.depose()
	k.open("m1")
	k.wantSent("job 1/2")
}

func TestAnItemWhoseAssignFailedIsPlacedAgain(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(job.Job{Each: job.Each{Shards: 2}, Parallel: job.Parallel{N: 1}})
	id := k.trigger()
	k.wantSent("job 0/2")
	k.fate = actors.FateRefused
	first := k.execution(id).Slots[0]
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: []*orrerypb.FinishItem{
		{
			Attempt: &orrerypb.AttemptRef{Execution: uint64(id), N: 1, Fence: first.Fence},
			Result:  &orrerypb.Result{Succeeded: true},
		},
	}}}})
	k.settle()
	k.wantSent()
	k.fate = actors.FateApplied
	k.passing(k.d.Lead().Config.HeartbeatEvery, "m1")
	k.wantSent("job 1/2")
}

func TestATickDoesNotGiveAwayWhatAnItemInDoubtMayHold(t *testing.T) {
	for _, uses := range []amounts{nil, {"db": 1}} {
		k := resourceHarness(t, amounts{"db": 9}, "m1")
		job := allAtOnce(4)
		job.Uses = uses
		k.put(job)
		k.held = true
		k.trigger()
		k.commit(k.waiting[0], actors.FateApplied)
		k.settle()
		k.commit(k.waiting[1], actors.FateUnknown)
		k.Give(k.d.NextTick())
		k.settle()
		if len(k.waiting) != 2 {
			t.Errorf("with the resources %v, the second slot is given out twice: %v", uses, k.waiting)
		}
	}
}

func TestARollPassesOverAnAbsentMember(t *testing.T) {
	k := resourceHarness(t, nil, "m1", "m2", "m3")
	k.put(job.Job{Targets: placement.TargetsAll, Parallel: job.Parallel{N: 1}})
	id := k.trigger()
	first := k.wantSent("job 0/3")[0]
	k.passing(10*time.Second, "m1", "m3")
	k.succeeds(first)
	k.passing(k.d.Lead().Config.MisfireAfter-time.Second, "m1", "m3")
	k.wantSent()
	k.passing(3*time.Second, "m1", "m3")
	k.succeeds(k.wantSent("job 2/3")[0])
	x := k.execution(id)
	if execution.Outcome(x.Outcome) != execution.OutcomeLost || x.Reason != string(execution.ReasonUnplaced) {
		t.Errorf("the execution is %v", x)
	}
}

func TestARollNamesTheMembersThatAreAway(t *testing.T) {
	for _, uses := range []amounts{nil, {"db": 1}} {
		k := resourceHarness(t, amounts{"db": 1}, "m1", "silent", "left", "drains")
		k.passing(10*time.Second, "m1", "drains")
		k.Give(actors.MemberChanged{Member: actors.Member{Name: "left", Incarnation: 1, Status: placement.MemberLeft}})
		k.Give(actors.MemberChanged{Member: actors.Member{Name: "failed", Incarnation: 1, Status: placement.MemberFailed}})
		k.Give(actors.MemberChanged{Member: actors.Member{
			Name: "server", Incarnation: 1, Tags: map[string]string{"server": "true"},
		}})
		drain := k.heartbeat("drains")
		drain.Executors = actor.NoExecutor
		k.Give(drain)
		workers := map[string]string{"server": "false"}
		k.put(job.Job{Targets: placement.TargetsAll, Tags: workers, StopAfter: 1, Uses: uses})
		k.trigger()
		away := k.decided[len(k.decided)-1].GetAssign().Items[0].Slots[0].Place.Away
		if !slices.Equal(away, []string{"drains", "failed", "silent"}) {
			t.Errorf("with the resources %v, %v are away", uses, away)
		}
	}
}

func TestCancellingAnItemStopsNoOther(t *testing.T) {
	k := resourceHarness(t, nil, "m1")
	k.put(allAtOnce(2))
	id := k.trigger()
	second := k.wantSent("job 0/2", "job 1/2")[1].Attempt
	k.Give(actors.Happened{Events: []*orrerypb.Event{
		{Kind: store.EventCancelling, Execution: uint64(id), Attempt: second, Reason: string(execution.ReasonUser)},
	}})
	if sent := heardBy[*orrerypb.CancelAttempt](k, "m1"); len(sent) != 1 || sent[0].Attempt.Slot != 1 {
		t.Errorf("cancelled %v", sent)
	}
}

// Allocations count all that is decoded, copied, encoded and emitted, in the state and in the Dispatcher.
func TestTheCostOfARunIsLinearInItsItems(t *testing.T) {
	jobs := map[string]job.Job{
		"all at once": {},
		"in parallel": {Parallel: job.Parallel{N: 3}},
		"in a line":   {Uses: amounts{"db": 1}},
	}
	for name, j := range jobs {
		cost := func(items int) float64 {
			k := resourceHarness(t, amounts{"db": 3}, "m1", "m2")
			j.Each = job.Each{Shards: items}
			k.put(j)
			return testing.AllocsPerRun(1, func() {
				id, ended := k.trigger(), 0
				for runs := k.newRuns(); len(runs) > 0; runs = k.newRuns() {
					for _, r := range runs {
						k.Give(&orrerypb.AttemptDone{
							Member:  r.member,
							Attempt: r.Attempt,
							Result:  &orrerypb.Result{Succeeded: true},
						})
						k.settle()
						ended++
					}
					k.beat("m1")
					k.beat("m2")
					k.Pass(finishEvery)
					k.settle()
					k.said = slices.DeleteFunc(k.said, func(s actortest.Message) bool {
						_, is := s.Msg.(*orrerypb.RunAttempt)
						return !is
					})
				}
				if x := k.execution(id); ended != items || int(x.Progress.Succeeded) != items {
					t.Fatalf("%s: %d of %d items ran: %v", name, ended, items, x.Progress)
				}
			})
		}
		if few, many := cost(100), cost(1000); many > 14*few {
			t.Errorf("%s: 100 items take %.0f allocations, 1000 take %.0f", name, few, many)
		} else {
			t.Logf("%s: %.0f and %.0f allocations", name, few, many)
		}
	}
}
