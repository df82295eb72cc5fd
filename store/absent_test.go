package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func TestAMemberThatWasLeftOutGetsARunOfItsOwn(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "run sweep")
	p.expect("assign 1 on=m1,m2 away=m3"+strings.Repeat(",other", attempts.MaxAbsent), "sweep sweep@m2")
	x := p.wholeExecution(1)
	if len(x.Absent) != attempts.MaxAbsent || x.Absent[0] != "m3" || x.AbsentCount != attempts.MaxAbsent+1 {
		t.Errorf("it has left out %d: %v", x.AbsentCount, x.Absent)
	}
	var summary orrerypb.ExecutionRecord
	alerts.SummarizeAbsent(&summary, &txn.Execution{ExecutionRecord: x})
	if len(summary.Absent) != alerts.MaxNoticeAbsent || summary.AbsentCount != x.AbsentCount {
		t.Errorf("a notification has %v", &summary)
	}
	p.attention("sweep missed: 1")
	p.expect("run sweep items=m3", "sweep@m3")
	if x := p.wholeExecution(2); x.AbsentCount != 0 {
		t.Errorf("a run for one member has left out %v", x.Absent)
	}
}

func TestARunForOneMemberStaysOnIt(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere")
	p.failing = []string{"sweep"}
	p.expect("run sweep items=m3", "sweep@m3!")
	p.failing = nil
	p.expect("retry 1", "sweep@m3")
}

func TestARepairKeepsTheTotalOfARunWithALateMember(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "run sweep")
	p.failing = []string{"sweep"}
	p.expect("assign 1 on=m1,m2 away=m3 expected=m3", "sweep! sweep@m2! sweep@m3!")
	p.expect("retry 1", "sweep! sweep@m2! sweep@m3!")
	x := p.wholeExecution(2)
	for i, slot := range x.Slots {
		if index, total := PositionOf(x, i, slot.Item); int(index) != i || total != 2 {
			t.Errorf("%s has position %d of %d", slot.Member, index, total)
		}
	}
}

func TestARetryRunsOnlyOnTheMembersThatHaveNotCaughtUp(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "put report needs=sweep", "run sweep")
	p.expect("assign 1 on=m1 away=m2,m3", "sweep report")
	p.expect("run sweep items=m2", "sweep@m2 report")
	p.attention("sweep missed: 1")
	if lacking := items.Lacking(p.wholeExecution(1)); !slices.Equal(lacking, []string{"m3"}) {
		t.Errorf("the execution lacks %q, want only m3", lacking)
	}
	p.expect("retry 1", "sweep@m3")
	p.attention("")
}

func TestARepairStillLacksTheMembersThatWereLeftOut(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "run sweep")
	p.failing = []string{"sweep"}
	p.expect("assign 1 on=m1 away=m2", "sweep!")
	p.failing = nil
	p.expect("retry 1", "sweep")
	p.attention("sweep missed: 2")
	p.expect("run sweep items=m2", "sweep@m2")
	p.attention("")
	p.answers("retry 2", "nothing after it is left")
}

func TestAFailedCatchUpEndsWithTheRetryOfItsRun(t *testing.T) {
	p := newPipeline(t, "put sweep everywhere", "run sweep")
	p.expect("assign 1 on=m1 away=m2", "sweep")
	p.failing = []string{"sweep"}
	p.expect("run sweep items=m2", "sweep@m2!")
	p.failing = nil
	p.expect("retry 1", "sweep@m2")
	p.attention("")
}
