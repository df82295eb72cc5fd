//go:build unix

package supervisor

import (
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
)

// markIncomplete tells agents that the journal in the open directory cannot be trusted. The mark is a lock, which lasts
// until dir is closed, because a failing or read-only disk allows no change of files.
func markIncomplete(dir *os.File) { _ = unix.Flock(int(dir.Fd()), unix.LOCK_SH) }

// isComplete reports whether dir certainly lacks the mark of markIncomplete.
func isComplete(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer f.Close()
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // a process that is just being started has a copy of the file
	return err == nil
}

// peekJournal reads the journal of a running supervisor. After an error, the result is empty and not intact.
func peekJournal(dir string) *journal {
	j := &journal{path: filepath.Join(dir, journalFile), records: map[orrery.Fence]fenceRecords{}}
	_ = j.read()
	return j
}

// hasResult reports whether the attempt has ended. The record of a start looks like a result, but has no time.
func (r fenceRecords) hasResult() bool { return r.ended.GetEnded().GetEnded().GetFinishedNs() != 0 }

// Recorded returns the attempts that have begun or ended according to the journal in dir, and the process id of their
// supervisor. No other attempt begins there without a valid permit. If that is not certain, as with a full disk or an
// older release, pid is 0.
func Recorded(dir string) (attempts map[orrery.Fence]*supervisorpb.Held, pid int) {
	j := peekJournal(dir)
	if !j.intact || j.previous.GetProtocol() < ProtocolPermits || !isComplete(dir) {
		return nil, 0
	}
	attempts = map[orrery.Fence]*supervisorpb.Held{}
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

// KillJobs kills the process groups of some attempts of the supervisor in dir, whose process id is pid. It returns the
// attempts that it has killed, and skips those whose command has already exited.
func KillJobs(dir string, pid int, fences []orrery.Fence) (killed []orrery.Fence) {
	j := peekJournal(dir)
	if int(j.previous.GetSession()) != pid {
		return nil
	}
	byLeader := map[int]orrery.Fence{}
	for _, fence := range fences {
		r := j.records[fence]
		if r.group != nil && !r.hasResult() { // a group after the result is that of a processor
			byLeader[int(r.group.GetGroup().GetPgid())] = fence
		}
	}
	platform.Current().Each((*exec.Cmd).Output, func(p platform.Process) {
		fence, wanted := byLeader[p.PID]
		if !wanted || p.Session != pid {
			return
		}
		if err := unix.Kill(-p.PID, unix.SIGKILL); err == nil {
			killed = append(killed, fence)
		}
	})
	return killed
}
