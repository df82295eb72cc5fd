//go:build unix

package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/call"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/docker"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/shell"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Options are the options of a supervisor process.
type Options struct {
	Dir     string        // the member's data directory
	Number  int           // for several in parallel; 0 and 1: the first
	Release string        // of this program
	Idle    time.Duration // how long it stays without an agent and attempts; 0 is 10 minutes
	Log     *slog.Logger  // nil: a file in the data directory

	// For tests.
	System           platform.System // nil: the current one
	ProcessorTimeout time.Duration   // 0 is 30 seconds
}

// containersDir returns the folder in which all supervisors of a member note the containers that they could not remove.
func containersDir(dataDir string) string { return filepath.Join(Dir(dataDir, 1), "containers") }

// defaultIdle is how long an unused supervisor waits for another agent: longer than an upgrade
// takes.
const defaultIdle = 10 * time.Minute

// Run runs a supervisor until it is no longer needed, receives TERM, or ctx ends; in the
// latter cases it ends its attempts first. It fails if another one with the same number runs
// for the data directory. Nothing else in the process may use child processes.
func Run(ctx context.Context, o Options) error {
	if o.System == nil {
		o.System = platform.Current()
	}
	dir := Dir(o.Dir, o.Number)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	if err := platform.Conceal(); err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	e := &endpoint{dir: dir, lock: lock}
	defer func() { e.lock.Close() }()
	log := o.Log
	if log == nil {
		file, err := openLog(dir)
		if err != nil {
			return fmt.Errorf("supervise: %w", err)
		}
		defer file.Close()
		log = slog.New(slog.NewTextHandler(file, nil))
	}
	folder, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	defer folder.Close()
	reaping, stop := context.WithCancel(context.WithoutCancel(ctx)) // until the last job has ended
	defer stop()
	containers := &docker.Executor{Notes: containersDir(o.Dir), Log: log}
	s, sh, err := takeOver(reaping, o, folder, containers, log)
	if err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	defer sh.Close()
	defer s.Close()
	e.listener, err = listen(dir)
	if err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	log.Info("supervisor started", "pid", os.Getpid(), "release", o.Release, "found", len(s.processes))
	s.run(ctx, e, containers)
	log.Info("supervisor stopped", "pid", os.Getpid())
	return nil
}

// takeOver returns a supervisor that succeeds the previous one in its directory. It first kills the
// processes that the previous one left, as far as it may.
func takeOver(
	ctx context.Context, o Options, folder *os.File, containers *docker.Executor, log *slog.Logger,
) (*Supervisor, *shell.Executor, error) {
	session, err := unix.Getsid(0)
	if err != nil {
		return nil, nil, err
	}
	dir, sockets := Dir(o.Dir, o.Number), shell.NewSockets()
	j, err := openJournal(filepath.Join(dir, journalFile), &supervisorpb.Life{
		Machine:  bootID(),
		Session:  int64(session),
		Sockets:  string(sockets),
		Protocol: Protocol,
	})
	if err != nil {
		return nil, nil, err
	}
	if o.Number <= 1 {
		dir = o.Dir // all releases name the first supervisor's cgroup after the data directory
	}
	var s *Supervisor
	sh, err := shell.New(ctx, shell.Config{
		Dir:         dir,
		System:      o.System,
		Sockets:     sockets,
		Log:         log,
		RecordGroup: func(fence execution.Fence, pgid int) { s.recordGroup(fence, pgid) },
	})
	if err != nil {
		return nil, nil, err
	}
	var survivors []string
	if sameBoot(j.previous.GetMachine(), j.current.GetMachine()) {
		survivors = sh.KillOrphans(j.groups, j.victims(int(j.previous.GetSession()), j.groups))
	}
	shell.Sockets(j.previous.GetSockets()).Remove()
	var output *spool.Dir
	err = j.reset()
	if j.intact && (errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)) { // a job may free the disk
		markIncomplete(folder)
		err = j.keepFile()
	}
	if err == nil {
		output, err = spool.Create(SpoolDir(o.Dir))
	}
	if err != nil {
		sh.Close()
		return nil, nil, err
	}
	executors := call.Executors()
	executors[option.ExecutorShell] = sh.Plan
	executors[option.ExecutorDocker] = containers.Plan
	pods := new(pod.Executor)
	executors[option.ExecutorKubernetes] = pods.Plan
	s = newSupervisor(o.Release, log, executors, j, output, cmp.Or(o.Idle, defaultIdle))
	s.survivors = survivors
	s.planPluginCall = sh.PlanPlugin
	s.processorTimeout = cmp.Or(o.ProcessorTimeout, s.processorTimeout)
	s.onUnrecorded = func() {
		markIncomplete(folder)
		ForgetAgents(o.Dir)
	}
	// The rest changes if the supervisor's own container restarts.
	kernel, _, _ := strings.Cut(j.current.GetMachine(), "/")
	resume := func(run *orrerypb.RunAttempt, settings *supervisorpb.Settings) (task.Plan, error) {
		if run.GetExecutor() == option.ExecutorKubernetes {
			return pods.Resume(run, settings)
		}
		return containers.Resume(run, settings)
	}
	s.resume(resume, !sameBoot(kernel, j.previous.GetMachine()))
	return s, sh, nil
}

// recordGroup has the process group of an attempt recorded. It does not wait for the disk, since the process already
// runs, and its timeout and lease must be enforced.
func (s *Supervisor) recordGroup(fence execution.Fence, pgid int) {
	s.writes.Add(func() {
		if err := s.journal.recordGroup(fence, pgid); err != nil {
			s.log.Warn("a process group was not recorded", "error", err)
		}
	})
}

// bootID identifies this boot of the machine, as process ids are only valid until the
// next.
func bootID() string {
	if start := system.BootID(); start != "" {
		return start
	}
	return "up since " + time.Now().Add(-system.Boot()).Truncate(10*time.Minute).UTC().Format(time.RFC3339)
}

// sameBoot compares such identifiers. Earlier releases only used the kernel's boot id.
func sameBoot(before, now string) bool {
	return before != "" && (before == now || strings.HasPrefix(now, before+"/"))
}

// sweepInterval is how often expired output is deleted; excess output is deleted immediately.
const sweepInterval = 10 * time.Minute

// run serves agents until the supervisor is done.
func (s *Supervisor) run(ctx context.Context, e *endpoint, containers *docker.Executor) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM)
	// These signals are for the agent. They are handled, not ignored, because jobs would
	// inherit that: `yes | head` would not end, and `trap` would not work.
	signal.Notify(make(chan os.Signal, 1), unix.SIGHUP, unix.SIGINT, unix.SIGPIPE)
	defer signal.Stop(signals)
	var sessions sync.WaitGroup
	accept := func() {
		listener := e.listener
		sessions.Go(func() { s.accept(listener, &sessions) })
	}
	accept()
	containers.RemoveNoted()
	sweep := time.NewTicker(sweepInterval)
	defer sweep.Stop()
	check := time.NewTicker(s.idle / 60)
	defer check.Stop()
	cancelled := ctx.Done()
	for done := false; !done; {
		select {
		case <-s.done:
			done = true
		case <-cancelled:
			cancelled = nil
			s.shutdown()
		case <-signals:
			s.shutdown()
		case <-sweep.C:
			go s.spool.Sweep()
		case <-check.C:
			containers.RemoveNoted()
			opened, err := e.restore(s.journal)
			if opened {
				accept()
			}
			if err != nil {
				s.log.Error("agents can no longer reach this supervisor: stopping", "error", err)
				s.shutdown()
				check.Stop()
			}
		}
	}
	e.listener.Close()
	s.closeConns()
	sessions.Wait()
}

// accept accepts agents until the listener is closed.
func (s *Supervisor) accept(listener net.Listener, sessions *sync.WaitGroup) {
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.log.Error("cannot accept an agent", "error", err)
			time.Sleep(100 * time.Millisecond) // probably too many open files
			continue
		}
		sessions.Go(func() { s.Serve(conn) })
	}
}

// endpoint is where agents find a supervisor: through its socket, or its lock while it does not
// answer.
type endpoint struct {
	dir      string
	lock     *os.File
	listener net.Listener
}

// restore recreates files that were deleted, for example by a cleanup of temporary files.
// opened reports whether there is a new listener. The error means that the directory is gone, or
// belongs to another supervisor.
func (e *endpoint) restore(j *journal) (opened bool, err error) {
	if _, err := os.Stat(e.dir); errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return false, err
	}
	held, heldErr := e.lock.Stat()
	there, err := os.Stat(filepath.Join(e.dir, lockFile))
	if heldErr != nil || (err != nil && !errors.Is(err, fs.ErrNotExist)) {
		return false, nil // a failing disk is no reason to end the jobs
	}
	if err != nil || !os.SameFile(held, there) {
		lock, err := tryLock(e.dir)
		switch {
		case err != nil:
			return false, nil // the disk is full: retry next time
		case lock == nil:
			return false, errors.New("another supervisor has locked its directory")
		}
		_, _ = fmt.Fprintln(lock, os.Getpid())
		e.lock.Close()
		e.lock = lock
	}
	if _, err := os.Stat(filepath.Join(e.dir, journalFile)); errors.Is(err, fs.ErrNotExist) {
		_ = j.renew() // likewise
	}
	if _, err := os.Stat(filepath.Join(e.dir, socketFile)); !errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	listener, err := listen(e.dir)
	if err != nil {
		return false, nil // likewise
	}
	e.listener.Close()
	e.listener = listener
	return true, nil
}

// lockDir makes this process the only supervisor of a data directory.
func lockDir(dir string) (*os.File, error) {
	f, err := tryLock(dir)
	if err != nil {
		return nil, fmt.Errorf("supervise: %w", err)
	}
	if f == nil {
		pid, _ := os.ReadFile(filepath.Join(dir, lockFile))
		return nil, fmt.Errorf("supervise: %s already has a supervisor: pid %s",
			filepath.Dir(dir), strings.TrimSpace(string(pid)))
	}
	n, err := fmt.Fprintln(f, os.Getpid()) // overwriting needs no new block, which a full disk would not have
	if err == nil {
		err = f.Truncate(int64(n))
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("supervise: %w", err)
	}
	return f, nil
}

// tryLock locks a supervisor's directory until the file is closed. It returns nil if another
// process has the lock.
func tryLock(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, nil
	}
	return nil, os.NewSyscallError("lock "+filepath.Join(dir, lockFile), err)
}

// listen opens the socket in a private directory.
func listen(dir string) (net.Listener, error) {
	path, done, err := platform.SocketPath(dir, socketFile)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by a killed supervisor
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false) // the path may refer to something else by then
	return l, os.Chmod(path, 0o600)
}

// Dial connects to the supervisor in dir.
func Dial(ctx context.Context, dir string) (net.Conn, error) {
	path, done, err := platform.SocketPath(dir, socketFile)
	if err != nil {
		return nil, err
	}
	defer done()
	var d net.Dialer
	return d.DialContext(ctx, "unix", path)
}

// HasResults reports whether an ended supervisor left results to report.
func HasResults(dir string) bool {
	j, err := openJournal(filepath.Join(dir, journalFile), nil)
	return err != nil || len(j.records) > 0
}

// IsRunning reports whether the directory has a running supervisor, even an unresponsive one.
func IsRunning(dir string) bool {
	lock, err := tryLock(dir)
	if lock != nil {
		_ = unix.Flock(int(lock.Fd()), unix.LOCK_UN) // a process that is just being started has a copy of the file
		lock.Close()
	}
	return lock == nil && err == nil
}

// CreateStderr creates the file that a new supervisor in dir inherits as its standard error. The file is locked for as
// long as a process has it open, which [HasProcess] looks for.
func CreateStderr(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, stderrFile), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err == nil {
		_ = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) // a supervisor works without it
	}
	return f, err
}

// HasProcess reports whether the directory has a supervisor that is running, or that is still starting.
func HasProcess(dir string) bool {
	f, err := os.Open(filepath.Join(dir, stderrFile))
	if err != nil {
		return IsRunning(dir)
	}
	defer f.Close()
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // see IsRunning
	return errors.Is(err, unix.EWOULDBLOCK) || IsRunning(dir)
}

// Kill kills the supervisor in dir, and with it its attempts. It does not wait.
func Kill(dir string) error { return sendSignal(dir, unix.SIGKILL) }

// KillWithJobs kills the supervisor in dir, whose process id is known, and the processes of its attempts. Unlike
// [Kill], it works on a frozen file system, where no next supervisor could start and kill those processes.
func KillWithJobs(dir string, pid int) error {
	if session, err := unix.Getsid(pid); pid <= 1 || err != nil || session != pid {
		return nil // it has exited
	}
	if err := unix.Kill(pid, unix.SIGKILL); err != nil {
		return fmt.Errorf("kill the supervisor in %s, pid %d: %w", dir, pid, err)
	}
	j, err := openJournal(filepath.Join(dir, journalFile), nil)
	if err != nil {
		return nil // the next supervisor tries again
	}
	killFromAgent(j.victims(pid, j.groups))
	return nil
}

// Terminate asks the supervisor in dir to end its attempts and exit. It does not wait.
func Terminate(dir string) error { return sendSignal(dir, unix.SIGTERM) }

func sendSignal(dir string, s unix.Signal) error {
	text, err := os.ReadFile(filepath.Join(dir, lockFile))
	if err != nil {
		return err
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	// The lock's owner wrote its process id there right after locking, and leads its own session.
	if session, err := unix.Getsid(pid); pid <= 1 || err != nil || session != pid || !IsRunning(dir) {
		return nil
	}
	if err := unix.Kill(pid, s); err != nil {
		return fmt.Errorf("kill the supervisor in %s, pid %d: %w", dir, pid, err)
	}
	return nil
}
