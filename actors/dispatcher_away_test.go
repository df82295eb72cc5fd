package actors

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/message"
)

func TestARunOnAllMembersNamesThoseThatItLeavesOut(t *testing.T) {
	job := orrery.Job{Targets: orrery.TargetsAll, Tags: inBerlin}
	for name, start := range map[string]func(*dispatcherHarness){
		"by hand": func(k *dispatcherHarness) { k.trigger() },
		"when due": func(k *dispatcherHarness) {
			at := k.wall.Add(time.Second).Truncate(time.Second)
			k.putDue(1, "due", job, at)
			k.passing(time.Second, "m1", "present")
			k.give(k.dueAt(at))
			k.settle()
		},
	} {
		k := remoteHarness(t, job, "present", "away", "removed", "foreign")
		k.listed("removed").Status = MemberLeft
		k.listed("foreign").Remote.Scope = "shop"
		k.give(MemberChanged{*k.listed("removed")})
		k.give(MemberChanged{*k.listed("foreign")})
		for _, member := range []string{"failed", "deleted"} {
			k.give(MemberChanged{Member{Name: member, Incarnation: 1, Status: MemberFailed, Tags: inBerlin}})
		}
		k.give(message.MemberForgotten{Name: "deleted"})
		k.passing(10*time.Second, "m1", "present")
		start(k)
		x := k.execution(orrery.ExecutionID(k.state.Meta().GetLastExecution()))
		if len(x.GetSlots()) != 1 || !slices.Equal(x.Absent, []string{"away", "failed"}) || x.AbsentCount != 2 {
			t.Errorf("%s: the execution is %v", name, x)
		}
	}
}
