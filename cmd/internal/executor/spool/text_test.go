package spool_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// For any output and result, a range of the text equals that range of a full read, and following from
// its end neither misses nor repeats anything.
func TestPartAndFollowGiveWholeText(t *testing.T) {
	d, _ := create(t, spool.Limits{})
	n := 0
	rapid.Check(t, func(t *rapid.T) {
		n++
		w, s := d.Writer(attempt(n)), d.Reader()
		defer w.Close()
		stream := rapid.SampledFrom([]spool.Stream{spool.Any, spool.Stdout, spool.Stderr}).Draw(t, "stream")
		write := func() {
			for range rapid.IntRange(1, 8).Draw(t, "writes") {
				size := rapid.OneOf(
					rapid.IntRange(1, 50),
					rapid.IntRange(1, 50),
					rapid.IntRange(1, 50),
					rapid.IntRange(300_000, 600_000),
				).Draw(t, "bytes")
				text := bytes.Repeat([]byte{byte(rapid.IntRange('a', 'z').Draw(t, "letter"))}, size)
				if rapid.Bool().Draw(t, "line") {
					text[size-1] = '\n'
				}
				w.Write(rapid.SampledFrom([]spool.Stream{spool.Stdout, spool.Stderr}).Draw(t, "to"), text)
			}
		}
		write()
		all, err := s.Text(attempt(n), stream)
		if err != nil {
			t.Fatal(err)
		}
		defer all.Close()
		if got := rest(t, s, n, stream, 0, 0); int64(len(got)) != all.Size() {
			t.Fatalf("%d bytes, of which %d are read", all.Size(), len(got))
		}
		write()
		if rapid.Bool().Draw(t, "failed") {
			w.Failed("exit status 3")
		}
		w.Close()
		whole := rest(t, s, n, stream, 0, 0)
		if all, err = s.Text(attempt(n), stream); err != nil || all.Size() != int64(len(whole)) {
			t.Fatalf("%v: %d bytes, want %d", err, all.Size(), len(whole))
		}
		defer all.Close()
		from := rapid.IntRange(0, len(whole)).Draw(t, "from")
		to := rapid.IntRange(from, len(whole)).Draw(t, "to")
		part := make([]byte, to-from)
		if _, err := all.Seek(int64(from), io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(all, part); err != nil || !bytes.Equal(part, whole[from:to]) {
			t.Fatalf("%v: from %d to %d of %d it is another text", err, from, to, len(whole))
		}
		offset, skip := all.Position(int64(to))
		if got := rest(t, s, n, stream, offset, skip); !bytes.Equal(got, whole[to:]) {
			t.Fatalf("behind %d of %d come %d bytes", to, len(whole), len(got))
		}
	})
}

// rest returns what Read gives from a position on.
func rest(t *rapid.T, s *spool.Spool, n int, stream spool.Stream, offset, skip int64) (text []byte) {
	_, err := s.Read(attempt(n), stream, offset, func(r spool.Record) error {
		text = append(text, r.Data...)
		return nil
	})
	if err != nil || int64(len(text)) < skip {
		t.Fatalf("%v: %d bytes behind %d, of which %d are to be known", err, len(text), offset, skip)
	}
	return text[skip:]
}

func TestTextIsAReader(t *testing.T) {
	d, _ := create(t, spool.Limits{})
	w := d.Writer(attempt(1))
	w.Write(spool.Stdout, []byte("one\n"))
	w.Write(spool.Stderr, []byte("two"))
	w.Failed("exit status 3")
	w.Close()
	text, err := d.Reader().Text(attempt(1), spool.Any)
	if err != nil {
		t.Fatal(err)
	}
	defer text.Close()
	if err := iotest.TestReader(text, []byte("one\ntwo\norrery: exit status 3\n")); err != nil {
		t.Error(err)
	}
	_, _ = text.Seek(0, io.SeekStart)
	for _, want := range []string{"one\n to stdout", "two to stderr", "\norrery: exit status 3\n to stderr"} {
		part := make([]byte, 100)
		n, err := text.Read(part)
		stream, at := text.Of()
		if got := string(part[:n]) + " to " + stream.String(); err != nil || got != want || at.IsZero() {
			t.Errorf("%v: %q at %v, want %q", err, got, at, want)
		}
	}
	if _, err := text.Seek(-1, io.SeekStart); err == nil {
		t.Error("seeking to a negative position succeeded")
	}
	if _, err := d.Reader().Text(attempt(2), spool.Any); check.CodeOf(err) != check.NotFound {
		t.Error(err)
	}
}

// The reason of a failure is a separate line, which a record shows first.
func TestFailureReason(t *testing.T) {
	for stream, want := range map[spool.Stream][2]string{
		spool.Any:    {"one\norrery: exit status 3\n", "exit status 3; output:\none\n"},
		spool.Stdout: {"one\n", "one\n"},
		spool.Stderr: {"orrery: exit status 3\n", ""},
	} {
		d, _ := create(t, spool.Limits{})
		w := d.Writer(attempt(1))
		w.Write(spool.Stdout, []byte("one\n"))
		w.Failed("exit status 3")
		w.Close()
		text, err := d.Reader().Text(attempt(1), stream)
		if err != nil {
			t.Fatal(err)
		}
		defer text.Close()
		all, err := io.ReadAll(text)
		if err != nil || string(all) != want[0] {
			t.Errorf("%v: %q, %v, want %q", stream, all, err, want[0])
		}
		if shown, err := d.Reader().Tail(attempt(1), stream, 100); err != nil || string(shown) != want[1] {
			t.Errorf("%v: a record shows %q, %v, want %q", stream, shown, err, want[1])
		}
	}
}

// Reading a text that is truncated meanwhile fails instead of returning a part.
func TestTextTruncatedWhileReading(t *testing.T) {
	d, path := create(t, spool.Limits{})
	for cut := range int64(2 * (13 + 4)) {
		w := d.Writer(attempt(1))
		w.Write(spool.Stdout, []byte("one\n"))
		w.Write(spool.Stdout, []byte("two\n"))
		text, err := d.Reader().Text(attempt(1), spool.Any)
		if err != nil {
			t.Fatal(err)
		}
		defer text.Close()
		if err := os.Truncate(filepath.Join(path, attempt(1).String()), cut); err != nil {
			t.Fatal(err)
		}
		if _, err := text.Seek(cut%3, io.SeekStart); err != nil {
			t.Fatal(err)
		}
		if rest, err := io.ReadAll(text); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("cut at %d it reads as %q, %v", cut, rest, err)
		}
		w.Close()
	}
}

// An attempt that is started again has a new text, unrelated to the old index.
func TestRewrittenText(t *testing.T) {
	d, _ := create(t, spool.Limits{})
	s := d.Reader()
	for _, want := range []string{"the first", "and then a longer one"} {
		w := d.Writer(attempt(1))
		w.Write(spool.Stdout, []byte(want))
		if got := text(t, s, attempt(1), spool.Any); got != want {
			t.Errorf("%q, want %q", got, want)
		}
		w.Close()
	}
}
