package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// runningOnM1 returns a harness whose only member runs an attempt.
func runningOnM1(t *testing.T, j job.Job) (*harness, execution.ID, *orrerypb.RunAttempt) {
	k := harnessWithLineages(t, j, "m1")
	id := k.trigger()
	k.answering(100*time.Millisecond, "m1")
	run := k.theRun("m1")
	k.starts("m1", run)
	return k, id, run
}

// comesAs starts the next agent of m1, on the machine with a lineage.
func (k *harness) comesAs(lineage []uint64, held ...*orrerypb.HeldAttempt) {
	k.forget()
	k.roster[0].Incarnation = lineage[len(lineage)-1]
	k.lineage["m1"] = lineage
	k.Give(actors.MemberChanged{Member: k.roster[0]})
	k.open("m1", held...)
}

func (k *harness) disowns(run *orrerypb.RunAttempt, incarnation uint64) {
	k.Give(&orrerypb.AttemptRefused{
		Term:        k.term,
		Attempt:     run.GetAttempt(),
		Member:      "m1",
		Incarnation: incarnation,
		Reason:      string(execution.ReasonRestarted),
	})
	k.settle()
}

func (k *harness) cancels(id execution.ID, reason execution.Reason) {
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_Cancel{Cancel: &orrerypb.Cancel{Execution: uint64(id), Reason: string(reason)}},
	})
	k.settle()
}

func TestARebootEndsAttemptsAtOnce(t *testing.T) {
	k, id, run := runningOnM1(t, job.Job{OnLost: job.OnLostWait})
	k.comesAs([]uint64{1, 2})
	k.disowns(run, 2)
	k.wantLost(id, execution.ReasonRestarted)
}

func TestAnOrphanIsLostWhenItsLeaseHasRunOut(t *testing.T) {
	k, id, run := runningOnM1(t, job.Job{})
	k.passing(10 * time.Second)
	k.disowns(run, 2) // before its first heartbeat
	k.comesAs([]uint64{2})
	k.disowns(run, 2)
	k.passing(9*time.Second, "m1")
	k.comesAs([]uint64{2, 3}) // its own restarts prolong nothing
	k.passing(10*time.Second, "m1")
	k.wantLost(id, "")
	if !store.IsOrphaned(k.execution(id).GetSlots()[0]) {
		t.Error("the state does not know the orphan")
	}
	k.passing(2*time.Second, "m1")
	k.wantLost(id, execution.ReasonSilent)
}

func TestAnOrphanThatWaitsNeedsAPerson(t *testing.T) {
	k, id, run := runningOnM1(t, job.Job{OnLost: job.OnLostWait})
	k.comesAs([]uint64{2})
	k.passing(time.Minute, "m1")
	k.depose()
	k.open("m1")
	k.passing(time.Minute, "m1")
	grants := heardBy[*orrerypb.HeartbeatGranted](k, "m1")
	if grants[len(grants)-1].GetFenceFloor() <= run.GetAttempt().GetFence() {
		t.Error("the new machine must remember every fence while the orphan is open")
	}
	k.roster[0].Status = placement.MemberLeft
	k.Give(actors.MemberChanged{Member: k.roster[0]})
	k.passing(time.Minute)
	k.wantLost(id, "")
	k.cancels(id, execution.ReasonUser)
	if x := k.execution(id); execution.Outcome(x.GetOutcome()) != execution.OutcomeCancelled {
		t.Errorf("after the cancel it is %v", x)
	}
}

func TestAnOrphanUsesNoSlotAndCanBeFound(t *testing.T) {
	k, id, run := runningOnM1(t, job.Job{OnLost: job.OnLostWait})
	k.comesAs([]uint64{2})
	k.trigger()
	k.trigger()
	k.answering(100*time.Millisecond, "m1")
	if len(k.runs("m1")) != 2 {
		t.Fatalf("the new machine has two slots, and was sent %v", k.runs("m1"))
	}
	k.comesAs([]uint64{1, 3}, &orrerypb.HeldAttempt{Attempt: run.GetAttempt()})
	if store.IsOrphaned(k.execution(id).GetSlots()[0]) {
		t.Error("it is still an orphan, although its machine is back")
	}
	k.finishes("m1", run, execution.Result{Succeeded: true})
	k.wantSlot(id, 0, execution.StateClosed, 1, "m1")
}

// deletes tells the leader that a person has deleted m1, which is silent.
func (k *harness) deletes() {
	k.Give(actors.MemberChanged{Member: actors.Member{Name: "m1", Status: placement.MemberLeft}})
	k.passing(40 * time.Second)
}

func TestAPersonRetriesWhatWaitedForADeletedMember(t *testing.T) {
	job := job.Job{OnLost: job.OnLostWait, Retry: job.Retry{Max: 1}}
	k, id, _ := runningOnM1(t, job)
	k.deletes()
	if got := execution.Outcome(k.execution(id).GetOutcome()); got != execution.OutcomeLost {
		t.Errorf("the outcome is %q, want lost", got)
	}
}

func TestAnAttemptThatCountsAgainstALimitEndsWithItsLease(t *testing.T) {
	for _, job := range []job.Job{{MaxParallel: 5}, {Each: job.Each{Shards: 3}, Parallel: job.Parallel{N: 1}}} {
		if _, _, run := runningOnM1(t, job); !run.GetRestartable() {
			t.Errorf("with max_parallel %d, it outlives its lease", job.MaxParallel)
		}
	}
}
