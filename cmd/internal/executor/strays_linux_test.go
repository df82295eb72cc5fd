package executor_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// startStray starts an attempt whose command starts a daemon, and then runs the line rest. The daemon has a session of
// its own, no parent in the job, and no environment. startStray returns the daemon's process id.
func (m *member) startStray(fence uint64, rest string, change ...func(*actors.StartProcess)) int {
	m.t.Helper()
	pids := filepath.Join(m.t.TempDir(), "pid")
	p := startOf(fence, fmt.Sprintf(
		`(env -i PATH="$PATH" setsid sh -c 'echo $$ >%s; exec sleep 1000' >/dev/null 2>&1 &)
		until [ -s %[1]s ]; do sleep 0.01; done; %s`, pids, rest))
	p.Grace = 100 * time.Millisecond
	for _, f := range change {
		f(&p)
	}
	m.Start(p)
	pid := readPID(m.t, pids)
	daemon, _ := os.FindProcess(pid) // it refers to that process, even if the id is reused
	m.t.Cleanup(func() { _ = daemon.Kill() })
	return pid
}

// A kill reaches the daemons of its attempt before the end is reported, and no others.
func TestStraysAreKilledWithoutCgroups(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	withoutCgroups(t, m)
	keep := func(p *actors.StartProcess) { p.Run.ExecutorConfig["keep_children"] = "true" }
	spared := map[string]int{
		"a success":        m.startStray(1, "true"),
		"a kept success":   m.startStray(2, "true", keep),
		"another test run": m.startStray(task.FirstTest+1, "sleep 1000"),
	}
	m.wait(1)
	m.wait(2)
	for fence, rest := range map[execution.Fence]string{3: "sleep 1000", 4: "trap '' TERM; sleep 1000"} {
		pid := m.startStray(uint64(fence), rest, keep)
		m.End(fence, execution.ReasonUser)
		if r := m.wait(fence); r.Reason != execution.ReasonUser || runs(pid) {
			t.Errorf("the daemon of %d runs: %t, after %q", fence, runs(pid), r.Output)
		}
	}
	ofTestRun := m.startStray(task.FirstTest, "sleep 1000") // all test runs have the same $ORRERY_FENCE
	m.End(task.FirstTest, execution.ReasonUser)
	waitGone(t, ofTestRun)
	for of, pid := range spared {
		if !runs(pid) {
			t.Errorf("the daemon of %s was killed", of)
		}
	}
}

func TestTheNextSupervisorKillsStrays(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	withoutCgroups(t, m)
	lost := m.startStray(1, "sleep 1000")
	m.waitStarted(1)
	spared := m.startStray(2, "true")
	m.wait(2)
	m.killSupervisor()
	m.wait(1)
	if runs(lost) || !runs(spared) {
		t.Errorf("the daemon of the lost attempt runs: %t; that of the success: %t", runs(lost), runs(spared))
	}
}

func TestTheAgentKillsStraysOfASilentSupervisor_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := newMember(t)
	cancelled, spared := m.startStray(1, "sleep 1000"), m.startStray(2, "sleep 1000")
	m.waitStarted(1)
	m.run(startOf(3, "true")) // the journal now has the earlier groups
	pause(t, supervisorPID(m.dir))
	m.End(1, execution.ReasonUser)
	waitGone(t, cancelled)
	_ = syscall.Kill(supervisorPID(m.dir), syscall.SIGCONT)
	if r := m.wait(1); r.Reason != execution.ReasonUser || !runs(spared) {
		t.Errorf("%q; the daemon of the other attempt runs: %t", r.Output, runs(spared))
	}
}

// A retry must not run beside a daemon of the failed attempt, unless the job asks for that.
func TestAFailureKillsStraysWithoutCgroups(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	withoutCgroups(t, m)
	other := m.startStray(1, "true")
	m.wait(1)
	for i, c := range []struct {
		rest    string
		options map[string]string
		stays   bool
	}{
		{rest: "exit 1"},
		{rest: "kill -KILL $$"},
		{rest: `mkdir "$ORRERY_RESULTS"`},
		{rest: "exit 1", options: map[string]string{"success_codes": "3"}},
		{rest: "exit 3", options: map[string]string{"success_codes": "3"}, stays: true},
		{rest: "exit 1", options: map[string]string{"keep_children": "true"}, stays: true},
	} {
		fence := execution.Fence(i + 2)
		pid := m.startStray(uint64(fence), c.rest, func(p *actors.StartProcess) { maps.Copy(p.Run.ExecutorConfig, c.options) })
		output := string(m.wait(fence).Output)
		if runs(pid) != c.stays || strings.Contains(output, spool.StillRunning) != c.stays ||
			!strings.Contains(output, fmt.Sprintf("(pid %d)", pid)) {
			t.Errorf("%+v: the daemon runs: %t, after %q", c, runs(pid), output)
		}
	}
	if !runs(other) {
		t.Error("the daemon of another attempt was killed")
	}
}

// A daemon gets one TERM, and may clean up after the command has ended. The programs that clean up get no TERM.
func TestStraysGetTermAndGrace(t *testing.T) {
	t.Parallel()
	for name, cgroups := range map[string]bool{"cgroups": true, "no cgroups": false} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			other := m.startStray(1, "sleep 1000")
			m.waitStarted(1)
			if cgroups {
				needCgroups(t, m)
			} else {
				withoutCgroups(t, m)
			}
			dir := t.TempDir()
			writeProgram(t, filepath.Join(dir, "daemon"), strings.NewReader(`#!/bin/sh
				exec 2>/dev/null
				trap 'echo term' TERM
				sleep 1000 &
				until [ "$(cat /proc/$!/comm)" = sleep ]; do sleep 0.01; done
				echo $$ >pid
				wait
				while [ -e /proc/$1 ]; do sleep 0.01; done
				(sleep 0.2 && echo daemon is clean) &`))
			p := shellOf(2, map[string]string{"cwd": dir, "command": `
				trap 'setsid sleep 0.2 && echo command is clean; exit' TERM; setsid -f ./daemon $$; sleep 1000 & wait`})
			p.Grace = time.Hour // the attempt ends with its last process
			m.Start(p)
			daemon, _ := os.FindProcess(readPID(t, filepath.Join(dir, "pid")))
			t.Cleanup(func() { _ = daemon.Kill() })
			m.End(2, execution.ReasonUser)
			output := string(m.wait(2).Output)
			for _, line := range []string{"term\n", "command is clean\n", "daemon is clean\n"} {
				if strings.Count(output, line) != 1 {
					t.Errorf("got %q, want %q once", output, line)
				}
			}
			if !runs(other) {
				t.Error("the daemon of another attempt has ended")
			}

			stubborn := m.startStray(3, "sleep 1000", func(p *actors.StartProcess) {
				p.Run.ExecutorConfig["command"] = "trap '' TERM; " + strings.Replace(
					p.Run.ExecutorConfig["command"], "until", "trap - TERM; until", 1)
			})
			m.End(3, execution.ReasonUser)
			m.wait(3)
			waitGone(t, stubborn)
		})
	}
}
