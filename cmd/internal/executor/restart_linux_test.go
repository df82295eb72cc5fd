package executor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/message"
)

// Jobs get the environment of the current agent, even if an earlier agent left attempts running.
func TestNewAttemptsHaveTheEnvironmentOfTheirAgent(t *testing.T) {
	t.Setenv("LC_OF_THE_UNIT", "old")
	m := newMember(t)
	m.Start(startOf(1, "read line </dev/null; sleep 1000 & wait; echo $LC_OF_THE_UNIT"))
	m.run(startOf(2, "exit 4"))
	m.waitStarted(1)
	m.Close()
	first := supervisors(m.dir)

	t.Setenv("LC_OF_THE_UNIT", "new")
	m = boot(t, m.dir, "r1")
	if len(m.found) != 2 || m.found[0].Ended != nil || m.found[1].Ended == nil {
		t.Fatal(m.found)
	}
	if r := m.run(startOf(3, "echo $LC_OF_THE_UNIT")); string(r.Output) != "new\n" {
		t.Errorf("%s", r.Output)
	}
	if all := supervisors(m.dir); len(all) != 2 || all[0] != first[0] {
		t.Errorf("supervisors %v, before %v", all, first)
	}
	if m.Count() != 1 || m.Held() != 3 {
		t.Errorf("%d run, %d are held", m.Count(), m.Held())
	}

	m.End(1, execution.ReasonUser)
	m.wait(1)
	m.Forget(1)
	m.Forget(2)
	waitGone(t, first[0])
	if r := m.run(startOf(4, "echo $LC_OF_THE_UNIT")); string(r.Output) != "new\n" {
		t.Errorf("%s", r.Output)
	}
}

// Repeated restarts with long-running jobs do not add supervisors without limit.
func TestNumberOfSupervisorsIsBounded_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("starts ten supervisors")
	}
	m := newMember(t)
	for fence := range uint64(10) {
		m.Start(startOf(fence+1, "sleep 1000"))
		m.waitStarted(execution.Fence(fence + 1))
		m.Close()
		m = boot(t, m.dir, "r1")
	}
	if n := len(supervisors(m.dir)); n != 8 || m.Count() != 10 {
		t.Errorf("%d supervisors, %d attempts", n, m.Count())
	}
	m.EndAll(execution.ReasonUser)
	eventually(t, "all ends", func() bool { return len(m.ends()) == 10 })
}

// The results of a supervisor that was killed while no agent ran are reported, even if an earlier slot
// is free.
func TestResultsOfKilledSupervisorAreReported(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	m.Close()
	m = boot(t, m.dir, "r1")
	m.run(startOf(2, "exit 4"))
	first := supervisorPID(m.dir)
	m.End(1, execution.ReasonUser)
	m.wait(1)
	m.Forget(1)
	waitGone(t, first)
	m.Close()
	for _, pid := range supervisors(m.dir) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
		waitGone(t, pid)
	}
	m = boot(t, m.dir, "r1")
	if len(m.found) != 1 || m.found[0].Ended == nil || m.found[0].Ended.ExitCode != 4 {
		t.Errorf("found %v", m.found)
	}
}

// pause suspends a process and waits until it has stopped.
func pause(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the stop of the supervisor", func() bool {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		return !slices.ContainsFunc(threads, func(path string) bool {
			stat, _ := os.ReadFile(path)
			return !strings.Contains(string(stat), ") T ")
		})
	})
}

// shortHangTimeout sets the shortest HangTimeout that is safe on a busy machine.
func shortHangTimeout(c *executor.Config) { c.HangTimeout = 2 * time.Second }

// An agent that finds a suspended supervisor kills it and its attempts, if the journal cannot be trusted.
func TestStoppedSupervisorIsReplacedOnOpen_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := newMember(t)
	pids := filepath.Join(t.TempDir(), "pid")
	m.Start(startOf(1, "echo $$ > "+pids+"; sleep 1000"))
	job := readPID(t, pids)
	m.waitStarted(1)
	m.Close()
	stopped := supervisorPID(m.dir)
	pause(t, stopped)
	journal, _ := os.OpenFile(filepath.Join(m.dir, "supervisor", "journal"), os.O_APPEND|os.O_WRONLY, 0)
	_, _ = journal.WriteString("torn")
	journal.Close()
	m = boot(t, m.dir, "r1", shortHangTimeout)
	if slices.Contains(supervisors(m.dir), stopped) || len(m.found) != 1 ||
		m.found[0].Ended == nil || m.found[0].Ended.Reason != execution.ReasonRestarted {
		t.Error("the stopped supervisor still runs", m.found)
	}
	waitGone(t, job)
	if r := m.run(startOf(2, "true")); !r.Succeeded {
		t.Error(r)
	}
}

// A supervisor that gets no processor time makes its member sick, but keeps its jobs, even beside an overdue one.
func TestSilentSupervisorKeepsItsJobs(t *testing.T) {
	t.Parallel()
	m := boot(t, t.TempDir(), "r1", shortHangTimeout) // shorter than health.Stall
	for fence := range uint64(2) {
		m.Start(startOf(fence+1, "sleep 1000"))
	}
	m.waitStarted(1)
	m.waitStarted(2)
	pid := supervisorPID(m.dir)
	pause(t, pid)
	m.End(2, execution.ReasonUser)
	m.waitHealth(health.StartsHang)
	_ = syscall.Kill(pid, syscall.SIGCONT)
	m.waitHealth("")
	if r := m.wait(2); r.Reason != execution.ReasonUser || !m.Running(idOf(1)) {
		t.Error(r, m.ends())
	}
}

// waitHealth waits until the latest report about the supervisor's health has a trouble; "" is a recovery.
func (m *member) waitHealth(want health.Trouble) {
	m.t.Helper()
	eventually(m.t, fmt.Sprintf("the health %q", want), func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, msg := range slices.Backward(m.messages) {
			if h, ok := msg.(message.HealthObserved); ok {
				return h.Source == health.Supervisor && h.State.Trouble == want
			}
		}
		return false
	})
}

// A suspended supervisor is replaced once each of its attempts has timed out, was cancelled, or has not begun.
func TestStoppedSupervisorIsReplaced(t *testing.T) {
	t.Parallel()
	m := boot(t, t.TempDir(), "r1", shortHangTimeout)
	limited := startOf(1, "trap '' TERM; sleep 1000")
	limited.Timeout, limited.Grace = 3*time.Second, time.Second
	m.Start(limited)
	cancelled := startOf(2, "sleep 1000")
	cancelled.Grace = time.Second
	m.Start(cancelled)
	m.waitStarted(1)
	m.waitStarted(2)
	pause(t, supervisorPID(m.dir))
	m.End(2, execution.ReasonUser)
	m.Start(startOf(3, "true"))
	if r := m.wait(2); r.Reason != execution.ReasonUser || m.wait(1).Reason != execution.ReasonTimeout {
		t.Error(r, m.wait(1))
	}
	m.wantRefused(3, "the supervisor does not respond")
	if r := m.run(startOf(4, "true")); !r.Succeeded {
		t.Error(r)
	}
}

// With a hung supervisor on a frozen disk, no next supervisor can start. The lease still ends all of a job's processes.
func TestLeaseKillsAttemptsOfStoppedSupervisorOnAFrozenDisk_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := boot(t, loopMount(t), "r1")
	m.SetLease(leaseIn(time.Hour))
	pids := filepath.Join(t.TempDir(), "pid")
	p := startOf(1, "sleep 1000 & echo $! > "+pids+"; wait")
	p.Leased = true
	m.Start(p)
	grandchild := readPID(t, pids)
	m.waitStarted(1)
	m.run(startOf(2, "true")) // its result follows the process group in the journal
	pause(t, supervisorPID(m.dir))
	thaw := freeze(t, m.dir)
	m.SetLease(leaseIn(0))
	waitGone(t, grandchild)
	m.waitHealth(health.StartsHang)
	m.Start(startOf(3, "true"))
	m.wantRefused(3, "the supervisor does not respond")
	thaw()
	m.waitHealth("")
}

// An expired lease kills its attempts even if the supervisor is suspended.
func TestLeaseKillsAttemptsOfStoppedSupervisor(t *testing.T) {
	t.Parallel()
	m := newMember(t) // with the default HangTimeout
	m.SetLease(leaseIn(time.Hour))
	pids := filepath.Join(t.TempDir(), "pid")
	p := startOf(1, "echo $$ > "+pids+"; sleep 1000")
	p.Leased = true
	m.Start(p)
	job := readPID(t, pids)
	m.waitStarted(1)
	pause(t, supervisorPID(m.dir))
	m.SetLease(leaseIn(0))
	if r := m.wait(1); r.Reason != execution.ReasonRestarted {
		t.Error(r)
	}
	waitGone(t, job)
}

// A supervisor whose files were deleted is still found.
func TestDeletedFilesAreRestored(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	m.Close()
	pid := supervisorPID(m.dir)
	for _, name := range []string{"lock", "journal", "socket"} {
		if err := os.Remove(filepath.Join(m.dir, "supervisor", name)); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the lock", func() bool { return supervisorPID(m.dir) == pid })
	m = boot(t, m.dir, "r1")
	if len(m.found) != 1 || m.found[0].Ended != nil {
		t.Fatal(m.found)
	}
	m.End(1, execution.ReasonUser)
	m.wait(1)
	m.Close()
	stopSupervisor(t, m.dir)
	if m = boot(t, m.dir, "r1"); len(m.found) != 1 || m.found[0].Ended == nil {
		t.Error("an end was noted nowhere", m.found)
	}
}

// A supervisor whose data directory was deleted exits and ends its attempts, as no agent could find
// it.
func TestSupervisorExitsWithoutItsDirectory(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	m.Close()
	pid := supervisorPID(m.dir)
	if err := os.RemoveAll(m.dir); err != nil {
		t.Fatal(err)
	}
	waitGone(t, pid)
}

// Unclaimed results do not keep a supervisor alive: the next one reports them.
func TestIdleSupervisorExitsDespiteResults(t *testing.T) {
	t.Setenv("TEST_IDLE", "100ms")
	m := newMember(t)
	m.run(startOf(1, "exit 4"))
	m.Close()
	waitGone(t, supervisorPID(m.dir))
	if m = boot(t, m.dir, "r1"); len(m.found) != 1 || m.found[0].Ended == nil || m.found[0].Ended.ExitCode != 4 {
		t.Error(m.found)
	}
}

// A job that switched to another user is abandoned, and does not block the next supervisor.
func TestUnkillableJob(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	data, ofDaemon := ofDaemon(t)
	// Like sudo: a program that becomes root.
	program := filepath.Join(filepath.Dir(data), "as-root")
	copyProgram(t, program)
	if err := os.Chmod(program, 0o755|os.ModeSetuid); err != nil {
		t.Fatal(err)
	}
	m := boot(t, data, "r1", func(c *executor.Config) { ofDaemon(c); c.Command[1] = "supervise-as-plain-user" })
	pids := filepath.Join(openDir(t), "pid")
	if err := os.Chmod(filepath.Dir(pids), 0o777); err != nil {
		t.Fatal(err)
	}
	p := shellOf(1, map[string]string{"command": program + " as-root " + pids})
	p.Grace = 100 * time.Millisecond
	m.Start(p)
	job := readPID(t, pids)
	t.Cleanup(func() { _ = syscall.Kill(job, syscall.SIGKILL) })
	m.waitStarted(1)
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	out := string(r.Output)
	if r.Reason != execution.ReasonUser ||
		!strings.Contains(out, "as another user") ||
		!strings.Contains(out, fmt.Sprintf("pid %d", job)) {
		t.Errorf("%v: %s", r, out)
	}

	m.Start(shellOf(2, map[string]string{"command": program + " as-root " + pids + "2"}))
	other := readPID(t, pids+"2")
	t.Cleanup(func() { _ = syscall.Kill(other, syscall.SIGKILL) })
	m.waitStarted(2)
	_ = syscall.Kill(supervisorPID(data), syscall.SIGKILL)
	if r := m.wait(2); r.Reason != execution.ReasonRestarted {
		t.Error(r)
	}
	if r := m.run(startOf(3, "true")); !r.Succeeded || !runs(other) {
		t.Error(r)
	}
}

// sleepAsRoot is a job that becomes root.
func sleepAsRoot(pids string) {
	err := syscall.Setuid(0)
	if err == nil {
		err = os.WriteFile(pids, []byte(fmt.Sprintln(os.Getpid())), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	time.Sleep(time.Hour)
}
