package task

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const (
	maxSideLine = 8 << 10 // bytes; a longer line continues in another
	maxSides    = 256     // whose stored lines are counted
)

// Side is the output of a further container of an attempt. Its lines go to stderr, each after its name in brackets. The
// jobs after the attempt do not get them. Only one goroutine may use it at a time.
type Side struct {
	out    *Output
	prefix []byte
	masker masker
	line   []byte // masked, and not complete yet
	known  int    // how many more lines an earlier supervisor has stored
	tail   *spool.Tail
}

// sides is what an [Output] knows about its sides. The mutex of that Output protects it.
type sides struct {
	used   bool
	stored map[string]int // the lines of an earlier supervisor, by their prefix
	blamed *spool.Tail    // of the side that has failed the attempt, or nil
}

var sidePrefix = regexp.MustCompile(`^\[[a-z0-9-]+\] `)

// countStored counts the lines of sides in a piece of stderr that an earlier supervisor has stored.
func (s *sides) countStored(piece []byte) {
	for line := range bytes.Lines(piece) {
		prefix := sidePrefix.Find(line)
		if prefix == nil || len(s.stored) >= maxSides {
			continue
		}
		if s.stored == nil {
			s.stored = map[string]int{}
		}
		s.stored[string(prefix)]++
	}
}

// Side returns the output of a container. If isReplayed is set, the container's output is written from its beginning, and
// the lines that an earlier supervisor has stored are skipped.
func (o *Output) Side(name string, isReplayed bool) *Side {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sides.used = true
	s := &Side{out: o, prefix: []byte("[" + name + "] "), masker: masker{Masks: o.Masks}, tail: spool.NewTail(execution.MaxOutputTail)}
	if isReplayed {
		s.known = o.sides.stored[string(s.prefix)]
	}
	return s
}

// HasSides reports whether the output may have lines of a [Side].
func (o *Output) HasSides() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sides.used
}

// Write appends any piece of the container's output.
func (s *Side) Write(piece []byte) { s.add(s.masker.write(piece)) }

// Flush writes what was held back, after the last piece.
func (s *Side) Flush() {
	s.add(s.masker.flush())
	if len(s.line) > 0 {
		s.store(len(s.line))
	}
}

// Blame makes the end of this output the excerpt of the attempt's failure. Call it after Flush.
func (s *Side) Blame() {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	s.out.sides.blamed = s.tail
}

func (s *Side) add(masked []byte) {
	for piece := range bytes.Lines(masked) {
		s.line = append(s.line, piece...)
		for len(s.line) > maxSideLine {
			s.store(maxSideLine)
		}
		if bytes.HasSuffix(s.line, []byte("\n")) {
			s.store(len(s.line))
		}
	}
}

// store writes the first n bytes that are held back as one line.
func (s *Side) store(n int) {
	line := slices.Concat(s.prefix, bytes.TrimSuffix(s.line[:n], []byte("\n")), []byte("\n"))
	s.line = s.line[n:]
	_, _ = s.tail.Write(line)
	if s.known > 0 {
		s.known--
		return
	}
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	s.out.replays[spool.Stderr] = nil
	s.out.store(spool.Stderr, line)
}
