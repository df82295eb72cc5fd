package dispatch_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/internal/actortest"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var inBerlin = map[string]string{"site": "berlin"}

// remoteHarness has the member m1, and remote workers in Berlin, all in session.
func remoteHarness(t *testing.T, j job.Job, workers ...string) *harness {
	k := newHarness(t, "m1")
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	for i, name := range workers {
		k.roster = append(k.roster, actors.Member{
			Name:        name,
			Incarnation: 5,
			Tags:        inBerlin,
			Remote:      placement.Remote{Admission: uint64(i + 1), Scope: "*", Tags: inBerlin},
		})
	}
	k.put(j)
	k.lead()
	for _, m := range k.roster {
		k.open(m.Name)
	}
	return k
}

func TestARemoteWorkerGetsNoRunAndNoRetryOfAJobThatDoesNotNameIt(t *testing.T) {
	k := remoteHarness(t, job.Job{Retry: job.Retry{Max: 1, Node: job.RetryDifferent}}, "w1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), execution.Result{Reason: execution.ReasonExit})
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.settle() // or the next run would take over from the retry
	k.trigger()
	k.trigger() // m1 is full
	k.passing(2*time.Second, "m1", "w1")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
	if k.runs("w1") != nil {
		t.Errorf("w1 was sent %v", k.runs("w1"))
	}
}

func TestARetryGoesToAnotherRemoteWorker(t *testing.T) {
	k := remoteHarness(
		t, job.Job{Tags: inBerlin, Retry: job.Retry{Max: 1, Node: job.RetryDifferent}}, "w1", "w2",
	)
	id := k.trigger()
	first := k.execution(id).Slots[0].Member
	k.finishes(first, k.theRun(first), execution.Result{Reason: execution.ReasonExit})
	k.Give(actors.BackoffElapsed{Term: k.term, Execution: id, N: 1})
	k.settle()
	k.wantSlot(id, 0, execution.StateRunning, 2, map[string]string{"w1": "w2", "w2": "w1"}[first])
}

func TestAForgedResultDoesNotDisplaceTheTrueOne(t *testing.T) {
	k := remoteHarness(t, job.Job{}, "w1")
	id := k.trigger()
	run := k.theRun("m1")
	k.Give(&orrerypb.AttemptDone{Member: "w1", Admission: 1, Attempt: run.Attempt, Result: &orrerypb.Result{}})
	k.finishes("m1", run, execution.Result{Succeeded: true})
	if x := k.execution(id); x.Outcome != uint32(execution.OutcomeSucceeded) {
		t.Errorf("the execution is %v", x)
	}
}

func TestARemoteWorkerCannotSaveAnothersStray(t *testing.T) {
	k := remoteHarness(t, job.Job{}, "w1")
	held := &orrerypb.HeldAttempt{Attempt: actortest.AttemptRef(7)}
	k.open("m1", held)
	k.open("w1", held)
	k.Give(&orrerypb.AttemptRefused{Term: k.term, Member: "w1", Admission: 1, Attempt: held.Attempt})
	k.forget()
	k.passing(time.Second, "m1", "w1")
	if heardBy[*orrerypb.CancelAttempt](k, "m1") == nil {
		t.Error("m1 is no longer asked to cancel it")
	}
}

func TestTheClaimsOfARemoteWorkerAreBounded(t *testing.T) {
	k := remoteHarness(t, job.Job{}, "w1")
	var held []*orrerypb.HeldAttempt
	for fence := range uint64(2 * maxStrays) {
		k.Give(&orrerypb.AttemptDone{Member: "w1", Admission: 1, Attempt: actortest.AttemptRef(fence + 1)})
		held = append(held, &orrerypb.HeldAttempt{Attempt: actortest.AttemptRef(fence + 1)})
	}
	if n := field(k.d.Attempts().Results, "known").Len(); n != claimsPerBeat {
		t.Errorf("%d results wait for the log", n)
	}
	k.open("w1", held...)
	if len(k.strays("w1")) != maxStrays {
		t.Errorf("it has %d strays", len(k.strays("w1")))
	}
}

func TestARemovedWorkerIsSentNothing(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin, OnLost: job.OnLostWait}, "w1")
	id := k.trigger()
	k.listed("w1").Status = placement.MemberLeft
	k.Give(actors.MemberChanged{Member: *k.listed("w1")})
	k.forget()
	k.trigger()
	k.passing(k.d.Lead().Config.LostAfter-time.Second, "m1", "w1")
	k.wantLost(id, "") // its lease still runs
	k.passing(3*time.Second, "m1", "w1")
	k.wantLost(id, execution.ReasonShutdown)
	if heardBy[any](k, "w1") != nil {
		t.Errorf("it was sent %v", heardBy[any](k, "w1"))
	}
}

func TestTheNextHolderOfANameGetsNothingOfTheFormer(t *testing.T) {
	for _, incarnation := range []uint64{1, 5, 9} {
		k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1")
		id := k.trigger()
		run, w := k.theRun("w1"), k.listed("w1")
		w.Remote.Admission = 2
		w.Incarnation = incarnation
		k.Give(actors.MemberChanged{Member: *w})
		k.forget()
		k.open("w1", &orrerypb.HeldAttempt{Attempt: run.Attempt})
		k.finishes("w1", run, execution.Result{Succeeded: true})
		k.passing(k.d.Lead().Config.LostAfter+2*time.Second, "m1", "w1")
		k.wantLost(id, execution.ReasonSilent)
		if next := k.trigger(); k.theRun("w1").Attempt.Execution != uint64(next) {
			t.Errorf("incarnation %d was sent %v", incarnation, k.runs("w1"))
		}
	}
}

func TestAWorkerThatItsScopeNoLongerNamesIsNotSentTheJob(t *testing.T) {
	k := remoteHarness(t, job.Job{Metadata: inShop, ExecutorConfig: map[string]string{"command": "true"}}, "w1")
	define := func(members map[string]string) {
		write := &orrerypb.WriteNamed{
			Named: wire.FromScope(access.Scope{Name: "shop", RunAs: []string{access.AnyUser}, Members: members}),
		}
		k.apply(&orrerypb.Command{Body: &orrerypb.Command_WriteNamed{WriteNamed: write}})
		k.Give(actors.CatalogChanged{Catalog: k.state.Catalog()})
	}
	define(inBerlin)
	k.trigger()
	k.theRun("w1") // which is lost on the way
	define(nil)
	k.forget()
	k.passing(time.Second, "m1", "w1")
	run := k.theRun("w1")
	if run.Job != "" || run.ExecutorConfig != nil || wire.ToConfinement(run.Confinement).Admits(placement.Candidate{}) {
		t.Errorf("it was sent %v", run)
	}
}

func TestOnlyItsOwnJobsWaitForARemoteWorkerAfterAnElection(t *testing.T) {
	k := remoteHarness(t, job.Job{Targets: placement.TargetsAll}, "w1", "w2")
	k.put(job.Job{Name: "tills", Tags: inBerlin, Targets: placement.TargetsAll})
	k.roster[0].Tags = map[string]string{} // of m1; unknown ones might match
	k.depose()
	k.open("m1")
	k.open("w1")
	tills := k.triggerJob("tills")
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "m1")
	k.open("w2")
	k.wantSlot(tills, 1, execution.StateRunning, 1, "w2")
}

func TestRemoteWorkersMoveNeitherTheTimeNorTheLeadership(t *testing.T) {
	workers := []string{"w1", "w2", "w3", "w4"}
	k := remoteHarness(t, job.Job{}, workers...)
	k.unseen = []string{"s1", "s2", "s3"}
	for range 2 * stepAfter / time.Second {
		for _, name := range workers {
			h := k.heartbeat(name)
			h.WallNs += int64(time.Hour)
			k.Give(h)
		}
		k.passing(time.Second, "m1")
	}
	k.passing(2*k.d.Lead().Config.LostAfter, "m1") // their links stay up
	if off := k.d.Lead().Now().Sub(k.Wall); off != 0 || k.transfers > 0 {
		t.Errorf("the time is off by %v, after %d handovers", off, k.transfers)
	}
}

func TestRemoteWorkersShareQuorumChecks(t *testing.T) {
	var workers []string
	for i := range 50 {
		workers = append(workers, fmt.Sprint("w", i))
	}
	k := remoteHarness(t, job.Job{}, workers...)
	k.forget()
	before := k.checksBegun()
	k.passing(time.Second/renewalsPerBeat, workers...)
	checks, grants := k.checksBegun()-before, len(actortest.OfType[*orrerypb.HeartbeatGranted](k.said))
	if checks != 1 || grants != len(workers) {
		t.Errorf("%d checks for %d grants", checks, grants)
	}
}

func TestARemoteWorkerWatchesOnlyFilesAndReportsOnlyOnThose(t *testing.T) {
	k := remoteHarness(t, job.Job{
		Tags:     inBerlin,
		Triggers: []job.Trigger{{Kind: option.TriggerFile}, {Kind: option.ExecutorNATS}},
	}, "w1")
	k.passing(2*time.Second, "m1", "w1")
	h := k.heartbeat("w1")
	h.WatchProblems = map[string]string{"job": "no such folder", "payroll": "invented"}
	k.Give(h)
	list, problems := k.watches("w1"), field(k.member("w1"), "Report", "problems")
	if len(list.Watches) != 1 || list.Watches[0].Trigger.Kind != option.TriggerFile || problems.Len() != 1 {
		t.Errorf("it watches %v, and has the problems %v", list, problems)
	}
}

func TestAWorkerThatGetsItsNameBackIsToldThatItsSessionIsClosed(t *testing.T) {
	k := remoteHarness(t, job.Job{Tags: inBerlin}, "w1")
	k.passing(2*time.Second, "m1", "w1")
	grants := heardBy[*orrerypb.HeartbeatGranted](k, "w1")
	last, worker := grants[len(grants)-1], *k.listed("w1")
	passName := func(to actors.Member) {
		k.forget()
		*k.listed("w1") = to
		k.Give(actors.MemberChanged{Member: to})
	}
	passName(actors.Member{Name: "w1", Incarnation: 9})
	k.open("w1")
	passName(worker)
	told := heardBy[*orrerypb.HeartbeatGranted](k, "w1")
	if len(told) != 1 || told[0].Session != 0 || told[0].Incarnation != worker.Incarnation ||
		told[0].SentNs != last.SentNs || told[0].LostAfterNs != last.LostAfterNs {
		t.Fatalf("it was sent %v, want the lease of %v without a session", told, last)
	}
	k.open("w1")
	k.wantSlot(k.trigger(), 0, execution.StateRunning, 1, "w1")
}
