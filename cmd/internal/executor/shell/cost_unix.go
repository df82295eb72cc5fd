//go:build unix

package shell

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// costOf returns the cost of a reaped process, which includes the descendants that it has waited for.
func costOf(usage *unix.Rusage) execution.Cost {
	cost := execution.Cost{CPU: time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), Memory: int64(usage.Maxrss)}
	if runtime.GOOS != "darwin" { // which alone counts bytes, not KiB
		cost.Memory <<= 10
	}
	return cost
}

// reapGrace is how long the result of an attempt waits for the cost of killed processes. They have closed their output
// by then, which is among the last things that a process does.
const reapGrace = 100 * time.Millisecond

// cost returns what the processes of an ended job have used, except those that are left alive.
func (j *runningJob) cost(left leftovers) execution.Cost {
	deadline := time.Now().Add(reapGrace)
	for len(left.alive) == 0 && j.reaper.hasOthers(j.group) && time.Now().Before(deadline) {
		time.Sleep(pollInterval)
	}
	return j.reaper.cost(j.group)
}

// cost returns what the reaped processes of a group have used. That is unknown until the first one is among them.
func (r *reaper) cost(g *group) execution.Cost {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !g.reaped {
		return execution.Cost{}
	}
	cost := g.cost
	if cost.Memory > r.inherited { // which only grows, so small commands need not ask
		r.inherited = r.system.InheritedMemory()
	}
	cost.MemoryAtMost = cost.Memory <= r.inherited
	return cost
}
