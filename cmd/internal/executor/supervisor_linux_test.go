package executor_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// An agent that is killed leaves its attempts running, and the next finds them.
func TestAttemptsOutliveTheAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	t.Cleanup(func() { stopSupervisor(t, dir) })
	agent := exec.Command(os.Args[0], "agent", dir)
	agent.Stderr = os.Stderr
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "output of the second", func() bool {
		names, _ := filepath.Glob(filepath.Join(dir, "spool", "2.*"))
		return len(names) == 1
	})
	_ = agent.Process.Kill()
	_ = agent.Wait()

	m := boot(t, dir, "r1")
	if len(m.found) != 2 || m.found[0].Ended != nil || m.found[0].Run.GetJob() != "backup" {
		t.Fatal(m.found)
	}
	if m.Count() < 1 || !m.Running(idOf(1)) {
		t.Error("an attempt that was found running is not counted")
	}
	if m.found[1].Ended == nil {
		m.wait(2)
	} else if string(m.found[1].Ended.Output) != "done\n" {
		t.Error(m.found[1].Ended)
	}
	m.End(1, execution.ReasonUser)
	if r := m.wait(1); r.Reason != execution.ReasonUser {
		t.Error(r)
	}
}

func TestUnusedSupervisorExits(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.run(startOf(1, "true"))
	m.Forget(1)
	m.Close()
	eventually(t, "the end of a supervisor of no use", func() bool { return supervisorPID(m.dir) == 0 })
}

// The next supervisor finds the results of a killed one. Its running attempts are killed, including
// grandchildren, and reported as ended.
func TestSupervisorIsKilled(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	pids := t.TempDir()
	m.run(startOf(1, "exit 4"))
	m.Start(startOf(2, fmt.Sprintf("sh -c 'sleep 1000 & echo $! > %s/grandchild; wait' & echo $$ > %s/child; wait",
		pids, pids)))
	child, grandchild := readPID(t, pids+"/child"), readPID(t, pids+"/grandchild")
	m.waitStarted(2)
	before := supervisorPID(m.dir)
	_ = syscall.Kill(before, syscall.SIGKILL)
	if r := m.wait(2); r.Reason != execution.ReasonRestarted || r.Succeeded {
		t.Error(r)
	}
	waitGone(t, child)
	waitGone(t, grandchild)
	if after := supervisorPID(m.dir); after == before || after == 0 {
		t.Error("no other supervisor")
	}
	if n := m.ends()[1]; n != 1 {
		t.Errorf("a known end was reported %d times", n)
	}
	if r := m.run(startOf(3, "true")); !r.Succeeded {
		t.Error(r)
	}
	m.Close()
	again := boot(t, m.dir, "r1")
	if len(again.found) != 3 || again.found[1].Ended == nil ||
		again.found[1].Ended.Reason != execution.ReasonRestarted {
		t.Error(again.found)
	}
	if len(again.Former()) != 1 {
		t.Errorf("Former() = %d", again.Former())
	}
}

// On TERM, as during a shutdown of the machine, the supervisor ends its attempts and then exits.
func TestSupervisorIsTerminated(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	before := supervisorPID(m.dir)
	_ = syscall.Kill(before, syscall.SIGTERM)
	if r := m.wait(1); r.Reason != execution.ReasonShutdown {
		t.Error(r)
	}
	// For all the agent knows, an order to an exiting supervisor may have started.
	eventually(t, "another supervisor", func() bool { pid := supervisorPID(m.dir); return pid != 0 && pid != before })
	if r := m.run(startOf(2, "true")); !r.Succeeded {
		t.Error(r)
	}
}

// An order of a replaced agent that the next agent did not find never starts.
func TestNothingStartsForReplacedAgent(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	pid := supervisorPID(m.dir)
	_ = syscall.Kill(pid, syscall.SIGSTOP)
	mark := filepath.Join(t.TempDir(), "mark")
	for fence := range uint64(50) {
		m.Start(startOf(fence+1, "echo x >> "+mark))
	}
	type opened struct {
		c     *executor.Client
		found []actors.ProcessFound
		err   error
	}
	done := make(chan opened, 1)
	go func() {
		cfg := config(m.dir, "r1", func(any) {})
		cfg.Incarnation = 2
		c, found, err := executor.Open(context.Background(), cfg)
		done <- opened{c, found, err}
	}()
	_ = syscall.Kill(pid, syscall.SIGCONT)
	o := <-done
	if o.err != nil {
		t.Fatal(o.err)
	}
	defer o.c.Close()
	// After all found attempts have ended, only they may have written.
	again := len(o.found)
	eventually(t, "the end of what was found", func() bool { return journalHoldsFound(t, m.dir, again) })
	b, _ := os.ReadFile(mark)
	if n := strings.Count(string(b), "x"); n != again {
		t.Errorf("%d began, %d were found", n, again)
	}
	// The former agent does not come back.
	m.Start(startOf(99, "echo x >> "+mark))
	if _, ended := m.result(99); ended {
		t.Error("a former agent is heard")
	}
}

func journalHoldsFound(t *testing.T, dir string, ended int) bool {
	t.Helper()
	cfg := config(dir, "r1", func(any) {})
	cfg.Incarnation = 2
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	c, found, err := executor.Open(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	return !slices.ContainsFunc(found, func(f actors.ProcessFound) bool { return f.Ended == nil })
}

func TestIdleSupervisorOfAnotherReleaseIsReplaced(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	first := supervisorPID(m.dir)
	m.Start(startOf(1, "sleep 1000"))
	m.waitStarted(1)
	m.Close()
	m = boot(t, m.dir, "r2") // it is still needed
	if supervisorPID(m.dir) != first || len(m.found) != 1 {
		t.Error("a supervisor was replaced that held an attempt")
	}
	m.End(1, execution.ReasonUser)
	m.wait(1)
	m.Forget(1)
	m.Start(startOf(2, "true")) // orders are handled in sequence, so the previous one is done too
	m.wait(2)
	m.Forget(2)
	m.Close()
	m = boot(t, m.dir, "r3")
	if supervisorPID(m.dir) == first {
		t.Error("an idle supervisor of another release was kept")
	}
	if r := m.run(startOf(3, "true")); !r.Succeeded {
		t.Error(r)
	}
}

// A program that was replaced under its agent starts supervisors of another release.
func TestFreshSupervisorOfAnotherRelease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", func(c *executor.Config) { c.Command[3] = "r2" })
	if r := m.run(startOf(1, "true")); !r.Succeeded {
		t.Error(r)
	}
}

func TestOneSupervisorForADirectory(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	err := supervisor.Run(context.Background(), supervisor.Options{Dir: m.dir})
	if err == nil ||
		!strings.Contains(err.Error(), fmt.Sprintf("%s already has a supervisor: pid %d",
			m.dir, supervisorPID(m.dir))) {
		t.Error(err)
	}
}

func TestSupervisorThatCannotBeStarted(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "r1", func(any) {})
	cfg.Command = []string{"/bin/sh", "-c", "echo no disk >&2; exit 3"}
	_, _, err := executor.Open(context.Background(), cfg)
	if err == nil || !strings.Contains(err.Error(), "supervisor exited during startup (exit status 3): no disk") {
		t.Error(err)
	}
}

func TestAnAgentThatStopsLeavesNoStartingSupervisor(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "r1", func(any) {})
	pipe := filepath.Join(t.TempDir(), "pid")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg.Command = []string{"/bin/sh", "-c", `echo $$ >"$0"; exec sleep 60`, pipe}
	ctx, stop := context.WithCancel(t.Context())
	var pid int
	go func() {
		defer stop()
		text, _ := os.ReadFile(pipe)
		_, _ = fmt.Sscan(string(text), &pid)
	}()
	if _, _, err := executor.Open(ctx, cfg); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, 0); err != syscall.ESRCH {
		t.Errorf("process %d is still there: %v", pid, err)
	}
}

func TestLongDataDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), strings.Repeat("long/", 30))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if r := boot(t, dir, "r1").run(startOf(1, "true")); !r.Succeeded {
		t.Error(r)
	}
}

func TestManyQuickProcesses(t *testing.T) {
	m := newMember(t)
	const n = 500
	for fence := range uint64(n) {
		m.Start(startOf(fence+1, "exit $((ORRERY_FENCE % 7))"))
	}
	eventually(t, "all ends", func() bool { return len(m.ends()) == n })
	for fence := range execution.Fence(n) {
		if r, _ := m.result(fence + 1); r.ExitCode != int(fence+1)%7 {
			t.Errorf("%d: %v", fence+1, r)
		}
	}
	if m.Count() != 0 {
		t.Error(m.Count(), "are said to run")
	}
}

func TestEndAll(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	for fence := range uint64(5) {
		m.Start(startOf(fence+1, "sleep 1000"))
	}
	m.EndAll(execution.ReasonShutdown)
	eventually(t, "the ends", func() bool { return len(m.ends()) == 5 && m.Count() == 0 })
	for fence := range execution.Fence(5) {
		if r, _ := m.result(fence + 1); r.Reason != execution.ReasonShutdown {
			t.Error(r)
		}
	}
}

func TestSupervisorFilesArePrivate(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	m.run(startOf(1, "echo x"))
	for _, path := range []string{"supervisor", "spool"} {
		if info, err := os.Stat(filepath.Join(m.dir, path)); err != nil || info.Mode().Perm() != 0o700 {
			t.Error(path, info.Mode(), err)
		}
	}
	for _, path := range []string{"supervisor/socket", "supervisor/journal", "supervisor/lock", "spool/1.0.1"} {
		if info, err := os.Stat(filepath.Join(m.dir, path)); err != nil || info.Mode().Perm() != 0o600 {
			t.Error(path, err)
		}
	}
}

// TestPortGuarantees gives random orders to a real supervisor, restarts its agent and kills it, and
// checks the guarantees of the port.
func TestPortGuarantees(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts hundreds of processes")
	}
	fewer(t, 15) // each starts several supervisors
	rapid.Check(t, func(rt *rapid.T) {
		dir, err := os.MkdirTemp(t.TempDir(), "m")
		if err != nil {
			t.Fatal(err)
		}
		d := &driver{
			t:        t,
			dir:      dir,
			marks:    filepath.Join(dir, "marks"),
			reported: map[execution.Fence]bool{},
			over:     map[execution.Fence]bool{},
		}
		if err := os.Mkdir(d.marks, 0o700); err != nil {
			t.Fatal(err)
		}
		d.m = boot(t, dir, "r1")
		defer stopSupervisor(t, dir)
		defer func() { d.m.Close() }()
		fence := func() execution.Fence { return execution.Fence(rapid.IntRange(1, max(1, d.fences)).Draw(rt, "fence")) }
		for range rapid.IntRange(5, 25).Draw(rt, "steps") {
			switch rapid.SampledFrom([]string{
				"start", "start", "start", "again", "end", "lease", "leased", "forget", "reopen", "kill",
			}).Draw(rt, "what") {
			case "start":
				d.fences++
				line := rapid.SampledFrom([]string{
					"exit 0",
					"exit 1",
					"sleep 1000",
					"trap '' TERM; sleep 1000 & wait; sleep 1000",
				}).Draw(rt, "line")
				p := d.order(execution.Fence(d.fences), line)
				p.Leased = rapid.Bool().Draw(rt, "leased")
				d.m.Start(p)
			case "again":
				if f := fence(); d.fences > 0 && !d.over[f] {
					d.m.Start(d.order(f, "exit 9"))
				}
			case "end":
				d.m.End(fence(), execution.ReasonUser)
			case "lease":
				d.m.SetLease(leaseIn(time.Duration(rapid.IntRange(-1000, 3000).Draw(rt, "ms")) * time.Millisecond))
			case "leased":
				d.m.SetLeased(fence(), rapid.Bool().Draw(rt, "on"))
			case "forget":
				f := fence()
				if _, ended := d.m.result(f); ended && !d.over[f] {
					d.over[f] = true
					d.m.Forget(f)
				}
			case "reopen":
				d.reopen(rt)
			case "kill":
				if rapid.IntRange(0, 3).Draw(rt, "really") == 0 {
					if pid := supervisorPID(dir); pid != 0 { // 0 would kill the test's own process group
						_ = syscall.Kill(pid, syscall.SIGKILL)
					}
				}
			}
		}
		d.settle(rt)
	})
}

// fewer draws n cases, unless the command line says how many.
func fewer(t *testing.T, n int) {
	checks := flag.Lookup("rapid.checks")
	if was := checks.Value.String(); was == checks.DefValue {
		_ = checks.Value.Set(strconv.Itoa(n))
		t.Cleanup(func() { _ = checks.Value.Set(was) })
	}
}

// driver is a member and the history of its orders.
type driver struct {
	t        *testing.T
	m        *member
	dir      string
	marks    string
	fences   int
	reported map[execution.Fence]bool
	over     map[execution.Fence]bool // forgotten, or lost and never to be asked for again
}

// order leaves a mark for each process that begins.
func (d *driver) order(fence execution.Fence, line string) actors.StartProcess {
	p := startOf(uint64(fence), fmt.Sprintf("echo $$ >> %s/%d; %s", d.marks, fence, line))
	p.Grace = 100 * time.Millisecond
	return p
}

// reopen restarts the agent.
func (d *driver) reopen(t *rapid.T) {
	d.m.Close()
	d.collect()
	d.m = boot(d.t, d.dir, "r1")
	last := execution.Fence(0)
	lost := map[execution.Fence]bool{} // not found: the Executor treats them as over
	for fence := range d.fences {
		lost[execution.Fence(fence+1)] = true
	}
	for _, f := range d.m.found {
		fence := execution.Fence(f.Run.GetAttempt().GetFence())
		if fence <= last {
			t.Fatalf("found %d after %d", fence, last)
		}
		last = fence
		delete(lost, fence)
		if d.reported[fence] && f.Ended == nil {
			t.Fatalf("%d was reported as ended and is found running", fence)
		}
		if f.Ended != nil {
			d.reported[fence] = true
		}
	}
	maps.Copy(d.reported, lost)
	maps.Copy(d.over, lost)
}

// collect records the reported ends.
func (d *driver) collect() {
	for fence := range d.m.ends() {
		d.reported[fence] = true
	}
}

// settle ends everything, and checks that each fence started at most once, that the end of each known
// one was reported, and that nothing runs.
func (d *driver) settle(t *rapid.T) {
	d.m.EndAll(execution.ReasonUser)
	eventually(d.t, "calm", func() bool { return d.m.Count() == 0 })
	d.reopen(t)
	if n := d.m.Count(); n != 0 {
		t.Fatalf("%d are still running, but were reported as ended", n)
	}
	for fence := range d.fences {
		b, _ := os.ReadFile(filepath.Join(d.marks, fmt.Sprint(fence+1)))
		began := strings.Fields(string(b))
		if !d.reported[execution.Fence(fence+1)] {
			t.Fatalf("the end of %d was never reported", fence+1)
		}
		if len(began) > 1 {
			t.Fatalf("%d began %d times", fence+1, len(began))
		}
		for _, pid := range began {
			var n int
			fmt.Sscan(pid, &n)
			waitGone(d.t, n)
		}
	}
}

// wantNothingLeft waits until a member has no attempt and no output, and checks that none was reported
// to its Executor.
func (m *member) wantNothingLeft() {
	m.t.Helper()
	for end := time.Now().Add(within); ; time.Sleep(5 * time.Millisecond) {
		files, _ := os.ReadDir(filepath.Join(m.dir, "spool"))
		if m.Held() == 0 && len(files) == 0 {
			break
		}
		if time.Now().After(end) {
			m.t.Fatalf("%d attempts and %d files are left", m.Held(), len(files))
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.messages)+len(m.found) > 0 {
		m.t.Errorf("the Executor heard of a test run: %v %v", m.messages, m.found)
	}
}

func TestTestRunLeavesNothingBehind(t *testing.T) {
	m := newMember(t)
	var out strings.Builder
	r, err := m.TestRun(
		t.Context(),
		startOf(1, `echo "$ORRERY_CAUSE $ORRERY_FENCE"; exit 3`).Run,
		func(r spool.Record) error {
			out.Write(r.Data)
			return nil
		},
	)
	if err != nil || r.ExitCode != 3 || !strings.HasPrefix(out.String(), "test 0\n") {
		t.Errorf("got %+v, %v, output %q", r, err, &out)
	}
	m.wantNothingLeft()
}

func TestTestRunEndsWithItsClient(t *testing.T) {
	m := newMember(t)
	ctx, cancel := context.WithCancel(t.Context())
	r, err := m.TestRun(ctx, startOf(1, "echo begun; sleep 600").Run, func(spool.Record) error { cancel(); return nil })
	if err != nil || r.Reason != execution.ReasonUser {
		t.Errorf("got %+v, %v", r, err)
	}
	m.wantNothingLeft()
}

func TestNextAgentEndsTestRun(t *testing.T) {
	m := newMember(t)
	_, err := m.TestRun(t.Context(), startOf(1, "echo begun; sleep 600").Run, func(spool.Record) error {
		m.Close() // before the order to end it
		return context.Canceled
	})
	if check.CodeOf(err) != check.Unavailable {
		t.Errorf("got %v", err)
	}
	boot(t, m.dir, "r1").wantNothingLeft()
}
