package store

import (
	"testing"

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
