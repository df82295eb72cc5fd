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

// upToDate is like harnessWithSessions, with a state of the newest version.
func upToDate(t *testing.T, j job.Job, members ...string) *harness {
	k := newHarness(t, members...)
	k.apply(&orrerypb.Command{
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}},
	})
	k.put(j)
	k.lead()
	for _, name := range members {
		k.open(name)
	}
	return k
}

// A slot that is pinned to a member that never returns blocks neither the next execution nor the end
// of this one.
func TestAPermanentlyLostMemberBlocksNoJob(t *testing.T) {
	everywhere := job.Job{Targets: placement.TargetsAll, Overlap: job.OverlapSkip, Retry: job.Retry{Max: 1}}
	k := upToDate(t, everywhere, "m1", "m2")
	id := k.trigger()
	r := k.theRun("m1")
	k.finishes("m1", r, execution.Result{Succeeded: true})
	k.passing(31*time.Second, "m1")
	k.elapsed(id, 1, 1)
	if skipped := k.execution(k.trigger()); execution.Outcome(skipped.GetOutcome()) != execution.OutcomeSkipped {
		t.Fatalf("before misfire_after has passed, the next execution is %v", skipped)
	}
	k.passing(12*time.Second, "m1")
	k.elapsed(id, 1, 1) // as the Scheduler repeats
	next := k.execution(k.trigger())
	if len(next.GetSlots()) != 1 || next.GetSlots()[0].GetMember() != "m1" {
		t.Errorf("the next execution is %v, want it on m1", next)
	}
	x := k.execution(id)
	if execution.Outcome(x.GetOutcome()) != execution.OutcomeLost || x.GetReason() != string(execution.ReasonSilent) {
		t.Errorf("the execution with a part on m2 is %v", x)
	}
}

func TestAPartWaitsForItsMemberAsLongAsABackoffMayLast(t *testing.T) {
	everywhere := job.Job{
		Targets: placement.TargetsAll,
		Retry:   job.Retry{Max: 1, Backoff: job.Backoff{Max: time.Minute}},
	}
	for name, back := range map[string]bool{"it returns": true, "it does not": false} {
		t.Run(name, func(t *testing.T) {
			k := upToDate(t, everywhere, "m1")
			id := k.trigger()
			k.passing(31 * time.Second)
			k.elapsed(id, 0, 1)
			k.passing(50 * time.Second)
			k.wantSlot(id, 0, execution.StateBackoff, 1, "m1")
			if back {
				k.open("m1")
				k.passing(2*time.Second, "m1")
				k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
				return
			}
			k.passing(20 * time.Second)
			k.wantSlot(id, 0, execution.StateClosed, 1, "m1")
		})
	}
}

// A member that no longer suits the job counts as absent.
func TestARetryOnTheSameMemberDoesNotWaitForOneThatNoLongerSuits(t *testing.T) {
	k := newHarness(t, "m1", "m2")
	for i := range k.roster {
		k.roster[i].Tags = map[string]string{"role": "web"}
	}
	k.put(job.Job{Tags: map[string]string{"role": "web"}, Retry: job.Retry{Max: 1, Node: job.RetrySame}})
	k.lead()
	k.open("m1")
	k.open("m2")
	id := k.trigger()
	first := k.execution(id).GetSlots()[0].GetMember()
	other := map[string]string{"m1": "m2", "m2": "m1"}[first]
	k.finishes(first, k.theRun(first), execution.Result{ExitCode: 1, Reason: execution.ReasonExit})
	k.Give(actors.MemberChanged{Member: actors.Member{
		Name: first, Incarnation: 1, Tags: map[string]string{"role": "db"},
	}})
	k.elapsed(id, 0, 1)
	k.wantSlot(id, 0, execution.StateBackoff, 1, first)
	k.passing(12*time.Second, "m1", "m2")
	k.wantSlot(id, 0, execution.StateRunning, 2, other)
}

// A retry queues on a full member, like executions that target all members.
func TestARetryWaitsForItsTurnOnAFullMember(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll, Retry: job.Retry{Max: 1}}, "m1")
	id := k.trigger()
	k.finishes("m1", k.theRun("m1"), execution.Result{ExitCode: 1, Reason: execution.ReasonExit})
	k.put(job.Job{Name: "other", Targets: placement.TargetsAll})
	for range 4 {
		k.triggerJob("other")
	}
	k.elapsed(id, 0, 1)
	k.passing(time.Second, "m1")
	k.wantSlot(id, 0, execution.StateRunning, 2, "m1")
}
