//go:build !wasip1

package main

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
	// maxLine is the maximum length of a line; longer ones are split.
	maxLine = 64 << 10

	// maxNameWidth is the maximum width that names are padded to.
	maxNameWidth = 24

	// screenBytes is about as much as a small terminal shows of short lines.
	screenBytes = 500
)

// nameColours are legible on black and on white. Red is left for errors.
var nameColours = []int{36, 33, 32, 35, 34, 96, 92, 95, 94}

// lineMerger merges several outputs line by line, each line with the name of its output.
type lineMerger struct {
	to       io.Writer
	terminal bool // align the names
	coloured bool
	timed    bool
	only     *regexp.Regexp // of the lines that it splits; nil: all

	mu      sync.Mutex
	width   int // of the longest name so far
	printed int // bytes
}

func newLineMerger(to io.Writer) *lineMerger {
	terminal := printer.Width(to) > 0
	return &lineMerger{to: to, terminal: terminal, coloured: terminal && os.Getenv("NO_COLOR") == ""}
}

// lineWriter splits one output into lines.
type lineWriter struct {
	*lineMerger
	name    string
	id      string            // of the execution; "": not shown
	partial map[string][]byte // the incomplete line of each stream
	at      map[string]time.Time
}

func (l *lineMerger) of(name string) *lineWriter {
	return &lineWriter{lineMerger: l, name: name, partial: map[string][]byte{}, at: map[string]time.Time{}}
}

// write prints the lines that an event completes.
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

// close prints incomplete lines.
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
	if w.only == nil || w.only.Match(bytes.TrimSuffix(text, []byte("\r"))) {
		w.line(w.name, w.id, w.at[stream], text)
	}
}

// line prints a complete line. It can be called concurrently.
func (l *lineMerger) line(name, id string, at time.Time, text []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var line bytes.Buffer
	if l.coloured {
		h := fnv.New32a()
		_, _ = io.WriteString(h, name)
		fmt.Fprintf(&line, "\x1b[%dm", nameColours[h.Sum32()%uint32(len(nameColours))])
	}
	name = strings.TrimSpace(name + " " + id) // the colour stays that of the job
	line.WriteString(name)
	if l.terminal {
		l.width = min(maxNameWidth, max(l.width, utf8.RuneCountInString(name)))
		line.WriteString(strings.Repeat(" ", max(0, l.width-utf8.RuneCountInString(name))))
		text = bytes.TrimRight(text, "\r")
		text = text[bytes.LastIndexByte(text, '\r')+1:] // the final state of a progress bar
	}
	line.WriteString(" |")
	if l.coloured {
		line.WriteString("\x1b[m")
	}
	if l.timed {
		line.WriteString(" " + at.In(printer.Zone()).Format("2006-01-02T15:04:05.000Z07:00"))
	}
	line.WriteByte(' ')
	line.Write(text)
	if l.coloured && bytes.IndexByte(text, '\x1b') >= 0 {
		line.WriteString("\x1b[m") // colours that the job left on
	}
	line.WriteByte('\n')
	l.printed += line.Len()
	_, _ = l.to.Write(line.Bytes()) // the command ends when its output cannot be written
}

// hasScrolled reports whether what was printed before the lines may be out of sight.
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
