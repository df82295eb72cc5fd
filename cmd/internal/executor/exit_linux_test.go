package executor_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// exitsZeroOnTerm is a script that exits with 0 when it is terminated half-way.
const exitsZeroOnTerm = "trap 'exit 0' TERM; echo half; while :; do sleep 0.02; done"

// A terminated process has not finished its work, whatever its exit code.
func TestTerminatedAttemptNeverSucceeds(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.SetLease(leaseIn(time.Hour))
	end := func(reason execution.Reason) func(execution.Fence) {
		return func(fence execution.Fence) { m.End(fence, reason) }
	}
	for name, c := range map[string]struct {
		change func(*actors.StartProcess)
		end    func(execution.Fence)
		reason execution.Reason
		why    string
	}{
		"time-out": {
			change: func(p *actors.StartProcess) { p.Timeout = 200 * time.Millisecond },
			reason: "timeout",
			why:    "killed after its timeout of 200ms",
		},
		"time-out, option": {
			change: func(p *actors.StartProcess) { p.Run.ExecutorConfig["timeout"] = "0.2" },
			reason: "timeout",
			why:    "killed after its timeout of 200ms",
		},
		"cancel": {end: end("user"), reason: "user", why: "killed: it was cancelled"},
		"deadline": {
			end:    end("deadline"),
			reason: "deadline",
			why:    "killed: its execution reached its deadline",
		},
		"replaced":           {end: end("replaced"), reason: "replaced", why: "killed: a newer execution replaced it"},
		"stop of the member": {end: end("shutdown"), reason: "shutdown", why: "killed: this member was stopped"},
		"lease": {end: func(fence execution.Fence) { m.SetLease(leaseIn(time.Second)); m.SetLeased(fence, true) },
			reason: "cut_off", why: "killed: this member lost contact with the leader, which may start it elsewhere"},
	} {
		t.Run(name, func(t *testing.T) {
			fence := nextFence()
			p := startOf(fence, exitsZeroOnTerm)
			if c.change != nil {
				c.change(&p)
			}
			m.Start(p)
			if c.end != nil {
				eventually(t, "the trap", func() bool { b, _ := m.Spool().Tail(idOf(fence), 0, 10); return len(b) > 0 })
				c.end(execution.Fence(fence))
			}
			r := m.wait(execution.Fence(fence))
			if r.Succeeded || r.Reason != c.reason || r.ExitCode == 0 || !strings.HasPrefix(string(r.Output), c.why) {
				t.Errorf("%+v: %q; want reason %s, output %q", r, r.Output, c.reason, c.why)
			}
		})
	}
}

// A process that exited before the order to end it keeps its result, even while its leftovers are
// still being cleaned up.
func TestEndAfterExitKeepsResult(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for fence, c := range map[uint64]struct {
		line   string
		reason execution.Reason
	}{1: {"exit 0", ""}, 2: {"exit 7", "exit"}} {
		pids := filepath.Join(t.TempDir(), "pid")
		m.Start(startOf(fence, "echo $$ > "+pids+"; sleep 1000 & "+c.line))
		waitGone(t, readPID(t, pids))
		m.End(execution.Fence(fence), execution.ReasonUser)
		if r := m.wait(execution.Fence(fence)); r.Succeeded != (c.reason == "") || r.Reason != c.reason {
			t.Errorf("%s: %+v", c.line, r)
		}
	}
}

// The grace after TERM applies to all processes of a script that cleans up.
func TestGraceIsForAllProcesses(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	tidied := filepath.Join(t.TempDir(), "tidied")
	p := startOf(1, fmt.Sprintf(
		`sh -c 'trap "sleep 0.3; touch %s; exit 1" TERM; echo ready; while :; do sleep 0.02; done'; true`,
		tidied,
	))
	p.Grace = within
	m.Start(p)
	eventually(t, "the trap", func() bool { b, _ := m.Spool().Tail(idOf(1), 0, 10); return len(b) > 0 })
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	if _, err := os.Stat(tidied); err != nil || r.Reason != execution.ReasonUser {
		t.Errorf("%v; %+v: %q", err, r, r.Output)
	}
}

func TestReasonSurvivesLongOutput(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	r := m.run(startOf(1, "head -c 100000 /dev/zero | tr '\\0' x; printf end; exit 1"))
	const first = "exit status 1; output:\n"
	out := string(r.Output)
	if !strings.HasPrefix(out, first) || !strings.HasSuffix(out, "xend") ||
		len(out) != execution.MaxOutputTail || !r.Truncated {
		t.Errorf("%q", out)
	}
	if out, err := m.Spool().Tail(idOf(1), spool.Any, 2000); err != nil || len(out) != 2000 ||
		!strings.HasPrefix(string(out), first) || !strings.HasSuffix(string(out), "xend") {
		t.Errorf("%q, %v", out, err)
	}
	var all strings.Builder
	_, err := m.Spool().Read(idOf(1), spool.Any, 0, func(r spool.Record) error { all.Write(r.Data); return nil })
	if err != nil {
		t.Fatal(err)
	}
	if out := all.String(); len(out) != 100003+len("\norrery: exit status 1\n") ||
		!strings.HasSuffix(out, "xend\norrery: exit status 1\n") {
		t.Errorf("%d bytes, the last %q", len(out), out[max(0, len(out)-40):])
	}
}

func TestExitStatusOfAShell(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for line, why := range map[string]string{
		"no-such-command":                  "exit status 127 (a command was not found); output:\n",
		"/etc/passwd":                      "exit status 126 (a command is not executable); output:\n",
		"sh -c 'kill -KILL $$'; exit $?":   "exit status 137 (a command was killed by signal 9: killed)",
		"kill -TERM $$":                    "killed by signal 15 (terminated)",
		"exit 200":                         "exit status 200\n",
		"echo '; output:'; echo x; exit 2": "exit status 2; output:\n; output:\nx\n",
	} {
		fence := nextFence()
		m.Start(startOf(fence, line))
		if r := m.wait(execution.Fence(fence)); !strings.HasPrefix(string(r.Output), why) {
			t.Errorf("%s: %q, want %q", line, r.Output, why)
		}
	}
}

// The output of an attempt whose supervisor died says so.
func TestReasonOfLostSupervisor(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	_ = syscall.Kill(supervisorPID(m.dir), syscall.SIGKILL)
	r := m.wait(1)
	if r.Reason != execution.ReasonRestarted || string(r.Output) != "killed: the supervisor of its member ended\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

// The child of a failed parent gets only the parent's own output.
func TestChildGetsParentOutput(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	r := m.run(startOf(1, `echo '{"rows": 5}'; exit 1`))
	p := startOf(2, `printf %s "$ORRERY_PARENT_OUTPUT"`)
	p.Run.Parents = []*orrerypb.Parent{{Job: "first", Outcome: uint32(execution.OutcomeFailed), Output: r.Output}}
	if r := m.run(p); string(r.Output) != "{\"rows\": 5}\n" {
		t.Errorf("%q", r.Output)
	}
}

// withoutCgroups makes the supervisor of m unable to create cgroups, as in most containers.
func withoutCgroups(t *testing.T, m *member) {
	t.Helper()
	for _, dir := range ownCgroups(m.dir) {
		if err := os.WriteFile(filepath.Join(dir, "cgroup.max.descendants"), []byte("0"), 0); err != nil {
			t.Fatal(err)
		}
	}
}

// ownCgroups is the directory of the cgroups that the supervisor of dir makes, if it does.
func ownCgroups(dir string) []string {
	name := fmt.Sprintf("orrery-%x", sha256.Sum256([]byte(dir)))[:len("orrery-")+12]
	direct, _ := filepath.Glob("/sys/fs/cgroup/" + name)
	within, _ := filepath.Glob("/sys/fs/cgroup/*/" + name)
	return append(direct, within...)
}

// server returns a command that leaves a process behind, which keeps writing to the job's output and
// to a counter file. With apart, it also leaves the job's process group.
func server(t *testing.T, apart bool) (line, pids string, beats func() int) {
	dir := t.TempDir()
	pids = filepath.Join(dir, "pid")
	script := filepath.Join(dir, "server")
	text := fmt.Sprintf(
		"#!/bin/sh\necho $$ > %s\nwhile :; do echo output; echo errors >&2; echo x >> %s/beats; sleep 0.02; done\n",
		pids, dir,
	)
	writeProgram(t, script, strings.NewReader(text))
	t.Cleanup(func() {
		if pid := readPID(t, pids); runs(pid) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	})
	if apart {
		script = "setsid " + script
	}
	beats = func() int {
		b, _ := os.ReadFile(filepath.Join(dir, "beats"))
		return len(b) / 2
	}
	return fmt.Sprintf("%s & while [ ! -s %s ]; do sleep 0.01; done; echo started", script, pids), pids, beats
}

func TestKilledLeftoversAreListed(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	line, pids, _ := server(t, false)
	r := m.run(shellOf(1, map[string]string{"command": line}))
	pid := readPID(t, pids)
	waitGone(t, pid)
	want := fmt.Sprintf("server (pid %d)", pid)
	_, listed, _ := strings.Cut(string(r.Output), "orrery: ended with the job: ")
	if !r.Succeeded || !strings.Contains(listed, want) ||
		!strings.HasSuffix(string(r.Output), "set keep_children: true to keep them running\n") {
		t.Errorf("%+v: %q, want %q", r, r.Output, want)
	}
}

// A leftover that exits quickly is not killed: it may be writing the end of a log.
func TestLeftoversMayFinishQuickly(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	log := filepath.Join(t.TempDir(), "log")
	r := m.run(startOf(1, "(sleep 0.1; echo last > "+log+") & exit 0"))
	if b, err := os.ReadFile(log); string(b) != "last\n" || !r.Succeeded || len(r.Output) != 0 {
		t.Errorf("%q, %v, output %q", b, err, r.Output)
	}
}

// The grace of a terminated job applies to all of its processes, not only the first.
func TestGraceCoversLeftovers(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	dir := t.TempDir()
	m.Start(startOf(1, "cd "+dir+`
		(trap 'sleep 1.2; echo last > log; exit' TERM; echo $$ > ready; while :; do sleep 0.01; done) &
		trap 'exit 1' TERM
		while :; do sleep 0.01; done`))
	readPID(t, filepath.Join(dir, "ready"))
	m.waitStarted(1)
	m.End(1, execution.ReasonUser)
	r := m.wait(1)
	if b, err := os.ReadFile(filepath.Join(dir, "log")); string(b) != "last\n" || r.Reason != execution.ReasonUser {
		t.Errorf("%q, %v, and it ended with %+v", b, err, r)
	}
}

// A supervisor may run for years, so it must close everything that it opens for an attempt.
func TestAttemptsLeaveNothingOpen(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	fence := uint64(0)
	open := func(attempts int) (files []string) {
		for range attempts {
			for _, config := range []map[string]string{
				{"command": "true"},
				{"command": "true", "keep_children": "true"},
				{"command": "cat", "payload": "aGVsbG8="},
				{"command": "/none"},
				{"command": "true", "mem_limit": "1GB"},
			} {
				fence++
				m.run(shellOf(fence, config))
				m.Forget(execution.Fence(fence))
			}
		}
		all, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", supervisorPID(m.dir)))
		for _, fd := range all {
			name, _ := os.Readlink(fd)
			files = append(files, name)
		}
		return files
	}
	before := open(2)
	if after := open(10); len(after) > len(before)+5 {
		t.Errorf("after 50 more attempts it has %d open files instead of %d: %q", len(after), len(before), after)
	}
}

// A job may leave a server running, as under cron. It outlives attempt and supervisor, blocks neither,
// and does not die of SIGPIPE.
func TestKeepChildren_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	for name, c := range map[string]struct{ apart, cgroups bool }{
		"in the group":             {false, true},
		"apart":                    {true, true},
		"in the group, no cgroups": {false, false},
		"apart, no cgroups":        {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			defer func() { // kept processes keep their cgroup
				for _, dir := range ownCgroups(m.dir) {
					eventually(t, "the end of "+dir, func() bool {
						kept, _ := filepath.Glob(filepath.Join(dir, "keep-*"))
						for _, path := range kept {
							_ = os.Remove(path)
						}
						return os.Remove(dir) == nil
					})
				}
			}()
			if !c.cgroups {
				withoutCgroups(t, m)
			}
			line, pids, beats := server(t, c.apart)
			r := m.run(shellOf(1, map[string]string{"command": line, "keep_children": "yes", "timeout": "60"}))
			pid := readPID(t, pids)
			want := fmt.Sprintf("server (pid %d)", pid) // before or after its sleep, as pids wrap
			output, listed, _ := strings.Cut(string(r.Output), "orrery: still running: ")
			if !r.Succeeded || !strings.Contains(output, "started\n") || !strings.Contains(listed, want) {
				t.Fatalf("%+v: %q, want %q", r, r.Output, want)
			}
			alive := func(when string) {
				t.Helper()
				n := beats()
				eventually(t, "a sign of life "+when, func() bool { return beats() > n+3 })
			}
			alive("after the attempt")
			if r := m.run(shellOf(2, map[string]string{"command": "true"})); len(r.Output) != 0 {
				t.Errorf("another attempt says %q", r.Output)
			}
			m.Close()
			stopSupervisor(t, m.dir)
			alive("after the supervisor")
			again := boot(t, m.dir, "r1")
			again.run(startOf(3, "true"))
			alive("under the next supervisor")
			again.Close()
			stopSupervisor(t, m.dir)
			_ = syscall.Kill(pid, syscall.SIGKILL)
		})
	}
}

// needCgroups ends the test unless the member has cgroups.
func needCgroups(t *testing.T, m *member) {
	t.Helper()
	if len(ownCgroups(m.dir)) == 0 {
		longtest.Missing(t, "cgroups", "cannot create one")
	}
}

// Terminating a job kills all its processes, even with keep_children.
func TestTerminationKillsKeptChildren(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	needCgroups(t, m)
	line, pids, _ := server(t, true)
	m.Start(shellOf(1, map[string]string{"command": line + "; sleep 1000", "keep_children": "true"}))
	pid := readPID(t, pids)
	m.waitStarted(1)
	m.End(1, execution.ReasonUser)
	m.wait(1)
	waitGone(t, pid)
}

// When the supervisor dies, the children of a running attempt are killed, even with keep_children.
func TestSupervisorDeathKillsKeptChildren(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	needCgroups(t, m)
	line, pids, _ := server(t, true)
	m.Start(shellOf(1, map[string]string{"command": line + "; sleep 1000", "keep_children": "true"}))
	pid := readPID(t, pids)
	m.waitStarted(1)
	_ = syscall.Kill(supervisorPID(m.dir), syscall.SIGKILL)
	m.wait(1)
	waitGone(t, pid)
}

// Without cgroups, a process that has left the job's group survives a success, and the record says so.
func TestEscapedDaemonIsListed(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	withoutCgroups(t, m)
	line, pids, _ := server(t, true)
	began := time.Now()
	r := m.run(startOf(1, line))
	want := "still running: server (pid " + strconv.Itoa(readPID(t, pids)) + ")"
	if !r.Succeeded || !strings.Contains(string(r.Output), want) {
		t.Errorf("%+v: %q, want %q after %v", r, r.Output, want, time.Since(began))
	}
}
