//go:build unix

package shell

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// runningJob is a running shell attempt.
type runningJob struct {
	reaper     *reaper
	mark       platform.Mark // 0: the job is a processor
	group      *group
	cgroup     *cgroup // nil: none
	keep       bool
	killed     atomic.Bool            // by Kill
	killReason atomic.Pointer[string] // why it was killed; nil: it was not, or on request
	unkillable chan struct{}          // signals that killing it was not permitted

	killRest func() []platform.Process // calls killMarked once; every caller waits for that
}

// Term sends TERM to all processes of the job. If the first one has already ended, it does
// nothing.
func (j *runningJob) Term() bool {
	pids := j.possibleStrays() // before any TERM, so that the programs that a handler starts get none
	alive, _ := j.reaper.signal(j.group, unix.SIGTERM)
	if alive {
		go j.termStrays(pids) // it may read all of /proc, and Term must not block
	}
	return alive
}

// Kill kills the job. Processes of another user, as after sudo, can only be killed through a
// cgroup; without one, they are given up.
func (j *runningJob) Kill() {
	j.killed.Store(true)
	alive, err := j.reaper.signal(j.group, unix.SIGKILL)
	if cgroupKilled := j.cgroup.kill(); cgroupKilled {
		return
	}
	go j.killRest() // it reads all of /proc, and Kill must not block
	if alive && errors.Is(err, unix.EPERM) {
		select {
		case j.unkillable <- struct{}{}:
		default:
		}
	}
}

// killMarked kills all descendants of a job that was told to stop, unless its cgroup can do that. It returns those that
// remain. The descendants of a command that had already ended by itself are left to [job.killStrays].
func (j *runningJob) killMarked() (left []platform.Process) {
	if j.mark == 0 || !j.group.signalled.Load() {
		return nil
	}
	if cgroupKilled := j.cgroup.kill(); cgroupKilled {
		return nil
	}
	return j.killByMark()
}

// leftoverGrace is how long processes that a command leaves behind may take to end: a `tee` that its
// shell did not wait for finishes quickly, a server does not.
const leftoverGrace = time.Second

// pollInterval is how often they are checked.
const pollInterval = 5 * time.Millisecond

// leftovers contains the processes that a command left running.
type leftovers struct {
	ended []platform.Process // ended with the job
	alive []platform.Process // still running
}

// cleanUp ends the remaining processes, or lists those that may stay. They get the same grace as
// the first process.
func (j *runningJob) cleanUp() (r leftovers) {
	for deadline := time.Now().Add(leftoverGrace); j.reaper.hasOthers(j.group) &&
		!j.killed.Load(); time.Sleep(pollInterval) {
		if !j.group.signalled.Load() && time.Now().After(deadline) {
			break
		}
	}
	for j.group.signalled.Load() && !j.killed.Load() && j.hasStrays() { // Kill ends the grace
		time.Sleep(pollInterval)
	}
	nothingLeft := false
	if !j.reaper.hasOthers(j.group) {
		nothingLeft = j.cgroup.removeIfEmpty()
	}
	switch {
	case nothingLeft: // as after most commands
	case j.group.signalled.Load(), j.killed.Load():
		j.Kill()
		r.alive = j.killRest()
	case j.keep:
		r.alive = j.others()
	default:
		r.ended = j.others()
		j.reaper.signal(j.group, unix.SIGKILL)
		j.cgroup.kill()
		if j.cgroup == nil {
			r.alive = j.strays(r.ended)
		}
	}
	return r
}

// others returns the other processes of the job. If there are any, it reads all of /proc.
func (j *runningJob) others() (all []platform.Process) {
	pids, left := j.cgroup.processes(), j.reaper.hasOthers(j.group)
	if len(pids) > 0 || left {
		j.reaper.each(func(m platform.Process) {
			if (left && m.PGID == j.group.pgid) || slices.Contains(pids, m.PID) {
				all = append(all, m)
			}
		})
	}
	if j.cgroup == nil && j.keep {
		all = append(all, j.strays(all)...)
	}
	return all
}

// strays finds processes that have left the job's process group when there is no cgroup, by the
// attempt's mark. Those in known are skipped.
func (j *runningJob) strays(known []platform.Process) []platform.Process {
	if j.mark == 0 {
		return nil
	}
	return slices.DeleteFunc(j.reaper.system.Adopted(j.mark), func(p platform.Process) bool { return hasProcess(known, p) })
}

// report lists the remaining processes in the output.
func (r leftovers) report(out *task.Output) {
	if len(r.ended) > 0 {
		out.Note(spool.Ended + formatProcesses(r.ended) + "; set keep_children: true to keep them running")
	}
	if len(r.alive) > 0 {
		out.Note(spool.StillRunning + formatProcesses(r.alive))
	}
}

// maxNamed bounds the processes named in the output.
const maxNamed = 10

func formatProcesses(all []platform.Process) string {
	var names []string
	for _, m := range all[:min(len(all), maxNamed)] {
		names = append(names, m.String())
	}
	if more := len(all) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

// remove releases the job's resources. Processes that stay keep their cgroup.
func (j *runningJob) remove(r leftovers) {
	j.reaper.forget(j.group)
	if len(r.alive) > 0 {
		j.cgroup.release()
	} else {
		j.cgroup.remove()
	}
}
