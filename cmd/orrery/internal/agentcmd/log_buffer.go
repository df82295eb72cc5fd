//go:build !wasip1

package agentcmd

import (
	"bytes"
	"io"
	"log/slog"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
)

// maxLogBacklog is how many bytes the log's reader may fall behind. That is about 50,000 lines, so a slow reader loses
// nothing of a burst of jobs.
const maxLogBacklog = 8 << 20

// BufferLog returns a writer that passes lines on to out, and never blocks. Actors and raft write to the log, so a full
// pipe or a log file on a frozen disk would otherwise stop the member.
//
// Call flush before the process exits. It waits for a slow reader, but gives up on a write that hangs.
func BufferLog(out io.Writer) (buffered io.Writer, flush func()) {
	b := &logBuffer{out: out}
	return b, func() { _ = b.writes.Wait() }
}

// logBuffer is the writer of [BufferLog]. Once it is full, it drops all lines until the reader has caught up, so that
// the log has one gap instead of many.
type logBuffer struct {
	out    io.Writer
	writes diskqueue.Queue

	mu      sync.Mutex
	backlog int // bytes that wait in writes
	dropped int // lines in the current gap
}

// Unwrap lets package printer find the terminal.
func (b *logBuffer) Unwrap() io.Writer { return b.out }

func (b *logBuffer) Write(p []byte) (int, error) {
	line := bytes.Clone(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.dropped > 0:
		b.dropped++
	case b.backlog >= maxLogBacklog:
		b.dropped = 1
		b.writes.Add(func() { b.reportGap(formatOf(line)) })
	default:
		b.backlog += len(line)
		b.writes.Add(func() { b.deliver(line) })
	}
	return len(p), nil
}

func (b *logBuffer) deliver(line []byte) {
	_, _ = b.out.Write(line) // there is no other place to report an error
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog -= len(line)
}

// reportGap ends the current gap, and logs its size.
func (b *logBuffer) reportGap(format string) {
	b.mu.Lock()
	dropped := b.dropped
	b.dropped = 0
	b.mu.Unlock()
	log := newLog(b.out, format, new(slog.LevelVar))
	log.Error("log lines were dropped, because the log's reader or disk did not keep up", "lines", dropped)
}

// formatOf returns the log-format of a line. The buffer is created before the configuration is read.
func formatOf(line []byte) string {
	if bytes.HasPrefix(line, []byte("{")) {
		return "json"
	}
	return "text"
}
