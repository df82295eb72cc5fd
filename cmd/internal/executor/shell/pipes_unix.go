//go:build unix

package shell

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// pipes connect a process to its output.
type pipes struct {
	parent []*os.File // stdout, stderr, and stdin if there is one
	child  []int
}

// open returns the process's first three descriptors. Without stdin, it reads from null.
func (p *pipes) open(stdin bool, null uintptr) (files []uintptr, err error) {
	const read, write = 0, 1 // ends of a pipe
	files = []uintptr{null, 0, 0}
	files[1], err = p.add(read)
	if err == nil {
		files[2], err = p.add(read)
	}
	if err == nil && stdin {
		files[0], err = p.add(write)
	}
	return files, err
}

// add opens a pipe, keeps one end and returns the other. Only ours goes to Go's poller.
func (p *pipes) add(ours int) (theirs uintptr, err error) {
	ends, err := platform.Pipe()
	if err != nil {
		return 0, fmt.Errorf("open pipe: %w", err)
	}
	_, _ = unix.FcntlInt(uintptr(ends[ours]), unix.F_SETFL, unix.O_NONBLOCK) // cannot fail for a new pipe
	p.parent = append(p.parent, os.NewFile(uintptr(ends[ours]), "pipe"))
	p.child = append(p.child, ends[1-ours])
	return uintptr(ends[1-ours]), nil
}

// chown makes the process's user the owner of its pipes, so that it can open them by name, as in
// /dev/stderr.
func (p *pipes) chown(c *syscall.Credential) {
	for _, fd := range p.child {
		if unix.Fchown(fd, int(c.Uid), int(c.Gid)) != nil { // only root may change the owner
			_ = unix.Fchmod(fd, 0o666) // they can only be named by processes that may inspect this one
		}
	}
}

func (p *pipes) closeChild() {
	for _, fd := range p.child {
		unix.Close(fd)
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
	drained := make(chan struct{})
	var finished atomic.Int32
	for i, stream := range []spool.Stream{spool.Stdout, spool.Stderr} {
		go func() {
			copyOutput(out, stream, p.parent[i])
			if finished.Add(1) < 2 {
				return
			}
			close(drained)
			if out.Closed != nil {
				close(out.Closed)
			}
		}()
	}
	if payload != nil {
		go func() {
			_, _ = p.parent[2].Write(payload) // the process need not read everything
			p.parent[2].Close()
		}()
	}
	return drained
}

// buffers are shared, as they would be most of what a short command allocates.
var buffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// copyOutput copies a pipe until its end or deadline.
func copyOutput(out *task.Output, stream spool.Stream, pipe *os.File) {
	buffer := buffers.Get().(*[32 << 10]byte)
	defer buffers.Put(buffer)
	for {
		n, err := pipe.Read(buffer[:])
		if err != nil {
			return
		}
		out.Write(stream, buffer[:n])
	}
}

// drainTimeout is how long to wait for output that another process holds open.
const drainTimeout = time.Second

// drain reads the remaining output after the end. Surviving processes may hold the output open,
// and would be killed by writing to a closed pipe, so another reader takes over. If it is known
// that some survive, only existing output is read.
func (p *pipes) drain(drained <-chan struct{}, r *reaper, alive bool) {
	defer p.closeParent()
	for deadline := time.Now().Add(drainTimeout); ; {
		select {
		case <-drained:
			return
		case <-time.After(pollInterval):
		}
		if time.Now().After(deadline) || (alive && p.empty()) {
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
	input := f.Fd()
	_ = unix.SetNonblock(int(input), false)
	cat := &program{
		path,
		[]string{"cat"},
		syscall.ProcAttr{
			Env:   os.Environ(),
			Files: []uintptr{input, r.null, r.null},
			Sys:   &syscall.SysProcAttr{Setsid: true},
		},
	}
	if g, err := r.start(cat, 0); err == nil {
		r.forget(g)
	}
}
