//go:build unix

package platform

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Mark is a number that the first process of an attempt carries, and that all its descendants inherit. Without a cgroup,
// only the mark identifies a process that has left the attempt's process group, as with setsid. 0 is no mark.
type Mark uint64

// NewMark returns the mark of an attempt. supervisor is a random text that identifies the attempt's supervisor, because
// other clusters on the machine use the same fences. The mark is far above any limit that a person sets.
func NewMark(supervisor string, fence execution.Fence) Mark {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", supervisor, fence))
	return Mark(binary.BigEndian.Uint64(sum[:])>>2 | 1<<62)
}

// Victims selects the processes of some attempts of one supervisor.
type Victims struct {
	// Supervisor is the id of the supervisor's session and process group. Groups count only within that session, since
	// their ids may have been reused.
	Supervisor int
	Groups     []int
	Marks      []Mark
}

func (v Victims) has(system System, p Process) bool {
	switch {
	case p.PGID == v.Supervisor: // the supervisor and its helper programs can carry a mark; see [System.MarkChildren]
		return false
	case p.Session == v.Supervisor && slices.Contains(v.Groups, p.PGID):
		return true
	}
	return len(v.Marks) > 0 && slices.Contains(v.Marks, system.MarkOf(p.PID))
}

// killInterval is the pause before killed processes are looked for again.
const killInterval = 5 * time.Millisecond

// Kill sends SIGKILL to the victims, and to any that they start meanwhile. It returns when they are gone, or after
// timeout. The result lists the processes that remain, including those of another user.
func (v Victims) Kill(system System, run Runner, timeout time.Duration) (left []Process) {
	if len(v.Groups)+len(v.Marks) == 0 {
		return nil
	}
	for deadline := time.Now().Add(timeout); ; time.Sleep(killInterval) {
		left = nil
		killed := false
		system.Each(run, func(p Process) {
			if !v.has(system, p) {
				return
			}
			left = append(left, p)
			if err := unix.Kill(p.PID, unix.SIGKILL); err == nil {
				killed = true
			}
		})
		if !killed || time.Now().After(deadline) {
			return left
		}
	}
}
