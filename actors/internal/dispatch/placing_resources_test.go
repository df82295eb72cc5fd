package dispatch_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

type amounts = map[string]int64

// resourceHarness is a harness with the cluster's resources. Each member has two slots; m1 also has a gpu.
func resourceHarness(t testing.TB, capacities amounts, members ...string) *harness {
	k := newHarness(t, members...)
	t.Cleanup(func() {
		if err := k.state.CheckInvariants(); err != nil {
			t.Error(err)
		}
		_ = k.state.Close()
	})
	k.has = map[string]amounts{"m1": {"gpu": 1}}
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.lead()
	for name, n := range capacities {
		k.setCapacity(name, n)
	}
	for _, name := range members {
		k.open(name)
	}
	return k
}

func (k *harness) setCapacity(name string, n int64) {
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_WriteNamed{
			WriteNamed: &orrerypb.WriteNamed{Named: wire.FromResource(placement.Resource{Name: name, Capacity: n})},
		},
	})
	k.Give(actors.CatalogChanged{Catalog: k.state.Catalog()})
	k.settle()
}

// use runs a new job that uses these amounts.
func (k *harness) use(uses amounts) execution.ID {
	name := fmt.Sprint("user", k.state.Meta().GetLastExecution())
	k.put(job.Job{Name: name, Uses: uses})
	return k.triggerJob(name)
}

// end ends the running attempts of an execution.
func (k *harness) end(id execution.ID, succeeded bool) {
	for i, slot := range k.execution(id).Slots {
		ref := &orrerypb.AttemptRef{Execution: uint64(id), Slot: uint32(i), N: slot.N, Fence: slot.Fence}
		k.apply(&orrerypb.Command{
			Body: &orrerypb.Command_Finish{
				Finish: &orrerypb.Finish{
					Items: []*orrerypb.FinishItem{{Attempt: ref, Result: &orrerypb.Result{Succeeded: succeeded}}},
				},
			},
		})
	}
	k.settle()
}

func (k *harness) running() (ids []execution.ID) {
	for _, x := range k.state.Assigned(0, 1000) {
		ids = append(ids, execution.ID(x.Execution.Id))
	}
	return ids
}

func (k *harness) wantRunning(ids ...execution.ID) {
	k.t.Helper()
	if got := k.running(); !slices.Equal(got, ids) {
		k.t.Errorf("%v run, want %v", got, ids)
	}
}

func TestALockIsServedByPriorityAndAge(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1", "m2")
	first, second := k.use(amounts{"db": 1}), k.use(amounts{"db": 1})
	k.put(job.Job{Uses: amounts{"db": 1}, Priority: 5})
	urgent, other := k.trigger(), k.use(nil)
	k.wantRunning(first, other)
	k.end(first, true)
	k.wantRunning(urgent, other)
	k.end(urgent, false)
	k.wantRunning(second, other)
}

func TestSkippedRunsLeaveTheLine(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	holder := k.use(amounts{"db": 1})
	k.put(job.Job{Uses: amounts{"db": 1}, StartDeadline: time.Minute})
	skipped, next := k.trigger(), k.trigger()
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Cancel{
			Cancel: &orrerypb.Cancel{Execution: uint64(skipped), Reason: string(execution.ReasonStartDeadline)},
		},
	})
	k.end(holder, true)
	k.wantRunning(next)
}

func TestSmallRunsDoNotStarveALargeOne(t *testing.T) {
	for name, test := range map[string]struct{ small, large amounts }{
		"of the cluster": {amounts{"db": 1}, amounts{"db": 2}},
		"of slots":       {nil, amounts{"slots": 2}},
	} {
		for _, knob := range []string{"", actors.KnobOvertakeInLine} {
			t.Run(name+knob, func(t *testing.T) {
				k := resourceHarness(t, amounts{"db": 2}, "m1")
				k.Knobs[knob] = true
				before := k.use(test.small)
				large := k.use(test.large)
				behind := k.use(test.small)
				if knob != "" {
					k.wantRunning(before, behind)
					return
				}
				k.wantRunning(before)
				k.end(before, true)
				k.wantRunning(large)
				k.end(large, true)
				k.wantRunning(behind)
			})
		}
	}
}

func TestARunThatLacksSeveralThingsIsOvertakenForAMinute(t *testing.T) {
	k := resourceHarness(t, amounts{"a": 1, "b": 1}, "m1", "m2")
	a := k.use(amounts{"a": 1})
	b := k.use(amounts{"b": 1})
	both := k.use(amounts{"a": 1, "b": 1})
	overtakes := k.use(amounts{"a": 1})
	k.end(a, true)
	k.wantRunning(b, overtakes)
	waits := k.use(amounts{"a": 1})
	for range queue.OvertakenFor / (10 * time.Second) {
		k.passing(10*time.Second, "m1", "m2")
		k.forget()
	}
	k.end(overtakes, true)
	k.wantRunning(b)
	k.end(b, true)
	k.wantRunning(both)
	k.end(both, true)
	k.wantRunning(waits)
}

func TestWhatCanNeverRunHoldsUpNobody(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 3}, "m1")
	holder, tooLarge := k.use(amounts{"db": 2}), k.use(amounts{"db": 3})
	k.setCapacity("db", 2)
	k.use(amounts{"db": 1, "tpu": 1})
	k.use(amounts{"db": 1, "slots": 3})
	small := k.use(amounts{"db": 1})
	k.end(holder, true)
	k.wantRunning(small)
	k.end(small, true)
	k.setCapacity("db", 3)
	k.wantRunning(tooLarge)
}

func TestAMembersResourcesAreCounted(t *testing.T) {
	k := resourceHarness(t, nil, "m1", "m2")
	first, second := k.use(amounts{"gpu": 1}), k.use(amounts{"gpu": 1})
	k.wantRunning(first)
	k.end(first, true)
	k.wantSlot(second, 0, execution.StateRunning, 1, "m1")
}

func TestNothingIsHeldDuringABackOff(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	k.put(job.Job{Uses: amounts{"db": 1}, Retry: job.Retry{Max: 1}})
	retried := k.trigger()
	second := k.trigger()
	third := k.trigger()
	k.end(retried, false)
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: retried, N: 1})
	k.settle()
	k.wantRunning(second)
	k.end(second, true)
	k.wantRunning(retried)
	k.end(retried, true)
	k.wantRunning(third)
}

func TestANewLeaderKnowsWhoHoldsAndWhoWaits(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	holder, waiter := k.use(amounts{"db": 1}), k.use(amounts{"db": 1})
	ref := k.theRun("m1").GetAttempt()
	k.depose()
	k.open("m1", &orrerypb.HeldAttempt{Attempt: ref})
	k.wantRunning(holder)
	k.end(holder, true)
	k.wantRunning(waiter)
}

func TestWaitingForTheClusterIsNoMissedRun(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	k.use(amounts{"db": 1, "slots": 2})
	excused, unplaced := k.use(amounts{"db": 1}), k.use(amounts{"tpu": 1})
	k.passing(5*time.Second, "m1")
	if k.execution(unplaced).GetMissed() {
		t.Error("it was reported before misfire_after")
	}
	k.passing(time.Minute, "m1")
	if k.execution(excused).GetMissed() || !k.execution(unplaced).GetMissed() {
		t.Errorf("%v\n%v", k.execution(excused), k.execution(unplaced))
	}
}

func TestAHolderIsLeased(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	k.use(amounts{"db": 1})
	if !k.theRun("m1").GetRestartable() {
		t.Error("a cut-off member would keep running it after another run got its resource")
	}
}

// In any order of runs, ends, refusals and late commits, no capacity is exceeded, and everything runs in the end.
func TestResourcesAreNeitherExceededNorLeaked(t *testing.T) {
	check := func(r rapid.TB, seed uint64) {
		draw := rand.New(rand.NewPCG(seed, 1)).IntN
		k := resourceHarness(t, amounts{"a": 2, "b": 1}, "m1", "m2")
		shapes := []amounts{
			nil, {"a": 1}, {"a": 2}, {"b": 1}, {"a": 1, "b": 1}, {"gpu": 1},
			{"gpu": 1, "a": 1}, {"slots": 2}, {"slots": 2, "b": 1},
		}
		endOne := func() {
			if ids := k.running(); len(ids) > 0 {
				k.end(ids[draw(len(ids))], true)
			}
		}
		commit := func(fate actors.Fate) {
			if len(k.waiting) > 0 {
				m := k.waiting[0]
				k.waiting = k.waiting[1:]
				k.commit(m, fate)
				k.settle()
			}
		}
		k.held = true
		for range 60 {
			switch draw(8) {
			case 0, 1:
				k.put(job.Job{Uses: shapes[draw(len(shapes))], Priority: draw(2)})
				k.trigger()
			case 2, 3:
				endOne()
			case 4:
				commit(actors.FateRefused)
			case 5:
				k.passing(time.Second, "m1", "m2")
			default:
				commit(actors.FateApplied)
			}
			used := amounts{}
			for _, x := range k.state.Assigned(0, 100) {
				for name, n := range x.Definition.Job.Uses {
					used[name] += n
				}
				used[x.Execution.Slots[0].Member] += max(1, x.Definition.Job.Uses["slots"])
			}
			if used["a"] > 2 || used["b"] > 1 || used["gpu"] > 1 || used["m1"] > 2 || used["m2"] > 2 {
				r.Fatalf("in use: %v", used)
			}
		}
		for k.held = false; len(k.waiting) > 0; {
			commit(actors.FateApplied)
		}
		for k.passing(time.Second, "m1", "m2"); len(k.running()) > 0; {
			endOne()
		}
		left := slices.Concat(k.state.Lined(0, 1), k.state.Ready(0, 1))
		if len(left) > 0 || field(k.d.Placing().Resources, "grants").Len()+k.queue().Lines() > 0 {
			r.Fatalf("nothing runs, and %v waits; the lines are %+v", left, k.queue())
		}
	}
	check(t, 0x13cbc) // the report of an unplaced run is settled before its assignment, which an edit has made stale
	rapid.Check(t, func(r *rapid.T) { check(r, rapid.Uint64().Draw(r, "seed")) })
}

func TestABookingRunsWhereItsFileWasSeen(t *testing.T) {
	for _, job := range []job.Job{{}, {Uses: amounts{"db": 1}}, {Targets: placement.TargetsAll}} {
		k := resourceHarness(t, amounts{"db": 3}, "m1", "m2")
		k.put(job)
		book := func(key, member string) *orrerypb.ExecutionRecord {
			def, _ := k.state.InForce("job")
			id := execution.ID(k.apply(&orrerypb.Command{
				Revision: k.state.Catalog().Revision(),
				Body: &orrerypb.Command_Book{Book: &orrerypb.Book{
					Base: def.Base(), Request: &orrerypb.BookRequest{Name: "job", Key: key, Member: member},
				}},
			}).GetExecution())
			k.Give(actors.BackoffElapsed{Term: k.term, Execution: id})
			k.settle()
			return k.execution(id)
		}
		for _, key := range []string{"a", "b"} {
			k.wantSlot(execution.ID(book(key, "m2").Id), 0, execution.StateRunning, 1, "m2")
		}
		if x := book("c", "gone"); len(x.Slots) > 0 && len(x.Slots[0].Attempts) > 0 {
			t.Errorf("seen on a member that is gone: %v", x)
		}
		if job.Targets != placement.TargetsAll {
			k.wantSlot(execution.ID(book("c", "m1").Id), 0, execution.StateRunning, 1, "m1")
		}
	}
}

func TestWatchesAreHandedOut(t *testing.T) {
	members := []string{"m1", "m2", "m3"}
	k := resourceHarness(t, nil, members...)
	lists := func() string {
		k.passing(2*time.Second, members...)
		k.forget()
		var all []string
		for _, name := range members {
			k.beat(name)
			for _, list := range heardBy[*orrerypb.Watches](k, name) {
				all = append(all, fmt.Sprint(name, ":", len(list.Watches)))
			}
		}
		return strings.Join(all, " ")
	}
	triggers := []job.Trigger{{Kind: option.TriggerFile}, {Kind: option.ExecutorKafka}, {Kind: option.TriggerCall}}
	k.put(job.Job{Triggers: triggers})
	if got := lists(); got != "m1:1 m2:2 m3:2" {
		t.Errorf("all watch the folder, and two the broker: %s", got)
	}
	k.depose()
	members = []string{"m1", "m3"}
	k.open("m1")
	k.open("m3")
	if got := lists(); got != "m1:2 m3:2" {
		t.Errorf("under a new leader, without m2: %s", got)
	}
	k.put(job.Job{})
	lists()
	h := k.heartbeat("m1")
	h.Watching = 7
	k.Give(h)
	if len(heardBy[*orrerypb.Watches](k, "m1")) != 1 {
		t.Error("a member that still watches something is not asked to stop")
	}
}

// BenchmarkBesideALongLine measures a run that needs nothing while others wait for a lock.
func BenchmarkBesideALongLine(b *testing.B) {
	for _, waiting := range []int{0, 1000, 100_000} {
		b.Run(fmt.Sprint(waiting), func(b *testing.B) {
			k := resourceHarness(b, amounts{"db": 1}, "m1", "m2")
			k.use(amounts{"db": 1})
			k.put(job.Job{Name: "waiter", Uses: amounts{"db": 1}})
			for range waiting {
				k.triggerJob("waiter")
			}
			k.put(job.Job{})
			for b.Loop() {
				k.end(k.trigger(), true)
				k.forget()
			}
		})
	}
}

// It would otherwise be offered the resource, which then stays idle until the next tick.
func TestARunOfABackfillThatMakesWayLeavesItsLine(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}) // it has no members
	k.put(job.Job{Schedule: "@daily", Overlap: job.OverlapSkip, Uses: amounts{"db": 1}})
	def, _ := k.state.InForce("job")
	yesterday := int32(schedule.DateOf(k.Wall, time.UTC) - 1)
	plan, err := store.PlanBackfill([]*store.Definition{def}, &orrerypb.StartBackfillRequest{
		Names:    []string{"job"},
		FromDate: yesterday,
		ToDate:   yesterday,
	}, k.Wall)
	if err != nil {
		t.Fatal(err)
	}
	k.apply(&orrerypb.Command{
		Revision: k.state.Catalog().Revision(),
		Body:     &orrerypb.Command_StartBackfill{StartBackfill: plan},
	})
	k.settle()
	backfilled := execution.ID(k.state.Meta().GetLastExecution())
	if !k.inLine(backfilled) {
		t.Fatal("the run of the backfill is not in line")
	}
	id := k.trigger()
	if !k.inLine(id) || k.inLine(backfilled) {
		t.Errorf("in line: %+v, want only execution %d", k.queue(), id)
	}
}
