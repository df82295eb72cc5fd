//go:build unix

package shell

import (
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
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// reaper starts processes and waits for them, and for their orphans if the supervisor adopts
// these. There is one per process, and nothing else may wait for children.
type reaper struct {
	system platform.System
	mu     sync.Mutex // held during a start, so that no process ends before it is registered
	groups map[int]*group
	starts chan startRequest // for the supervisor's own user
	others chan startRequest // for other users
}

// group is a process group started by the reaper. Its id cannot be reused until its first
// process was reaped and no others are left.
type group struct {
	pgid      int                  // also the id of the first process
	exited    chan unix.WaitStatus // receives the exit status of the first process
	reaped    bool                 // the first process was reaped
	hasOthers bool                 // there were other processes left
	signalled atomic.Bool          // the first process was signalled before it ended
}

type startRequest struct {
	cmd  *exec.Cmd
	done chan error
}

// startReaper returns a reaper that runs until ctx ends.
func startReaper(ctx context.Context, system platform.System) (*reaper, error) {
	if err := system.AdoptOrphans(); err != nil {
		return nil, err
	}
	r := &reaper{system: system, groups: map[int]*group{}, starts: make(chan startRequest), others: make(chan startRequest)}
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
func starter(starts <-chan startRequest, prepare func()) {
	runtime.LockOSThread()
	prepare()
	for s := range starts {
		s.done <- s.cmd.Start()
	}
}

// start starts cmd, whose files must all be *os.File, as the first process of a group. The
// group is tracked until forget.
func (r *reaper) start(cmd *exec.Cmd) (*group, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	done := make(chan error, 1)
	starts := r.starts
	if cmd.SysProcAttr.Credential != nil {
		starts = r.others
	}
	starts <- startRequest{cmd, done}
	if err := <-done; err != nil {
		return nil, err
	}
	g := &group{pgid: cmd.Process.Pid, exited: make(chan unix.WaitStatus, 1)}
	r.groups[g.pgid] = g
	_ = cmd.Process.Release() // the reaper waits for it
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

// reap collects all ended processes. mu must be held.
func (r *reaper) reap() {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil, pid == 0:
			return // no children, or all are running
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
	cmd.Stdout, cmd.SysProcAttr = theirs, &syscall.SysProcAttr{Setpgid: true}
	g, err := r.start(cmd)
	theirs.Close()
	if err != nil {
		return nil, err
	}
	defer r.forget(g)
	return io.ReadAll(ours)
}

// killTimeout is how long killed processes may take to disappear.
const killTimeout = 10 * time.Second

// killGroups kills the process groups that an earlier supervisor left, identified by its
// session, as ids may be reused. It returns when they are gone, or after a while with those
// that are not, or that belong to another user.
func killGroups(r *reaper, groups []*supervisorpb.Group, session int) (left []platform.Process) {
	recorded := map[int]bool{}
	for _, g := range groups {
		recorded[int(g.GetPgid())] = true
	}
	for deadline := time.Now().Add(killTimeout); len(recorded) > 0; time.Sleep(5 * time.Millisecond) {
		left = nil
		killed := false
		r.each(func(m platform.Process) {
			if recorded[m.PGID] && m.Session == session {
				left = append(left, m)
				killed = unix.Kill(m.PID, unix.SIGKILL) == nil || killed
			}
		})
		if !killed || time.Now().After(deadline) {
			break
		}
	}
	return left
}

// pipes connect a process to its output.
type pipes struct {
	parent []*os.File // stdout, stderr, and stdin if there is one
	child  []*os.File
}

func (p *pipes) open(cmd *exec.Cmd, stdin bool) error {
	for range 2 {
		r, w, err := os.Pipe()
		if err != nil {
			return fmt.Errorf("open pipe: %w", err)
		}
		p.parent, p.child = append(p.parent, r), append(p.child, w)
	}
	cmd.Stdout, cmd.Stderr = p.child[0], p.child[1]
	if !stdin {
		return nil // the null device
	}
	r, w, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("open pipe: %w", err)
	}
	p.parent, p.child = append(p.parent, w), append(p.child, r)
	cmd.Stdin = r
	return nil
}

// chown makes the process's user the owner of its pipes, so that it can open them by name, as in
// /dev/stderr.
func (p *pipes) chown(c *syscall.Credential) {
	for _, f := range p.child {
		if f.Chown(int(c.Uid), int(c.Gid)) != nil { // only root may change the owner
			_ = f.Chmod(0o666) // they can only be named by processes that may inspect this one
		}
	}
}

func (p *pipes) closeChild() {
	for _, f := range p.child {
		f.Close()
	}
	p.child = nil
}

func (p *pipes) closeParent() {
	for _, f := range p.parent {
		f.Close()
	}
}

// run reads the process's output and writes its input. The channel is closed when nothing can
// write any more.
func (p *pipes) run(out *task.Output, payload []byte) <-chan struct{} {
	var readers sync.WaitGroup
	for i, stream := range []spool.Stream{spool.Stdout, spool.Stderr} {
		readers.Go(func() { _, _ = io.Copy(out.Writer(stream), onlyReader{p.parent[i]}) })
	}
	if payload != nil {
		go func() {
			_, _ = p.parent[2].Write(payload) // the process need not read everything
			p.parent[2].Close()
		}()
	}
	drained := make(chan struct{})
	go func() {
		readers.Wait()
		close(drained)
		if out.Closed != nil {
			close(out.Closed)
		}
	}()
	return drained
}

// drainTimeout is how long to wait for output that another process holds open.
const drainTimeout = time.Second

// drain reads the remaining output after the end. Surviving processes may hold the output open,
// and would be killed by writing to a closed pipe, so another reader takes over. If it is known
// that some survive, only existing output is read.
func (p *pipes) drain(drained <-chan struct{}, r *reaper, alive bool) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for deadline := time.Now().Add(drainTimeout); ; {
		select {
		case <-drained:
			p.closeParent()
			return
		case <-tick.C:
		}
		if time.Now().After(deadline) || alive && p.empty() {
			break
		}
	}
	for _, f := range p.parent {
		_ = f.SetDeadline(time.Now()) // interrupts the readers
	}
	<-drained
	for _, f := range p.parent[:2] {
		r.discard(f)
	}
	p.closeParent()
}

// empty reports whether there is nothing left to read.
func (p *pipes) empty() bool {
	waiting := false
	for _, f := range p.parent[:2] {
		if raw, err := f.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				ready := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
				_, _ = unix.Poll(ready, 0)
				waiting = waiting || ready[0].Revents&unix.POLLIN != 0
			})
		}
	}
	return !waiting
}

// discard starts a process that reads and discards what others write to f. It lasts as long as
// they do, which may be longer than the supervisor.
func (r *reaper) discard(f *os.File) {
	path, err := exec.LookPath("cat")
	if err != nil {
		return
	}
	cmd := &exec.Cmd{Path: path, Args: []string{"cat"}, Stdin: f, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer null.Close()
	cmd.Stdout = null
	if g, err := r.start(cmd); err == nil {
		r.forget(g)
	}
}

// onlyReader prevents io.Copy from passing the file to the kernel.
type onlyReader struct{ io.Reader }
