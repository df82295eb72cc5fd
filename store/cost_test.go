package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// costing returns the result of an attempt that has used a second of CPU time.
func costing(memory int64, succeeded bool) *orrerypb.Result {
	return wire.FromResult(
		execution.Result{Succeeded: succeeded, Cost: execution.Cost{CPU: time.Second, Memory: memory}},
	)
}

func expectCost(t *testing.T, what string, got *orrerypb.Cost, seconds time.Duration, memory int64) {
	t.Helper()
	if want := (execution.Cost{CPU: seconds * time.Second, Memory: memory}); wire.ToCost(got) != want {
		t.Errorf("%s has cost %+v, want %+v", what, wire.ToCost(got), want)
	}
}

func expectJobCost(t *testing.T, s *script, seconds uint64, memory int64) {
	t.Helper()
	if _, j := s.state.Job("a"); j.CpuUs != seconds*1e6 || j.LastMemoryBytes != memory {
		t.Errorf("the job has %d µs and %d bytes, want %d s and %d", j.CpuUs, j.LastMemoryBytes, seconds, memory)
	}
}

func TestCostsAddUpOverRetriesAndItems(t *testing.T) {
	const tries = attempts.AttemptsKept + 2 // the largest is no longer kept
	s := turnsScript(t, fmt.Sprint("put a each=x,y retries=", tries), "run a")
	for n := 1; n <= tries; n++ {
		s.workSlot(1, 0, n, costing(int64(901-n), n == tries))
	}
	s.workSlot(1, 1, 1, costing(50, true))
	x := s.wholeExecution(1)
	expectCost(t, "x", x.Slots[0].Cost, tries, 900)
	expectCost(t, "y", x.Slots[1].Cost, 1, 50)
	expectCost(t, "the whole", x.Progress.Cost, tries+1, 900)
	expectJobCost(t, s, tries+1, 900)
}

func TestARepairHasItsOwnCost(t *testing.T) {
	s := turnsScript(t, "put a each=x,y", "run a")
	s.workSlot(1, 0, 1, costing(900, true))
	s.workSlot(1, 1, 1, costing(800, false))
	s.run("retry 1")
	s.workSlot(2, 0, 1, costing(50, true))
	expectCost(t, "the repair", s.wholeExecution(2).Progress.Cost, 1, 50)
	expectJobCost(t, s, 3, 50)
	s.run("clear a")
	expectJobCost(t, s, 0, 0)
}

func TestTheCostOfALostAttemptCountsOnce(t *testing.T) {
	for reason, late := range map[execution.Reason]bool{execution.ReasonCutOff: true, execution.ReasonExit: false} {
		s := turnsScript(t, "put a", "run a", "assign 1 on=m1", "lost 1")
		result := costing(50, false)
		result.Reason = string(reason)
		s.workSlot(1, 0, 1, result)
		s.workSlot(1, 0, 1, result)
		slot := s.wholeExecution(1).Slots[0]
		if a := facts.LastAttempt(slot); a.Late != late || a.Resumed == late {
			t.Errorf("%s: the attempt is %v", reason, a)
		}
		expectCost(t, string(reason), slot.Cost, 1, 50)
	}
}
