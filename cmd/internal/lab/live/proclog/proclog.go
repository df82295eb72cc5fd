// Package proclog is the ground truth for real clusters. Each job process appends a line to a shared file when it
// starts and another just before it exits. The cluster's claims are checked against these lines.
package proclog

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

// Kind is the kind of a line.
type Kind string

const (
	Begin Kind = "begin" // the process has started
	End   Kind = "end"   // it is about to exit by itself, with Code
)

// Line is one line of a process log. Its strings must not contain spaces.
type Line struct {
	Kind      Kind
	At        time.Time // the machine's clock, which all members share
	PID       int
	Member    string // that ran the process
	Job       string
	Execution uint64
	Slot      int
	Attempt   int // from 1
	Fence     uint64
	Due       time.Time  // of the execution; zero for manual runs and chains
	Values    url.Values // what else the process got or wrote, under the keys below
	Code      int        // exit code; End only
}

// The keys of Values. Parameters and results have an entry name=value each.
const (
	Date   = "date"
	Cause  = "cause"
	Param  = "param"
	Result = "result"
)

// Pairs returns the parameters or the results of the process, nil for none.
func (l Line) Pairs(key string) (all map[string]string) {
	for _, pair := range l.Values[key] {
		if all == nil {
			all = map[string]string{}
		}
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
	}
	return all
}

// Append atomically adds the line to the process log at path.
func Append(path string, l Line) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.WriteString(l.String() + "\n"); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

// String returns the line in the format of the process log, without a newline.
func (l Line) String() string {
	return fmt.Sprintf("%s %d %d %s %s %d %d %d %d %d %d ?%s",
		l.Kind, l.At.UnixNano(), l.PID, l.Member, l.Job, l.Execution, l.Slot,
		l.Attempt, l.Fence, nanos(l.Due), l.Code, l.Values.Encode())
}

// Parse parses a line.
func Parse(text string) (Line, error) {
	f := strings.Fields(text)
	if len(f) != 12 || (f[0] != string(Begin) && f[0] != string(End)) {
		return Line{}, fmt.Errorf("invalid process log line %q", text)
	}
	var numbers [11]int64
	for i, word := range f[:len(numbers)] {
		if i == 0 || i == 3 || i == 4 {
			continue
		}
		n, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return Line{}, fmt.Errorf("invalid process log line %q: %w", text, err)
		}
		numbers[i] = n
	}
	l := Line{
		Kind:      Kind(f[0]),
		At:        time.Unix(0, numbers[1]),
		PID:       int(numbers[2]),
		Member:    f[3],
		Job:       f[4],
		Execution: uint64(numbers[5]),
		Slot:      int(numbers[6]),
		Attempt:   int(numbers[7]),
		Fence:     uint64(numbers[8]),
		Code:      int(numbers[10]),
	}
	if numbers[9] != 0 {
		l.Due = time.Unix(0, numbers[9])
	}
	var err error
	l.Values, err = url.ParseQuery(strings.TrimPrefix(f[11], "?"))
	return l, err
}

// ParseAll parses all complete lines. rest is the start of a line that is still being written.
func ParseAll(text []byte) (lines []Line, rest []byte, err error) {
	for {
		line, tail, whole := bytes.Cut(text, []byte("\n"))
		if !whole {
			return lines, text, nil
		}
		l, err := Parse(string(line))
		if err != nil {
			return lines, text, err
		}
		lines, text = append(lines, l), tail
	}
}

func nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// Output returns what an attempt writes: a line that names it, repeated up to the given length.
func Output(l Line, length int) []byte {
	if length == 0 {
		return nil
	}
	line := fmt.Appendf(nil, "%s %d.%d.%d\n", l.Job, l.Execution, l.Slot, l.Attempt)
	return bytes.Repeat(line, length/len(line)+1)[:length]
}
