package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARepairWithOtherValuesLeavesOutALateSuccess(t *testing.T) {
	p := newPipeline(t, "put bill each=a,b params=n:1", "run bill", "assign 1 on=m1", "assign 1 on=m1 slot=1 n=1",
		"done 1 fail slot=1", "lost 1", "retry 1 values=n:2")
	p.expect("done 1 ok", "bill:b(2)")
	p.ended(2, "bill succeeded, a succeeded, b succeeded")
}

func TestALateSuccessCountsBehindACancelledRepair(t *testing.T) {
	p := newPipeline(t, "put bill each=a,b", "put report needs=bill", "run bill", "assign 1 on=m1",
		"assign 1 on=m1 slot=1 n=1", "done 1 fail slot=1", "lost 1", "retry 1", "cancel 2", "done 1 ok results=n:late")
	p.expect("retry 2", "bill:b report/late/bb")
}

func TestARepairOnSeveralMembersLeavesOutALateSuccess(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "run sweep", "assign 1 on=m1,m2", "done 1 fail slot=1", "lost 1", "retry 1")
	p.expect("done 1 ok", "sweep@m2")
	question := &orrerypb.Request_Work{Work: &orrerypb.WorkRequest{Retry: &orrerypb.Repair{Execution: 2}}}
	if s := p.state.Answer(&orrerypb.Request{Body: question}).Standing; !work.HasDoubt(s, work.LateSuccess) {
		t.Errorf("the repair stands as %v, want a doubt for the late success", s)
	}
}

func TestABegunRepairCountsALateSuccessThatItHasNotReached(t *testing.T) {
	p := newPipeline(t, "put bill each=a,b,c", "put report needs=bill", "run bill", "assign 1 on=m1",
		"assign 1 on=m2 slot=1 n=1", "assign 1 on=m1 slot=2 n=1", "done 1 fail", "done 1 ok slot=2 results=n:first",
		"lost 1 slot=1", "put bill each=a,b,c parallel=1", "retry 1", "assign 2 on=m1")
	p.expect("done 1 ok slot=1 results=n:late", "bill:a report/ba/late/first")
	p.ended(2, "bill succeeded, a succeeded, b succeeded, c succeeded")
	p.attention("")
	if member := items.Rows(p.wholeExecution(2))[1].Member; member != "m2" {
		t.Errorf("b has run on %q, want m2", member)
	}
}

func TestALateSuccessIsNoCanaryOfARepair(t *testing.T) {
	p := newPipeline(t, "put bill each=a,b,c", "run bill", "assign 1 on=m1", "assign 1 on=m2 slot=1 n=1",
		"assign 1 on=m1 slot=2 n=1", "done 1 fail", "done 1 fail slot=2", "lost 1 slot=1", "put bill each=a,b,c canary=1",
		"retry 1", "assign 2 on=m1")
	p.failing = []string{"bill:a"}
	p.expect("done 1 ok slot=1", "bill:a!")
	p.ended(2, "bill failed exit, a failed, b succeeded, c not_started")
}
