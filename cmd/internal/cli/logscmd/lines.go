package logscmd

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

const (
	// maxLine is how many bytes of an unfinished line are buffered before they are printed as a line.
	maxLine = 64 << 10

	// maxNameWidth is the maximum width that names are padded to.
	maxNameWidth = 24

	// screenBytes is roughly how many bytes of short lines fill a small terminal.
	screenBytes = 500
)

// nameColours are the ANSI colour codes for the names of jobs. They are legible on black and on white. Red is reserved
// for errors.
var nameColours = []int{36, 33, 32, 35, 34, 96, 92, 95, 94}

// lineMerger interleaves the outputs of several attempts line by line, and prefixes each line with the name of its
// source.
type lineMerger struct {
	to       io.Writer
	terminal bool // the destination is a terminal, so names are padded to one width
	coloured bool
	timed    bool
	filter   *regexp.Regexp // a lineWriter prints only the lines that match; nil prints all

	mu      sync.Mutex
	width   int // the width of the longest name so far, up to maxNameWidth
	printed int // the number of bytes written
}

func newLineMerger(to io.Writer) *lineMerger {
	terminal := printer.Width(to) > 0
	return &lineMerger{to: to, terminal: terminal, coloured: terminal && os.Getenv("NO_COLOR") == ""}
}

// lineWriter splits the output of one attempt into lines, and passes them to a [lineMerger].
type lineWriter struct {
	*lineMerger
	name    string
	id      string            // the execution's ID, to show after the name; may be empty
	partial map[string][]byte // the incomplete line of each stream
	at      map[string]time.Time
}

func (l *lineMerger) newWriter(name string) *lineWriter {
	return &lineWriter{lineMerger: l, name: name, partial: map[string][]byte{}, at: map[string]time.Time{}}
}

// write takes the next piece of output, prints the lines that are now complete, and buffers the rest.
func (w *lineWriter) write(o api.OutputEvent) error {
	text := o.Bytes()
	for len(text) > 0 {
		if len(w.partial[o.Stream]) == 0 {
			w.at[o.Stream] = o.At
		}
		end := bytes.IndexByte(text, '\n')
		if end < 0 {
			w.partial[o.Stream] = append(w.partial[o.Stream], text...)
			if len(w.partial[o.Stream]) < maxLine {
				return nil
			}
			text = nil
		} else {
			w.partial[o.Stream] = append(w.partial[o.Stream], text[:end]...)
			text = text[end+1:]
		}
		w.flush(o.Stream)
	}
	return nil
}

// close prints the buffered text of each stream whose output did not end with a newline.
func (w *lineWriter) close() {
	for stream, text := range w.partial {
		if len(text) > 0 {
			w.flush(stream)
		}
	}
}

func (w *lineWriter) flush(stream string) {
	text := w.partial[stream]
	w.partial[stream] = nil
	if w.filter == nil || w.filter.Match(bytes.TrimSuffix(text, []byte("\r"))) {
		w.printLine(w.name, w.id, w.at[stream], text)
	}
}

// printLine prints a complete line. It can be called concurrently.
func (l *lineMerger) printLine(name, id string, at time.Time, text []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var line bytes.Buffer
	if l.coloured {
		h := fnv.New32a()
		_, _ = io.WriteString(h, name)
		fmt.Fprintf(&line, "\x1b[%dm", nameColours[h.Sum32()%uint32(len(nameColours))])
	}
	name = strings.TrimSpace(name + " " + id) // the colour was chosen without the ID, so that a job keeps its colour
	line.WriteString(name)
	if l.terminal {
		l.width = min(maxNameWidth, max(l.width, utf8.RuneCountInString(name)))
		line.WriteString(strings.Repeat(" ", max(0, l.width-utf8.RuneCountInString(name))))
		text = bytes.TrimRight(text, "\r")
		text = text[bytes.LastIndexByte(text, '\r')+1:] // of a line that redraws itself, show only the final state
	}
	line.WriteString(" |")
	if l.coloured {
		line.WriteString("\x1b[m")
	}
	if l.timed {
		stamp := at.In(printer.Zone()).Format("2006-01-02T15:04:05.000Z07:00")
		if at.IsZero() { // the line is from the execution's record, which has no times
			stamp = fmt.Sprintf("%-*s", len(stamp), "-")
		}
		line.WriteString(" " + stamp)
	}
	line.WriteByte(' ')
	line.Write(text)
	if l.coloured && bytes.IndexByte(text, '\x1b') >= 0 {
		line.WriteString("\x1b[m") // reset any colour that the job has left on
	}
	line.WriteByte('\n')
	l.printed += line.Len()
	_, _ = l.to.Write(line.Bytes()) // the command ends when its output cannot be written
}

// hasScrolled reports whether so much was printed that earlier warnings may have scrolled off the screen.
func (l *lineMerger) hasScrolled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.printed > screenBytes
}

// syncWriter makes a writer safe for concurrent use.
type syncWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (o *syncWriter) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.w.Write(b)
}
