//go:build unix

package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// reaper starts processes and waits for them, and for their orphans if the supervisor adopts
// these. There is one per process, and nothing else may wait for children.
type reaper struct {
	system platform.System
	null   uintptr    // the null device
	mu     sync.Mutex // held during a start, so that no process ends before it is registered
	groups map[int]*group
	starts chan *startRequest // for the supervisor's own user
	others chan *startRequest // for other users

	inherited int64 // the latest [platform.System.InheritedMemory]
}

// group is a process group started by the reaper. Its id cannot be reused until its first
// process was reaped and no others are left.
type group struct {
	pgid      int                  // also the id of the first process
	exited    chan unix.WaitStatus // receives the exit status of the first process
	reaped    bool                 // the first process was reaped
	hasOthers bool                 // there were other processes left
	signalled atomic.Bool          // the first process was signalled before it ended
	cost      execution.Cost       // of the processes that were reaped
}

// program describes a process to start. Unlike an exec.Cmd, it has plain descriptors, and nothing
// for waiting: those cost more system calls than the start itself.
type program struct {
	Path string
	Args []string
	syscall.ProcAttr
}

type startRequest struct {
	*program
	pid  int
	done chan error
}

// startReaper returns a reaper that runs until ctx ends.
func startReaper(ctx context.Context, system platform.System) (*reaper, error) {
	if err := system.AdoptOrphans(); err != nil {
		return nil, err
	}
	null, err := unix.Open(os.DevNull, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", os.DevNull, err)
	}
	r := &reaper{
		system: system,
		null:   uintptr(null),
		groups: map[int]*group{},
		starts: make(chan *startRequest),
		others: make(chan *startRequest),
	}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, unix.SIGCHLD)
	go func() {
		defer signal.Stop(ended)
		for {
			select {
			case <-ctx.Done():
				return
			case <-ended:
				r.mu.Lock()
				r.reap()
				r.mu.Unlock()
			}
		}
	}()
	go starter(r.starts, func() {})
	go starter(r.others, system.DropCapabilities)
	return r, nil
}

// starter starts processes on one permanent thread: the kernel signals a parent's death when
// the starting thread ends. prepare sets what child processes inherit from it.
func starter(starts <-chan *startRequest, prepare func()) {
	runtime.LockOSThread()
	system.ResetTimers()
	prepare()
	for s := range starts {
		var err error
		s.pid, err = syscall.ForkExec(s.Path, s.Args, &s.ProcAttr)
		s.done <- err
	}
}

// start starts the first process of a group, with a mark unless that is 0. The group is tracked until forget.
func (r *reaper) start(p *program, mark platform.Mark) (*group, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	unmark := r.system.MarkChildren(mark)
	defer unmark()
	starts, request := r.starts, &startRequest{program: p, done: make(chan error, 1)}
	if p.Sys.Credential != nil {
		starts = r.others
	}
	starts <- request
	if err := <-request.done; err != nil {
		return nil, err
	}
	g := &group{pgid: request.pid, exited: make(chan unix.WaitStatus, 1)}
	r.groups[g.pgid] = g
	return g, nil
}

// signal signals a whole group, and reports whether its first process was still there. The
// error is EPERM if none of them may be signalled.
func (r *reaper) signal(g *group, sig syscall.Signal) (alive bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reap()
	if !g.reaped {
		g.signalled.Store(true) // before the resulting exit can be seen
	}
	if !g.reaped || r.hasOthersLocked(g) {
		err = unix.Kill(-g.pgid, sig)
	}
	return !g.reaped, err
}

// hasOthers reports whether a group has other processes after its first one has ended.
func (r *reaper) hasOthers(g *group) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasOthersLocked(g)
}

func (r *reaper) hasOthersLocked(g *group) bool {
	g.hasOthers = g.hasOthers && r.groups[g.pgid] == g && exists(-g.pgid)
	return g.hasOthers
}

// forget stops tracking a group.
func (r *reaper) forget(g *group) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups[g.pgid] == g {
		delete(r.groups, g.pgid)
	}
}

// exists reports whether a process exists, or a group for the negative of its id.
func exists(pid int) bool { return !errors.Is(unix.Kill(pid, 0), unix.ESRCH) }

// reap collects all ended processes. Orphans add to the cost of their group: a shell that is killed does not wait for
// the programs that did the work. mu must be held.
func (r *reaper) reap() {
	for {
		next, pgid := r.system.NextEnded()
		if next == 0 {
			return
		}
		var status unix.WaitStatus
		var usage unix.Rusage
		pid, err := unix.Wait4(next, &status, unix.WNOHANG, &usage)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil, pid == 0:
			return // no children, or all are running
		}
		if g := cmp.Or(r.groups[pid], r.groups[pgid]); g != nil {
			g.cost = execution.AddCosts(g.cost, costOf(&usage))
		}
		if g := r.groups[pid]; g != nil && !g.reaped {
			g.reaped, g.hasOthers = true, exists(-pid) // checked now, as a free id is soon reused
			g.exited <- status
		}
	}
}

// each calls f for every visible process on the machine.
func (r *reaper) each(f func(platform.Process)) { r.system.Each(r.output, f) }

// output runs one of our own helper programs and returns its output.
func (r *reaper) output(cmd *exec.Cmd) ([]byte, error) {
	ours, theirs, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer ours.Close()
	g, err := r.start(&program{cmd.Path, cmd.Args, syscall.ProcAttr{
		Env: os.Environ(), Files: []uintptr{r.null, theirs.Fd(), r.null}, Sys: &syscall.SysProcAttr{Setpgid: true},
	}}, 0)
	theirs.Close()
	if err != nil {
		return nil, err
	}
	defer r.forget(g)
	return io.ReadAll(ours)
}

// killTimeout is how long killed processes may take to disappear.
const killTimeout = 10 * time.Second

// kill kills processes, and returns those that remain.
func (r *reaper) kill(v platform.Victims) []platform.Process {
	return v.Kill(r.system, r.output, killTimeout)
}
