package task

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// The end of the mixed output often lacks the error: a program buffers stdout in a pipe, and flushes it when it exits,
// at the same time as it writes its error to stderr. So a failure gets an excerpt, in which stderr comes last.
const (
	// Stdout keeps a share, since many programs print their error there, and only warnings on stderr.
	excerptStdoutLines = 3
	excerptStdoutBytes = execution.MaxOutputTail / 4
	excerptStderrLines = 12 // a traceback of four or five calls

	// staleAfter is how long stdout must continue after the last write to stderr for that write to count as a mere
	// warning. The flush at a program's exit follows within milliseconds.
	staleAfter = 5 * time.Second

	// maxHead is how much of the beginning of stdout is kept: enough for a line, even after indentation is removed.
	maxHead = execution.MaxOutputTail / 2
)

// streamEnds has what the excerpts of an [Output] need besides the end of stdout. It only gets masked text that the
// job has written, and none of Orrery's notes. The mutex of its Output protects it.
type streamEnds struct {
	head     []byte      // of stdout
	stderr   *spool.Tail // nil: that stream is empty
	stderrAt time.Time   // of the last write
	stale    bool        // stdout has continued for staleAfter since
}

func (e *streamEnds) add(stream spool.Stream, p []byte, at time.Time) {
	switch {
	case len(p) == 0:
	case stream == spool.Stdout:
		e.head = append(e.head, p[:min(len(p), maxHead-len(e.head))]...)
		e.stale = at.Sub(e.stderrAt) >= staleAfter
	default:
		if e.stderr == nil {
			e.stderr = spool.NewTail(execution.MaxChainOutput)
		}
		_, _ = e.stderr.Write(p)
		e.stderrAt = at
		e.stale = false
	}
}

// Excerpt returns the last lines of stdout followed by those of stderr, in at most [execution.MaxOutputTail] bytes, with
// secrets masked. It returns nil if the end of the mixed output explains a failure as well: one of the streams is
// empty, as stderr is for a pod, or stdout has continued long after stderr. If several containers have written the output, the
// excerpt has only the lines of the one that has failed.
func (o *Output) Excerpt() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sides.used {
		return slices.Clone(lastLines(cmp.Or(o.sides.blamed, o.Stdout).Bytes(), excerptStderrLines, execution.MaxOutputTail))
	}
	if o.ends.stderr == nil || o.ends.stale {
		return nil
	}
	stdout := lastLines(o.Stdout.Bytes(), excerptStdoutLines, excerptStdoutBytes)
	if len(stdout) == 0 {
		return nil
	}
	stderr := lastLines(o.ends.stderr.Bytes(), excerptStderrLines, execution.MaxOutputTail-len(stdout)-len("\n"))
	if len(stderr) == 0 {
		return nil
	}
	return slices.Concat(stdout, []byte("\n"), stderr)
}

// Head returns the beginning of stdout, in less than [execution.MaxOutputTail] bytes, with secrets masked. For an HTTP
// call, that is the beginning of the response's body.
func (o *Output) Head() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ends.head == nil { // WriteAll has kept all of it, if there is any
		all := o.Stdout.Bytes()
		return slices.Clone(all[:min(len(all), maxHead)])
	}
	return slices.Clone(o.ends.head)
}

// lastLines returns up to n whole lines from the end of text, in at most limit bytes and without trailing white space.
// If the last line alone is too long, it returns the beginning of that line, where the name of an exception is.
func lastLines(text []byte, n, limit int) []byte {
	text = bytes.TrimRight(text, " \t\r\n")
	from := bytes.LastIndexByte(text, '\n') + 1
	if len(text)-from > limit {
		from += bytes.LastIndexByte(text[from:], '\r') + 1 // progress bars overwrite themselves
		return text[from:min(len(text), from+limit)]
	}
	for ; n > 1 && from > 0; n-- {
		before := bytes.LastIndexByte(text[:from-1], '\n') + 1
		if len(text)-before > limit {
			break
		}
		from = before
	}
	return text[from:]
}
