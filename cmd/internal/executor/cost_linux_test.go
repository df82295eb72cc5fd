package executor_test

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// fillsMemory writes to a buffer of 256 MiB, which is far more than a supervisor has.
const fillsMemory = "dd if=/dev/zero of=/dev/null bs=256M count=1 2>/dev/null"

func expectFilledMemory(t *testing.T, cost execution.Cost) {
	t.Helper()
	if cost.Memory < 250<<20 || cost.Memory > 300<<20 || cost.MemoryAtMost || cost.CPU < time.Millisecond {
		t.Errorf("it has cost %+v, want 256 MiB and some CPU time", cost)
	}
}

func TestACommandHasItsOwnCost_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := newMember(t)
	expectFilledMemory(t, m.run(startOf(1, fillsMemory+"; "+fillsMemory+"; exit 3")).Cost)
	if cost := m.run(startOf(2, "true")).Cost; !cost.MemoryAtMost || cost.Memory >= 250<<20 {
		t.Errorf("true has cost %+v, want only a bound for its memory", cost)
	}
	cost := m.run(startOf(3, "ulimit -t 1; while :; do :; done")).Cost
	if cost.CPU < time.Second/4 || cost.CPU > 4*time.Second { // the limit counts only ticks
		t.Errorf("a loop with a limit of one second has cost %+v", cost)
	}
}

// The first process never waits for the one that has done the work.
func TestTheCostOfAKilledCommandIncludesItsOrphans(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "("+fillsMemory+"; echo done; sleep 1000) & exec sleep 1000"))
	eventually(t, "the work", func() bool { b, _ := m.Spool().Tail(idOf(1), 0, 10); return len(b) > 0 })
	m.End(1, execution.ReasonUser)
	expectFilledMemory(t, m.wait(1).Cost)
}

func TestACostOutlastsAgentAndSupervisor(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	want := m.run(startOf(1, "true")).Cost
	m.Close()
	stopSupervisor(t, m.dir)
	found := boot(t, m.dir, "r1").found
	if len(found) != 1 || found[0].Ended == nil {
		t.Fatalf("found %v", found)
	}
	if got := found[0].Ended.Cost; got != want || got.Memory == 0 {
		t.Errorf("the journal has %+v, want %+v", got, want)
	}
}
