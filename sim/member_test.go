package sim

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/disk"
)

// TestIncarnationsGrow checks that each start of an agent has a higher incarnation: by the disk after a
// restart within a second, and by the clock after a wiped disk.
func TestIncarnationsGrow(t *testing.T) {
	w := emptyWorld(t)
	m := w.members[0]
	var last uint64
	grows := func(after string) {
		t.Helper()
		m.start()
		w.runUntil(w.now+100*time.Millisecond, nil)
		got := m.agent.(*modelAgent).incarnation
		if got <= last {
			t.Errorf("%s: incarnation %d after %d", after, got, last)
		}
		last = got
	}
	grows("the first start")
	m.crash()
	grows("a crash, at the same moment")
	w.runUntil(w.now+100*time.Millisecond, nil)
	m.losePower()
	grows("a power loss, within a second")
	w.runUntil(w.now+10*time.Second, nil)
	m.crash()
	m.machine.(*modelMachine).disk = disk.New(diskHost{w}, w.stream("another disk"), disk.DefaultConfig())
	grows("the loss of its disk")
}

// TestProcessesOutliveTheirAgent checks which job processes survive a crash, a pause and a power loss.
func TestProcessesOutliveTheirAgent(t *testing.T) {
	const jobs = "members 1 server\nlasts 1m\njob long every 10s takes 30s\n"
	running := func(fault string) int {
		w, err := newWorld(load(t, jobs+fault), 1, Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer w.close()
		m := w.members[0]
		m.start()
		w.runUntil(25*time.Second, nil)
		return m.supervisor.Running()
	}
	completed := running("")
	if completed == 0 {
		t.Fatal("nothing runs")
	}
	for fault, want := range map[string]int{
		"at 24s crash m1":      completed,
		"at 24s pause m1":      completed,
		"at 24s power-loss m1": 0,
	} {
		if got := running(fault); got != want {
			t.Errorf("%s leaves %d processes, want %d", fault, got, want)
		}
	}
}
