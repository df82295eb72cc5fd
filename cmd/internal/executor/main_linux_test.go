package executor_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/plugintest"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// TestMain lets the test binary act as a supervisor, a plugin runner, a plugin, or an agent to be
// killed.
func TestMain(m *testing.M) {
	if os.Getenv(plugintest.Cookie) != "" {
		plugintest.Play()
		os.Exit(0)
	}
	if len(os.Args) > 2 {
		switch os.Args[1] {
		case "plugin":
			// Only the plugin exits on it, as in the real program.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
			if err := plugin.Run(plugin.Kind(os.Args[2]), os.Args[3], os.Stdin, os.Stdout, os.Stderr); err != nil {
				fmt.Fprintln(os.Stderr, "orrery:", err)
				os.Exit(1)
			}
			os.Exit(0)
		case "supervise-filtered":
			refuseClone3(unix.ENOSYS)
			fallthrough
		case "supervise":
			system.RelaxTimers()
			// As the program does.
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			go func() { awaitEndOfTests(); stop() }()
			idle, err := time.ParseDuration(os.Getenv("TEST_IDLE"))
			if err != nil {
				idle = time.Minute
			}
			o := supervisor.Options{Dir: os.Args[2], Release: os.Args[3], Number: numberIn(os.Args[4:]), Idle: idle}
			if os.Getenv(onAnyUnix) != "" {
				o.System = platform.Portable{}
			}
			o.ProcessorTimeout, _ = time.ParseDuration(os.Getenv("TEST_PROCESSOR_LIMIT"))
			err = supervisor.Run(ctx, o)
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
			os.Exit(0)
		case "supervise-as-user":
			superviseAsUser(os.Args[2:], unix.CAP_KILL, unix.CAP_SETGID, unix.CAP_SETUID) // to run jobs as other users
		case "supervise-as-plain-user":
			superviseAsUser(os.Args[2:])
		case "as-root":
			sleepAsRoot(os.Args[2])
		case "agent":
			playAgent(os.Args[2])
		}
	}
	os.Setenv(testProcess, strconv.Itoa(os.Getpid()))
	longtest.SideBySide()
	os.Exit(m.Run())
}

// testProcess is the variable with the id of the process that runs the tests.
const testProcess = "TEST_PROCESS"

// awaitEndOfTests returns when that process is gone. After a timeout, panic or kill it runs no
// cleanups, and a supervisor with attempts would never exit.
func awaitEndOfTests() {
	for pid, _ := strconv.Atoi(os.Getenv(testProcess)); pid == 0 || runs(pid); {
		time.Sleep(200 * time.Millisecond)
	}
}

// onAnyUnix is the variable that restricts supervisors to platform.Portable.
const onAnyUnix = "TEST_ANY_UNIX"

// numberIn parses the --number that the client adds for additional supervisors.
func numberIn(rest []string) (number int) {
	if len(rest) == 2 && rest[0] == "--number" {
		number, _ = strconv.Atoi(rest[1])
	}
	return number
}

// playAgent starts two attempts and waits to be killed.
func playAgent(dir string) {
	c, _, err := executor.Open(context.Background(), config(dir, "r1", func(any) {}))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	c.Begin()
	c.Start(startOf(1, "sleep 1000"))
	c.Start(startOf(2, "echo done"))
	awaitEndOfTests()
	os.Exit(0)
}

func config(dir, release string, deliver func(any)) executor.Config {
	return executor.Config{
		Dir: dir, Release: release, Deliver: deliver,
		Command: []string{os.Args[0], "supervise", dir, release},
		Log:     slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
}

// within is the timeout for anything, generous for a busy machine.
const within = 60 * time.Second

// member is a data directory with a supervisor and an agent.
type member struct {
	*executor.Client
	t     testing.TB
	dir   string
	found []actors.ProcessFound

	mu       sync.Mutex
	messages []any
}

func newMember(t testing.TB) *member {
	return boot(t, t.TempDir(), "r1")
}

// inUse has the data directories whose supervisors a cleanup will stop.
var inUse sync.Map

// boot starts an agent. The supervisors in dir are stopped when the test that first used it ends.
func boot(t testing.TB, dir, release string, change ...func(*executor.Config)) *member {
	t.Helper()
	if _, used := inUse.LoadOrStore(dir, true); !used {
		t.Cleanup(func() { stopSupervisor(t, dir); inUse.Delete(dir) })
	}
	m := &member{t: t, dir: dir}
	cfg := config(dir, release, m.receive)
	for _, f := range change {
		f(&cfg)
	}
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	c, found, err := executor.Open(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	m.Client = c
	m.found = found
	t.Cleanup(func() { c.Close() })
	c.Begin()
	return m
}

func (m *member) receive(msg any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.messages = append(m.messages, msg)
}

// ends counts the reported ends by fence.
func (m *member) ends() map[execution.Fence]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := map[execution.Fence]int{}
	for _, msg := range m.messages {
		if e, ok := msg.(actors.ProcessEnded); ok {
			n[e.Fence]++
		}
	}
	return n
}

func (m *member) result(fence execution.Fence) (r execution.Result, ended bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, msg := range m.messages {
		if e, ok := msg.(actors.ProcessEnded); ok && e.Fence == fence {
			return e.Result, true
		}
	}
	return r, false
}

func (m *member) started(fence execution.Fence) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, msg := range m.messages {
		if msg == (actors.ProcessStarted{Fence: fence}) {
			return true
		}
	}
	return false
}

// wait waits for the end of an attempt.
func (m *member) wait(fence execution.Fence) execution.Result {
	m.t.Helper()
	var r execution.Result
	eventually(m.t, fmt.Sprintf("the end of %d", fence), func() (ok bool) { r, ok = m.result(fence); return ok })
	return r
}

func (m *member) waitStarted(fence execution.Fence) {
	m.t.Helper()
	eventually(m.t, fmt.Sprintf("the start of %d", fence), func() bool { return m.started(fence) })
}

func (m *member) stored(fence uint64, stream spool.Stream) (text string) {
	_, _ = m.Spool().Read(idOf(fence), stream, 0, func(r spool.Record) error { text += string(r.Data); return nil })
	return text
}

func (m *member) waitOutput(fence uint64, text string) {
	m.t.Helper()
	eventually(m.t, "the output "+text, func() bool { return strings.Contains(m.stored(fence, spool.Any), text) })
}

// killSupervisor kills the supervisor. If the agent is still there, it starts the next one.
func (m *member) killSupervisor() {
	for _, pid := range supervisors(m.dir) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
		waitGone(m.t, pid)
	}
}

// run carries out one attempt.
func (m *member) run(p actors.StartProcess) execution.Result {
	m.t.Helper()
	m.Start(p)
	return m.wait(execution.Fence(p.Run.GetAttempt().GetFence()))
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(within); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s did not come", what)
		}
	}
}

// startOf runs a line of shell.
func startOf(fence uint64, line string) actors.StartProcess {
	return shellOf(fence, map[string]string{"command": line, "shell": "true"})
}

func shellOf(fence uint64, config map[string]string) actors.StartProcess {
	return order(fence, "shell", config)
}

func order(fence uint64, kind string, config map[string]string) actors.StartProcess {
	return actors.StartProcess{
		Run: &orrerypb.RunAttempt{
			Attempt:        wire.FromAttempt(idOf(fence), execution.Fence(fence)),
			Job:            "backup",
			Executor:       kind,
			ExecutorConfig: config,
			DueNs:          time.Date(2026, 3, 1, 2, 0, 0, 0, time.UTC).UnixNano(),
		},
		Grace: 10 * time.Second,
	}
}

func idOf(fence uint64) execution.AttemptID {
	return execution.AttemptID{Execution: execution.ID(fence), N: 1}
}

// supervisorPID is the process of the first supervisor of a data directory; 0: there is none.
func supervisorPID(dir string) int { return pidIn(filepath.Join(dir, "supervisor")) }

func pidIn(dir string) int {
	b, err := os.ReadFile(filepath.Join(dir, "lock"))
	if err != nil {
		return 0
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	if pid == 0 || !runs(pid) {
		return 0
	}
	return pid
}

// supervisors returns the process ids of all supervisors of a data directory.
func supervisors(dir string) (pids []int) {
	beside, _ := filepath.Glob(filepath.Join(dir, "supervisor", "[0-9]"))
	for _, home := range append([]string{filepath.Join(dir, "supervisor")}, beside...) {
		if pid := pidIn(home); pid != 0 {
			pids = append(pids, pid)
		}
	}
	return pids
}

// stopSupervisor ends the supervisors of a data directory and all that they run.
func stopSupervisor(t testing.TB, dir string) {
	for _, pid := range supervisors(dir) {
		_ = syscall.Kill(pid, syscall.SIGTERM)
		_ = syscall.Kill(pid, syscall.SIGCONT) // the test may have suspended it
		waitGone(t, pid)
	}
}

// waitGone waits until a process has exited. A zombie counts as exited.
func waitGone(t testing.TB, pid int) {
	t.Helper()
	eventually(t, fmt.Sprintf("the end of process %d", pid), func() bool { return !runs(pid) })
}

func runs(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if errors.Is(err, syscall.EMFILE) { // a test has taken the descriptors of this supervisor
		return syscall.Kill(pid, 0) == nil
	}
	if err != nil {
		return false
	}
	rest := string(stat[strings.LastIndexByte(string(stat), ')')+2:])
	return rest[0] != 'Z' && rest[0] != 'X'
}

// readPID waits for a number in a file.
func readPID(t testing.TB, path string) (pid int) {
	t.Helper()
	eventually(t, path, func() bool {
		b, _ := os.ReadFile(path)
		if !strings.HasSuffix(string(b), "\n") {
			return false
		}
		pid, _ = strconv.Atoi(strings.TrimSpace(string(b)))
		return pid != 0
	})
	return pid
}

// writeProgram writes an executable. It blocks forks meanwhile: a child would briefly have the file
// open for writing, and such a file cannot be run.
func writeProgram(t testing.TB, path string, from io.Reader) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	to, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o755)
	if err == nil {
		_, err = io.Copy(to, from)
		err = errors.Join(err, to.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func leaseIn(d time.Duration) time.Duration { return system.Boot() + d }

// onlyLinux are the tests that need Linux: control of processes that leave their group, and
// capabilities.
var onlyLinux = []string{
	"TestKeepChildren_long/apart",
	"TestTerminationKillsKeptChildren",
	"TestEscapedDaemonIsListed",
	"TestJobInheritsNoPrivileges",
}

// The tests also pass with only the features of any Unix, such as macOS and FreeBSD.
func TestPortableUnix(t *testing.T) {
	if testing.Short() {
		t.Skip("runs other tests again")
	}
	if _, err := exec.LookPath("ps"); err != nil {
		longtest.Missing(t, "ps", err)
	}
	t.Parallel()
	again := exec.Command(os.Args[0], "-test.short", "-test.skip", strings.Join(onlyLinux, "|"),
		"-test.run", "ShellE|WholeGroup|AttemptsOutlive|KillAfterGrace|MemoryLimit|SupervisorIsKilled|LeaseWithoutAgent|NewAttempts")
	again.Env = append(os.Environ(), onAnyUnix+"=yes")
	if out, err := again.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
