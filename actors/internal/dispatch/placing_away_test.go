package dispatch_test

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestARunOnAllMembersNamesThoseThatItLeavesOut(t *testing.T) {
	job := job.Job{Targets: placement.TargetsAll, Tags: inBerlin}
	for name, start := range map[string]func(*harness){
		"by hand": func(k *harness) { k.trigger() },
		"when due": func(k *harness) {
			at := k.Wall.Add(time.Second).Truncate(time.Second)
			k.putDue(1, "due", job, at)
			k.passing(time.Second, "m1", "present")
			k.Give(k.dueAt(at))
			k.settle()
		},
	} {
		k := remoteHarness(t, job, "present", "away", "removed", "foreign")
		k.listed("removed").Status = placement.MemberLeft
		k.listed("foreign").Remote.Scope = "shop"
		k.Give(actors.MemberChanged{Member: *k.listed("removed")})
		k.Give(actors.MemberChanged{Member: *k.listed("foreign")})
		for _, member := range []string{"failed", "deleted"} {
			k.Give(actors.MemberChanged{Member: actors.Member{
				Name: member, Incarnation: 1, Status: placement.MemberFailed, Tags: inBerlin,
			}})
		}
		k.Give(message.MemberForgotten{Name: "deleted"})
		k.passing(15*time.Second, "m1", "present") // until "away" is no longer expected back
		start(k)
		x := k.execution(execution.ID(k.state.Meta().GetLastExecution()))
		if len(x.GetSlots()) != 1 || !slices.Equal(x.Absent, []string{"away", "failed"}) || x.AbsentCount != 2 {
			t.Errorf("%s: the execution is %v", name, x)
		}
	}
}

func TestALeaderThatWasFrozenLeavesNoMemberOut(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll}, "m1", "m2")
	k.passing(20*time.Second, "m1", "m2")
	k.Sleep(15 * time.Second)
	k.beat("m1")
	id := k.trigger()
	k.passing(time.Second, "m1", "m2")
	k.wantSlot(id, 1, execution.StateRunning, 1, "m2")
}

func TestAMemberThatIsBackInTimeJoinsARunOnAll(t *testing.T) {
	k := harnessWithSessions(t, job.Job{Targets: placement.TargetsAll}, "m1", "m2", "m3")
	k.passing(5*time.Second, "m1")
	id := k.trigger()
	k.wantSlot(id, 0, execution.StateRunning, 1, "m1")
	k.passing(2*time.Second, "m1", "m3")
	k.wantSlot(id, 1, execution.StateRunning, 1, "m3")
	if run := k.runs("m3")[0]; run.Index != 1 || run.Total != 1 {
		t.Errorf("the late member has position %d of %d", run.Index, run.Total)
	}
	k.passing(10*time.Second, "m1", "m3")
	if x := k.execution(id); len(x.Slots) != 2 || !slices.Equal(x.Absent, []string{"m2"}) {
		t.Errorf("the execution is %v", x)
	}
}
