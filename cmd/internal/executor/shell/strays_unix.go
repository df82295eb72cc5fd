//go:build unix

package shell

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
)

// A stray is a process of a job that has left the job's process group, as with setsid.

// possibleStrays returns the ids of the job's strays. Without a cgroup, the result also includes most other processes
// of the machine, because reading their marks is slow. [job.owns] tells them apart.
func (j *runningJob) possibleStrays() (pids []int) {
	switch {
	case j.cgroup != nil:
		pids = j.cgroup.processes()
	case j.mark != 0:
		pids = j.reaper.system.Markable()
	}
	supervisor := unix.Getpgrp() // it carries a mark while it starts a job
	return slices.DeleteFunc(pids, func(pid int) bool {
		pgid, err := unix.Getpgid(pid)
		return err != nil || pgid == j.group.pgid || pgid == supervisor
	})
}

// owns reports whether a result of [job.possibleStrays] is now the id of a process of the job.
func (j *runningJob) owns(pid int) bool {
	if j.cgroup != nil {
		return slices.Contains(j.cgroup.processes(), pid)
	}
	return j.reaper.system.MarkOf(pid) == j.mark
}

// termStrays sends TERM to those results of [job.possibleStrays] that belong to the job.
func (j *runningJob) termStrays(pids []int) {
	for _, pid := range pids {
		p, err := os.FindProcess(pid) // before the check: p refers to the same process even if its id is reused
		if err != nil {
			continue
		}
		if j.owns(pid) {
			_ = p.Signal(unix.SIGTERM) // it may have ended, or belong to another user
		}
		_ = p.Release()
	}
}

// hasStrays reports whether the job has any strays.
func (j *runningJob) hasStrays() bool {
	if j.cgroup == nil && len(j.strays(nil)) > 0 { // this is quick, but misses a process whose parent is just ending
		return true
	}
	return slices.ContainsFunc(j.possibleStrays(), j.owns)
}

// killStrays kills the strays of an attempt that has failed by itself, so that they do not run beside a retry. Usually a
// cgroup has done that already. killStrays returns the updated leftovers.
func (j *runningJob) killStrays(r leftovers) leftovers {
	if j.keep || j.group.signalled.Load() {
		return r
	}
	pids := slices.DeleteFunc(j.possibleStrays(), func(pid int) bool { return !j.owns(pid) })
	if len(pids) == 0 {
		return leftovers{ended: r.ended}
	}
	j.reaper.each(func(p platform.Process) {
		if slices.Contains(pids, p.PID) && !hasProcess(r.ended, p) {
			r.ended = append(r.ended, p)
		}
	})
	r.alive = j.killByMark()
	r.ended = slices.DeleteFunc(r.ended, func(p platform.Process) bool { return hasProcess(r.alive, p) })
	return r
}

// killByMark kills the processes that have the job's mark, and returns those that remain.
func (j *runningJob) killByMark() []platform.Process {
	return j.reaper.kill(platform.Victims{Supervisor: unix.Getpgrp(), Marks: []platform.Mark{j.mark}})
}

func hasProcess(all []platform.Process, p platform.Process) bool {
	return slices.ContainsFunc(all, func(other platform.Process) bool { return other.PID == p.PID })
}
