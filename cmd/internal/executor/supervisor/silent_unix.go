//go:build unix

package supervisor

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// markIncomplete signals to agents that the journal in the open directory dir may lack records, because the supervisor
// could not write them. The signal is a shared lock on the directory, which lasts until dir is closed. A marker file
// would not work, because a failing or read-only disk allows no change of files.
func markIncomplete(dir *os.File) { _ = unix.Flock(int(dir.Fd()), unix.LOCK_SH) }

// isComplete reports whether the journal in dir can be trusted to have every record that the running supervisor had to
// write. It returns true if it can lock dir exclusively, which shows that the supervisor has not called markIncomplete.
// After any error it returns false.
func isComplete(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // Close is not enough: a child being forked has a copy of f
	return err == nil
}

// peekJournal reads the journal of a running supervisor. After an error, the result is empty and not intact.
func peekJournal(dir string) *journal {
	j := &journal{path: filepath.Join(dir, journalFile), records: map[execution.Fence]fenceRecords{}}
	_ = j.read()
	return j
}

// Recorded returns the attempts that have begun or ended according to the journal in dir, and the process id of their
// supervisor. The caller can rely on this: an attempt that is missing from the result has not begun, and can begin only
// while the supervisor has a valid permit from the agent (see permit.go).
//
// If the journal cannot guarantee that, as with a full disk or a supervisor of an older release, Recorded returns nil
// and 0.
func Recorded(dir string) (attempts map[execution.Fence]*supervisorpb.Held, pid int) {
	j := peekJournal(dir)
	if !j.intact || j.previous.GetProtocol() < ProtocolPermits || !isComplete(dir) {
		return nil, 0
	}
	attempts = map[execution.Fence]*supervisorpb.Held{}
	for fence, r := range j.records {
		held := r.ended.GetEnded()
		switch {
		case held == nil: // a container that is about to begin
		case r.hasResult() && r.group == nil:
			attempts[fence] = held
		default:
			attempts[fence] = &supervisorpb.Held{Run: held.GetRun()}
		}
	}
	return attempts, int(j.previous.GetSession())
}

// KillJobs sends SIGKILL to the processes of the attempts that fences names. It finds their groups in the journal in
// dir, and kills nothing unless that journal belongs to the supervisor with the process id pid.
//
// killed lists the attempts that it has killed. exited lists those whose command had already exited, so that only the
// supervisor can still learn the result. An attempt without a process, such as a call, is in neither list.
func KillJobs(dir string, pid int, fences []execution.Fence) (killed, exited []execution.Fence) {
	j := peekJournal(dir)
	if int(j.previous.GetSession()) != pid {
		return nil, nil
	}
	byLeader := map[int]execution.Fence{}
	for _, fence := range fences {
		r := j.records[fence]
		if r.group != nil && !r.isProcessor {
			byLeader[int(r.group.GetGroup().GetPgid())] = fence
		}
	}
	platform.Current().Each((*exec.Cmd).Output, func(p platform.Process) {
		fence, wanted := byLeader[p.PID]
		if !wanted || p.Session != pid {
			return
		}
		delete(byLeader, p.PID)
		if err := unix.Kill(-p.PID, unix.SIGKILL); err == nil {
			killed = append(killed, fence)
		}
	})
	var groups []*supervisorpb.Group
	for _, fence := range killed {
		groups = append(groups, j.records[fence].group.GetGroup())
	}
	killFromAgent(j.victims(pid, groups))
	return killed, slices.Collect(maps.Values(byLeader))
}

// agentPatience is how long the agent looks for killed processes that remain. It is short, because processes on a frozen
// file system never end, and the agent has leases to watch.
const agentPatience = 100 * time.Millisecond

func killFromAgent(v platform.Victims) { v.Kill(platform.Current(), (*exec.Cmd).Output, agentPatience) }

// victims selects the processes of some of the journal's groups, including those that have left their group. pid is the
// supervisor that wrote the journal. What an ended attempt has left running is spared, even if its processor is killed.
func (j *journal) victims(pid int, groups []*supervisorpb.Group) platform.Victims {
	v := platform.Victims{Supervisor: pid}
	for _, g := range groups {
		v.Groups = append(v.Groups, int(g.GetPgid()))
		if fence := execution.Fence(g.GetFence()); !j.records[fence].isProcessor {
			v.Marks = append(v.Marks, platform.NewMark(j.previous.GetSockets(), fence))
		}
	}
	return v
}
