//go:build unix

package executor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/host"
)

// SuperviseOptions are the options of a supervisor process.
type SuperviseOptions struct {
	Dir     string        // the member's data directory
	Number  int           // for several in parallel; 0 and 1: the first
	Release string        // of this program
	Idle    time.Duration // how long it stays without an agent and attempts; 0 is 10 minutes
	Log     *slog.Logger  // nil: a file in the data directory

	system system // nil: the current one
}

// idleFor is how long an unused supervisor waits for another agent: longer than an upgrade
// takes.
const idleFor = 10 * time.Minute

// The files of a supervisor in the data directory.
const (
	ownDir      = "supervisor"
	lockFile    = "lock"
	socketFile  = "socket"
	journalFile = "journal"
	logFile     = "log"
	spoolDir    = "spool"
)

// Supervise runs a supervisor until it is no longer needed, receives TERM, or ctx ends; in the
// latter cases it ends its attempts first. It fails if another one with the same number runs
// for the data directory. Nothing else in the process may use child processes.
func Supervise(ctx context.Context, o SuperviseOptions) error {
	if o.system == nil {
		o.system = thisSystem()
	}
	dir := homeDir(o.Dir, o.Number)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	if err := conceal(); err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	f := &folder{dir: dir, lock: lock}
	defer func() { f.lock.Close() }()
	log := o.Log
	if log == nil {
		var file *os.File
		if log, file, err = openLog(dir); err != nil {
			return fmt.Errorf("supervise: %w", err)
		}
		defer file.Close()
	}
	reaping, stop := context.WithCancel(context.WithoutCancel(ctx)) // until the last job has ended
	defer stop()
	var groups *cgroups
	if o.system.cgroups() {
		groups = openCgroups(o.Dir, o.Number, log)
		defer groups.close()
	}
	s, err := newProcessSupervisor(reaping, o, groups, log)
	if err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	defer s.journal.close()
	if f.listener, err = listen(dir); err != nil {
		return fmt.Errorf("supervise: %w", err)
	}
	log.Info("supervisor began", "pid", os.Getpid(), "release", o.Release, "found", len(s.processes))
	s.run(ctx, f)
	log.Info("supervisor ended", "pid", os.Getpid())
	return nil
}

// newProcessSupervisor takes over from the previous supervisor. When it returns, remaining
// processes are gone, as far as this one may end them.
func newProcessSupervisor(ctx context.Context, o SuperviseOptions, groups *cgroups, log *slog.Logger) (*supervisor, error) {
	session, err := unix.Getsid(0)
	if err != nil {
		return nil, err
	}
	life := &supervisorpb.Life{Machine: thisMachine(), Session: int64(session), Sockets: string(newSockets())}
	j, err := openJournal(filepath.Join(homeDir(o.Dir, o.Number), journalFile), life)
	if err != nil {
		return nil, err
	}
	reaper, err := startReaper(ctx, o.system)
	if err != nil {
		return nil, err
	}
	var left []string
	if sameMachine(j.life.GetMachine(), life.Machine) {
		for _, g := range j.groups {
			groups.end(orrery.Fence(g.GetFence()))
		}
		for _, m := range killGroups(reaper, j.groups, int(j.life.GetSession())) {
			left = append(left, fmt.Sprintf("%s (pid %d)", m.name, m.pid))
		}
	}
	sockets(j.life.GetSockets()).clear()
	if err := j.begin(); err != nil {
		return nil, err
	}
	output, err := spool.Create(filepath.Join(o.Dir, spoolDir))
	if err != nil {
		return nil, err
	}
	sh := &shell{log: log, journal: j, reaper: reaper, cgroups: groups, sockets: sockets(life.Sockets)}
	kinds := calls()
	kinds[orrery.ExecutorShell] = sh.plan
	idle := o.Idle
	if idle == 0 {
		idle = idleFor
	}
	s := newSupervisor(o.Release, log, kinds, j, output, idle)
	s.left, s.call = left, sh.planCall
	s.unsure = func() { forgetAgents(o.Dir) }
	return s, nil
}

// thisMachine identifies this boot of the machine, as process ids are only valid until the
// next.
func thisMachine() string {
	if start := host.BootID(); start != "" {
		return start
	}
	return "up since " + time.Now().Add(-host.Boot()).Truncate(10*time.Minute).UTC().Format(time.RFC3339)
}

// sameMachine compares such identifiers. Earlier releases only used the kernel's boot id.
func sameMachine(before, now string) bool {
	return before != "" && (before == now || strings.HasPrefix(now, before+"/"))
}

// sweepEvery is how often old output is deleted; excess output is deleted at once.
const sweepEvery = 10 * time.Minute

// run serves agents until the supervisor is done.
func (s *supervisor) run(ctx context.Context, f *folder) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGTERM)
	// These signals are for the agent. They are handled, not ignored, because jobs would
	// inherit that: `yes | head` would not end, and `trap` would not work.
	signal.Notify(make(chan os.Signal, 1), unix.SIGHUP, unix.SIGINT, unix.SIGPIPE)
	defer signal.Stop(signals)
	var sessions sync.WaitGroup
	accept := func() {
		listener := f.listener
		sessions.Go(func() { s.accept(listener, &sessions) })
	}
	accept()
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	look := time.NewTicker(s.idle / 60)
	defer look.Stop()
	over := ctx.Done()
	for done := false; !done; {
		select {
		case <-s.done:
			done = true
		case <-over:
			over = nil
			s.shutdown()
		case <-signals:
			s.shutdown()
		case <-sweep.C:
			s.spool.Sweep()
		case <-look.C:
			opened, err := f.restore(s.journal)
			if opened {
				accept()
			}
			if err != nil {
				s.log.Error("agents can no longer find this supervisor: it ends", "error", err)
				s.shutdown()
				look.Stop()
			}
		}
	}
	f.listener.Close()
	s.hangUp()
	sessions.Wait()
}

// accept accepts agents until the listener is closed.
func (s *supervisor) accept(listener net.Listener, sessions *sync.WaitGroup) {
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
		sessions.Go(func() { s.serve(conn) })
	}
}
