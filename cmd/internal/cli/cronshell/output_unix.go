//go:build unix

package cronshell

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

const (
	maxTail = 1 << 10 // bytes; the cluster keeps no more

	// drainFor is how long to wait for the end of the output after the shell has exited. If there is more, it comes
	// from a process in the background.
	drainFor = 250 * time.Millisecond
)

// output passes a command's output on unchanged, and keeps its end.
type output struct {
	readers, writers []*os.File // ends of the pipes
	copying          sync.WaitGroup

	mu   sync.Mutex
	tail []byte
}

// tap connects the output of cmd to that of this process. If stdout and stderr are one file, as under cron, they
// share a pipe, which preserves their order.
func tap(cmd *exec.Cmd) *output {
	o := &output{}
	cmd.Stdout = o.pipeTo(os.Stdout)
	cmd.Stderr = cmd.Stdout
	a, _ := os.Stdout.Stat()
	if b, _ := os.Stderr.Stat(); !os.SameFile(a, b) {
		cmd.Stderr = o.pipeTo(os.Stderr)
	}
	return o
}

// pipeTo returns a file whose data ends up in to. Without a pipe, that is to itself.
func (o *output) pipeTo(to *os.File) *os.File {
	r, w, err := os.Pipe()
	if err != nil {
		return to
	}
	o.readers = append(o.readers, r)
	o.writers = append(o.writers, w)
	o.copying.Go(func() {
		defer r.Close()
		if _, err := io.Copy(tee{o, to}, r); errors.Is(err, os.ErrDeadlineExceeded) {
			// Without a reader, a process in the background would die of SIGPIPE once this one has exited.
			cat := &exec.Cmd{Path: "/bin/cat", Stdin: r, Stdout: to, Dir: "/"}
			if cat.Start() != nil {
				_ = r.SetReadDeadline(time.Time{})
				_, _ = io.Copy(to, r)
			}
		}
	})
	return w
}

type tee struct {
	*output
	to *os.File
}

// Write fails only if the reader is gone, so that the command gets SIGPIPE only then.
func (t tee) Write(b []byte) (int, error) {
	t.mu.Lock()
	t.tail = append(t.tail, b[max(0, len(b)-maxTail):]...)
	t.tail = t.tail[max(0, len(t.tail)-maxTail):]
	t.mu.Unlock()
	if n, err := t.to.Write(b); errors.Is(err, syscall.EPIPE) {
		return n, err
	}
	return len(b), nil
}

// finish must be called after the shell has exited. It returns the end of the output.
func (o *output) finish() []byte {
	for i, r := range o.readers {
		o.writers[i].Close()
		_ = r.SetReadDeadline(time.Now().Add(drainFor)) // fails if the copy has ended
	}
	o.copying.Wait()
	return o.tail
}
