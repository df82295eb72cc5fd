package spool

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"sort"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Text is the content of an output stream when it was opened, as returned by [Spool.Read], with
// random access. Close it when done.
type Text struct {
	file   *os.File
	stream Stream
	marks  []mark
	end    mark
	reason string // why the attempt failed
	why    []byte // our line about that, after everything else

	at   int64         // next position
	from *bufio.Reader // nil: seek first
	skip int64         // bytes of the stream to skip up to at
	left int64         // rest of the current record
	of   Record        // the record read last, without its data
}

// Text opens the output written so far. If the attempt wrote nothing here, or its output was
// deleted, the error is check.NotFound.
func (s *Spool) Text(a execution.AttemptID, stream Stream) (*Text, error) {
	f, err := s.open(a)
	if err != nil {
		return nil, err
	}
	t := &Text{file: f, stream: stream}
	t.marks, t.end, t.reason, err = s.indexOf(a).extend(f)
	if err == nil && t.reason != "" && stream != Stdout {
		t.why, err = t.explain()
	}
	if err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("output of attempt %v at %d: %w", a, t.end.offset, err)
	}
	return t, nil
}

// explain returns the line that explains a failure.
func (t *Text) explain() ([]byte, error) {
	last := []byte("\n")
	if n := t.written(); n > 0 {
		t.at = n - 1
		if _, err := io.ReadFull(t, last); err != nil {
			return nil, err
		}
		t.at = 0
		t.from = nil
	}
	return ownLine(t.reason, last), nil
}

// written returns the length of the attempt's own output.
func (t *Text) written() int64 { return t.end.text[t.stream] }

// Size returns the total length.
func (t *Text) Size() int64 { return t.written() + int64(len(t.why)) }

// Truncated reports whether some of the output was dropped, or is not in the file yet because it is too long.
func (t *Text) Truncated() bool { return t.end.truncated }

// Omitted returns how many bytes of both streams were dropped between the ends of a long output, once it has ended.
func (t *Text) Omitted() int64 { return t.end.omitted }

// EndedBefore reports whether the file was complete before a time.
func (t *Text) EndedBefore(at time.Time) bool { return !t.end.at.IsZero() && t.end.at.Before(at) }

// Close closes the file.
func (t *Text) Close() error { return t.file.Close() }

// Position returns where [Spool.Follow] continues after the first at bytes: an offset, and how
// many bytes of the stream to skip there.
func (t *Text) Position(at int64) (offset, skip int64) {
	m := t.end
	if at < t.written() {
		m = t.before(at)
	}
	return m.offset, at - m.text[t.stream]
}

// before returns the last mark at or before a position.
func (t *Text) before(at int64) mark {
	n := sort.Search(len(t.marks), func(i int) bool { return t.marks[i].text[t.stream] > at })
	if n == 0 {
		return mark{}
	}
	return t.marks[n-1]
}

// Seek implements [io.Seeker].
func (t *Text) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += t.at
	case io.SeekEnd:
		offset += t.Size()
	}
	if offset < 0 {
		return 0, errors.New("seek: negative position")
	}
	if offset != t.at {
		t.at = offset
		t.from = nil
	}
	return offset, nil
}

// Of returns the stream and time of the data read last. A single Read never crosses records.
func (t *Text) Of() (Stream, time.Time) { return t.of.Stream, t.of.At }

// Read implements [io.Reader].
func (t *Text) Read(p []byte) (int, error) {
	if behind := t.at - t.written(); behind >= 0 {
		if behind >= int64(len(t.why)) {
			return 0, io.EOF
		}
		n := copy(p, t.why[behind:])
		t.at = t.at + int64(n)
		t.of.Stream = Stderr
		return n, nil
	}
	if t.from == nil {
		m := t.before(t.at)
		t.from = bufio.NewReaderSize(io.NewSectionReader(t.file, m.offset, t.end.offset-m.offset), maxRecord)
		t.skip = t.at - m.text[t.stream]
		t.left = 0
	}
	for t.left == 0 {
		if err := t.nextRecord(); err != nil {
			return 0, err
		}
	}
	n, err := t.from.Read(p[:min(int64(len(p)), t.left)])
	t.at = t.at + int64(n)
	t.left = t.left - int64(n)
	return n, unexpected(err)
}

// nextRecord advances to the next record with requested data.
func (t *Text) nextRecord() error {
	stream, at, n, err := nextHeader(t.from)
	if err != nil {
		return unexpected(err)
	}
	pass := int64(n)
	if t.stream == Any || stream == t.stream {
		t.of = Record{Stream: stream, At: at}
		pass = min(pass, t.skip)
		t.skip -= pass
		t.left = int64(n) - pass
	}
	_, err = t.from.Discard(int(pass))
	return unexpected(err)
}

// unexpected is the error for a file that has become shorter.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

const (
	// markEvery is the distance between marks in a file, and so the most that must be read to
	// find a position.
	markEvery = 1 << 20

	// headersAtOnce is the buffer for reading headers only: long records are mostly skipped.
	headersAtOnce = 4 << 10

	// mostIndexes is the number of indexes that are kept. Others are rebuilt when needed.
	mostIndexes = 1000
)

// index knows the positions in the part of a file that was already read.
type index struct {
	mu     sync.Mutex
	first  [header]byte // of the file, with its creation time
	marks  []mark       // none at the start
	end    mark
	ended  bool
	reason string
}

// mark is the start of a record.
type mark struct {
	offset int64
	text   [3]int64 // earlier bytes of each stream

	// Only at the end, as in [End].
	truncated bool
	omitted   int64
	at        time.Time // of the record that ends the file; zero: there is none
}

func (s *Spool) indexOf(a execution.AttemptID) *index {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.indexes[a] == nil {
		if len(s.indexes) >= mostIndexes || s.indexes == nil {
			s.indexes = map[execution.AttemptID]*index{}
		}
		s.indexes[a] = &index{}
	}
	return s.indexes[a]
}

// extend reads the headers of new records. reason is why an ended attempt failed.
func (x *index) extend(f *os.File) (marks []mark, end mark, reason string, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	info, err := f.Stat()
	if err != nil {
		return nil, end, "", err
	}
	size := info.Size()
	var first [header]byte
	if _, err := f.ReadAt(first[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, end, "", err
	}
	if first != x.first { // it was rewritten
		x.first = first
		x.marks = nil
		x.end = mark{}
		x.ended = false
		x.reason = ""
	}
	r := bufio.NewReaderSize(io.NewSectionReader(f, x.end.offset, size-x.end.offset), headersAtOnce)
	for !x.ended && err == nil {
		err = x.record(f, r, size)
	}
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		// An early end is no error: the rest is not written yet.
		return nil, x.end, "", err
	}
	return x.marks[:len(x.marks):len(x.marks)], x.end, x.reason, nil
}

// record adds the next record.
func (x *index) record(f *os.File, r *bufio.Reader, size int64) error {
	stream, at, n, err := nextHeader(r)
	if err != nil {
		return err
	}
	next := x.end.offset + int64(header+n)
	if next > size {
		return io.ErrUnexpectedEOF
	}
	if stream == ended {
		text := make([]byte, n)
		if _, err := io.ReadFull(r, text); err != nil {
			return err
		}
		x.ended = true
		x.end.at = at
		x.reason = string(text[min(1, n):])
		x.end.truncated = n > 0 && text[0] != 0
		return nil
	}
	if n == 0 {
		x.end.omitted = at.UnixNano()
	}
	if n <= r.Buffered() {
		_, err = r.Discard(n)
	} else {
		r.Reset(io.NewSectionReader(f, next, size-next))
	}
	x.end.offset = next
	x.end.truncated = next >= maxAttempt // until the last record knows better
	x.end.text[Any] += int64(n)
	x.end.text[stream] += int64(n)
	if last := len(x.marks) - 1; next >= markEvery && (last < 0 || next-x.marks[last].offset >= markEvery) {
		x.marks = append(x.marks, x.end)
	}
	return err
}
