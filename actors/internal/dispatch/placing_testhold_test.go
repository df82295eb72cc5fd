package dispatch_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const testHoldLasts = 5 * time.Minute // longer than misfire_after

func (k *harness) holdStep(step *orrerypb.HoldForTest) check.Code {
	a := k.apply(&orrerypb.Command{Body: &orrerypb.Command_HoldForTest{HoldForTest: step}})
	k.settle()
	return check.Code(a.GetCode())
}

func (k *harness) takeForTest(id string) check.Code {
	return k.holdStep(&orrerypb.HoldForTest{
		Step: &orrerypb.HoldForTest_Take{
			Take: &orrerypb.TestHold{Id: id, Uses: amounts{"db": 1}, ForNs: int64(testHoldLasts)},
		},
	})
}

func TestATestRunAndARunExcludeEachOther(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	if first, second := k.takeForTest("a"), k.takeForTest("b"); first != "" || second != check.Conflict {
		t.Fatalf("two tests got %q and %q", first, second)
	}
	run := k.use(amounts{"db": 1})
	slot := &orrerypb.SlotAssignment{N: 1, Place: &orrerypb.Place{Member: "m1", Incarnation: k.incarnationOf("m1")}}
	k.apply(&orrerypb.Command{Body: &orrerypb.Command_Assign{Assign: &orrerypb.Assign{Items: []*orrerypb.AssignItem{
		{Execution: uint64(run), Slots: []*orrerypb.SlotAssignment{slot}},
	}}}})
	k.wantRunning()
	k.holdStep(&orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Release{Release: "a"}})
	k.wantRunning(run)
	if got := k.takeForTest("b"); got != check.Conflict {
		t.Errorf("a test beside a run got %q", got)
	}
}

func TestAHoldOutlastsALeaderAndExpiresWithoutRenewal(t *testing.T) {
	k := resourceHarness(t, amounts{"db": 1}, "m1")
	renew := &orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Renew{Renew: "a"}}
	k.takeForTest("a")
	taken, run := k.state.Meta().GetTestHolds()[0], k.use(amounts{"db": 1})
	k.passing(testHoldLasts-time.Minute, "m1")
	k.holdStep(renew)
	k.holdStep(&orrerypb.HoldForTest{Step: &orrerypb.HoldForTest_Expire{Expire: taken}}) // overtaken by the renewal
	k.passing(testHoldLasts-time.Minute, "m1")
	k.depose()
	k.open("m1")
	k.passing(testHoldLasts-time.Minute, "m1")
	k.wantRunning()
	if k.execution(run).GetMissed() || len(k.decidedAssigns()) > 0 {
		t.Errorf("the leader did not count the hold: %v", k.execution(run))
	}
	k.passing(2*time.Minute, "m1")
	k.wantRunning(run)
	if got := k.holdStep(renew); got != check.NotFound {
		t.Errorf("a late renewal got %q", got)
	}
}

func (k *harness) decidedAssigns() (all []*orrerypb.Assign) {
	for _, c := range k.decided {
		if c.GetAssign() != nil {
			all = append(all, c.GetAssign())
		}
	}
	return all
}
