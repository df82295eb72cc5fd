// Package spool stores the output of attempts: one file for each that wrote anything, in a
// directory of the member's data directory. The supervisor writes, the agent reads. The package is
// independent of processes and clusters.
//
// A file is a sequence of records: the stream (1 byte), the time (8 bytes, Unix nanoseconds), a
// length (4 bytes), all big-endian, and the data. A record of stream 0 ends the file: its first
// byte says whether output was dropped, the rest why the attempt failed. If only the middle was
// dropped, a record without data precedes it, with the number of those bytes in place of a time.
package spool

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Stream is an output stream of an attempt.
type Stream uint8

const (
	Any    Stream = iota // for readers: all streams
	Stdout               // for an HTTP call: the response body
	Stderr               // for an HTTP call: errors
)

func (s Stream) String() string {
	switch s {
	case Stdout:
		return "stdout"
	case Stderr:
		return "stderr"
	}
	return "any"
}

// Record is a piece of output.
type Record struct {
	Stream Stream
	At     time.Time
	Data   []byte
	Begin  int64 // its own offset
	Next   int64 // offset of the next record
}

// End is the position of a reader.
type End struct {
	Next      int64 // offset at which to continue
	Ended     bool  // no more will come
	Truncated bool  // with Ended: some output was dropped
	Omitted   int64 // if that was its middle: how many bytes
}

const (
	header    = 1 + 8 + 4
	maxRecord = 64 << 10 // the writers' maximum; a longer record is corrupt
	ended     = Stream(0)
)

// Spool reads the output of this member's attempts.
type Spool struct {
	dir     string
	running func(execution.AttemptID) bool

	mu      sync.Mutex
	indexes map[execution.AttemptID]*index
}

// Open returns a reader of the files in dir, which need not exist. running reports whether an
// attempt may still write.
func Open(dir string, running func(execution.AttemptID) bool) *Spool {
	return &Spool{dir: dir, running: running}
}

func file(dir string, a execution.AttemptID) string { return filepath.Join(dir, a.String()) }

// Remove deletes the output of an attempt that has ended, if there is any.
func (s *Spool) Remove(a execution.AttemptID) error {
	if err := os.Remove(file(s.dir, a)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Read calls each for the records of a stream, starting at an offset, which is 0 or the Next of
// a record or an End, until it returns an error. For a failure, the last record says why, as a
// line on stderr. If the attempt wrote nothing here, or its output was deleted, the error is
// check.NotFound.
func (s *Spool) Read(a execution.AttemptID, stream Stream, offset int64, each func(Record) error) (End, error) {
	last := []byte("\n")
	known := offset == 0
	end, why, err := s.read(a, stream, offset, func(r Record) error {
		last, known = r.Data, true
		return each(r)
	})
	if err != nil || len(why.Data) == 0 || stream == Stdout {
		return end, err
	}
	why.Stream, why.Data = Stderr, ownLine(string(why.Data), last)
	if !known {
		text, err := s.Text(a, stream)
		if err != nil {
			return end, err
		}
		defer text.Close()
		why.Data = text.why
	}
	return end, each(why)
}

// ownLine formats a line from Orrery that follows existing output.
func ownLine(text string, last []byte) []byte {
	if bytes.HasSuffix(last, []byte("\n")) {
		return Own(text)
	}
	return append([]byte("\n"), Own(text)...)
}

// open opens the file of an attempt.
func (s *Spool) open(a execution.AttemptID) (*os.File, error) {
	f, err := os.Open(file(s.dir, a))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, check.Errorf(check.NotFound, "output of attempt %v: not found on this member", a)
	}
	if err != nil {
		return nil, fmt.Errorf("read output of attempt %v: %w", a, err)
	}
	return f, nil
}

// read reads the attempt's own output; why is a record with the reason of a failure.
func (s *Spool) read(
	a execution.AttemptID, stream Stream, offset int64, each func(Record) error,
) (end End, why Record, err error) {
	end.Next = offset
	f, err := s.open(a)
	if err != nil {
		return end, why, err
	}
	defer f.Close()
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return end, why, check.Invalidf(
			"output of attempt %v: offset %d: expected 0 or an offset from an earlier response",
			a, offset,
		)
	}
	r := bufio.NewReaderSize(f, maxRecord)
	for {
		rec, err := next(r)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return end, why, nil // the rest is not written yet
		case err != nil:
			return end, why, fmt.Errorf("output of attempt %v at %d: %w", a, end.Next, err)
		}
		rec.Begin = end.Next
		end.Next += int64(header + len(rec.Data))
		rec.Next = end.Next
		if rec.Stream == ended {
			if len(rec.Data) > 0 {
				end.Truncated = rec.Data[0] != 0
				rec.Data = rec.Data[1:]
			}
			end.Ended = true
			return end, rec, nil
		}
		if len(rec.Data) == 0 {
			end.Omitted = rec.At.UnixNano()
		} else if stream == Any || rec.Stream == stream {
			if err := each(rec); err != nil {
				return end, why, err
			}
		}
	}
}

func next(r io.Reader) (Record, error) {
	stream, at, n, err := nextHeader(r)
	if err != nil {
		return Record{}, err
	}
	rec := Record{Stream: stream, At: at, Data: make([]byte, n)}
	_, err = io.ReadFull(r, rec.Data)
	return rec, err
}

// nextHeader reads the header of a record with n bytes.
func nextHeader(r io.Reader) (stream Stream, at time.Time, n int, err error) {
	var h [header]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return 0, at, 0, err
	}
	stream, length := Stream(h[0]), binary.BigEndian.Uint32(h[9:])
	if stream > Stderr || length > maxRecord {
		return 0, at, 0, fmt.Errorf("damaged: stream %d, length %d; expected up to %d and %d",
			stream, length, Stderr, maxRecord)
	}
	return stream, time.Unix(0, int64(binary.BigEndian.Uint64(h[1:]))), int(length), nil
}

// pollEvery is how often Follow checks for new output: fast enough for a terminal.
const pollEvery = 100 * time.Millisecond

// Follow is like Read, but waits for more output, even for the first, until the attempt has
// ended. If ctx ends first, it returns ctx's error. If the attempt ends without output, the
// error is check.NotFound.
func (s *Spool) Follow(
	ctx context.Context, a execution.AttemptID, stream Stream, offset int64, each func(Record) error,
) (End, error) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		runs := s.running(a) // before reading, so that no output is missed
		end, err := s.Read(a, stream, offset, each)
		missing := check.CodeOf(err) == check.NotFound
		switch {
		case err != nil && !missing, end.Ended:
			return end, err
		case !runs:
			end.Ended = true
			return end, err
		}
		offset = end.Next
		select {
		case <-ctx.Done():
			return end, ctx.Err()
		case <-tick.C:
		}
	}
}

// Tail returns the end of a stream as a record shows it, in at most n bytes: see [Tail.Show].
func (s *Spool) Tail(a execution.AttemptID, stream Stream, n int) ([]byte, error) {
	t, err := s.Text(a, stream)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if stream != Any {
		t.reason = ""
	}
	t.why = nil
	tail := NewTail(n)
	t.at = max(0, t.written()-int64(n))
	if _, err := io.Copy(tail, t); err != nil {
		return nil, fmt.Errorf("output of attempt %v: %w", a, err)
	}
	text, _ := tail.Show(t.reason, n)
	return text, nil
}

// Tail keeps the end of the written data.
type Tail struct {
	n     int
	bytes []byte // up to 2n, so that most writes copy nothing else
	total int64
}

// NewTail returns a Tail that keeps the last n bytes.
func NewTail(n int) *Tail { return &Tail{n: n} }

// Write never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.total += int64(len(p))
	t.bytes = append(t.bytes, p[max(0, len(p)-t.n):]...)
	if len(t.bytes) > 2*t.n {
		t.bytes = append(t.bytes[:0], t.bytes[len(t.bytes)-t.n:]...)
	}
	return len(p), nil
}

// Bytes returns the kept data, which must not be modified.
func (t *Tail) Bytes() []byte { return t.bytes[max(0, len(t.bytes)-t.n):] }

// own is the prefix of lines from Orrery.
const own = "orrery: "

// follows is the suffix of the first line of a failure's output, if the attempt's own output comes after that line.
const follows = "; output:\n"

// Prefixes of the lines about processes that a job left behind.
const (
	Ended        = "ended with the job: "
	StillRunning = "still running: "
)

// Repeated is the prefix of the line about a call or a message that was sent more than once.
const Repeated = "sent again: "

// Own formats a line from Orrery within an attempt's output.
func Own(text string) []byte { return []byte(own + text + "\n") }

// IsOwn reports whether a piece of output begins with a line from Orrery.
func IsOwn(piece []byte) bool { return bytes.HasPrefix(bytes.TrimLeft(piece, "\n"), []byte(own)) }

// Show returns the output for a record, in at most n bytes: the reason of a failure, and as
// much of the end as fits.
func (t *Tail) Show(why string, n int) (text []byte, truncated bool) {
	output := t.Bytes()
	head := []byte(why)
	switch {
	case why == "":
	case len(output) == 0:
		head = append(head, '\n')
	default:
		head = append(head, follows...)
	}
	head = head[:min(len(head), n)]
	keep := min(len(output), n-len(head))
	return append(head, output[len(output)-keep:]...), t.total > int64(keep)
}

// Why returns the reason of a failure from the result of Show.
func Why(shown []byte) string {
	why, _, _ := bytes.Cut(shown, []byte(follows))
	return string(bytes.TrimSuffix(why, []byte("\n")))
}

// Written returns the attempt's own output from the result of Show for a failure.
func Written(shown []byte) []byte {
	if first, rest, ok := bytes.Cut(shown, []byte(follows)); ok && !bytes.Contains(first, []byte("\n")) {
		return rest
	}
	return shown
}

// WrittenByAll returns the own output of an execution's attempts from their combined results. A
// failure without own output has only a reason.
func WrittenByAll(shown []byte, succeeded bool) []byte {
	if !succeeded && !bytes.Contains(shown, []byte(follows)) {
		return nil
	}
	var written []byte
	for line := range bytes.Lines(shown) {
		isWhy := !succeeded && bytes.HasSuffix(line, []byte(follows))
		isNote := slices.ContainsFunc([]string{Ended, StillRunning, Repeated}, func(prefix string) bool {
			return bytes.HasPrefix(line, []byte(own+prefix))
		})
		if !isWhy && !isNote {
			written = append(written, line...)
		}
	}
	return written
}
