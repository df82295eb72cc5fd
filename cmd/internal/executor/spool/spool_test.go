package spool_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// A deleted directory only costs the output, and the error says so.
func TestDirectoryDeleted(t *testing.T) {
	d, path := create(t, spool.Limits{})
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
	w := d.Writer(attempt(1))
	w.Write(spool.Stdout, []byte("lost"))
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	w.Write(spool.Stdout, []byte("and no beginning"))
	if truncated, err := w.Close(); !truncated || !errors.Is(err, os.ErrNotExist) {
		t.Error(truncated, err)
	}
	if names, _ := os.ReadDir(path); len(names) != 0 {
		t.Error(names)
	}
	if _, err := spool.Create("/dev/null/spool"); err == nil || !strings.HasPrefix(err.Error(), "create spool: ") {
		t.Error(err)
	}
}

func attempt(n int) execution.AttemptID {
	return execution.AttemptID{Execution: execution.ID(n), N: 1}
}

func create(t *testing.T, l spool.Limits) (*spool.Dir, string) {
	path := filepath.Join(t.TempDir(), "spool")
	witness.ClosesFiles(t, path)
	d, err := spool.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	d.Limit(l)
	return d, path
}

func text(t *testing.T, s *spool.Spool, a execution.AttemptID, stream spool.Stream) string {
	t.Helper()
	b, err := s.Tail(a, stream, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestStreamsAreSeparate(t *testing.T) {
	d, _ := create(t, spool.Limits{})
	w := d.Writer(attempt(1))
	w.Write(spool.Stdout, []byte("out1 "))
	w.Write(spool.Stderr, []byte("err "))
	w.Write(spool.Stdout, []byte("out2"))
	if truncated, err := w.Close(); truncated || err != nil {
		t.Error(truncated, err)
	}
	w.Write(spool.Stdout, []byte("late"))
	s := d.Reader()
	for stream, want := range map[spool.Stream]string{
		spool.Any:    "out1 err out2",
		spool.Stdout: "out1 out2",
		spool.Stderr: "err ",
	} {
		if got := text(t, s, attempt(1), stream); got != want {
			t.Errorf("%v: %q, want %q", stream, got, want)
		}
	}
	if got, _ := s.Tail(attempt(1), spool.Any, 3); string(got) != "ut2" {
		t.Errorf("%q", got)
	}
	// From the middle on.
	var next int64
	whole, err := s.Read(attempt(1), spool.Any, 0, func(r spool.Record) error {
		if r.Begin != next || r.Next <= next {
			t.Errorf("a record from %d to %d follows %d", r.Begin, r.Next, next)
		}
		next = r.Next
		return nil
	})
	if err != nil || next == 0 {
		t.Errorf("read up to %d, %v", next, err)
	}
	_, _ = s.Read(attempt(1), spool.Any, 0, func(r spool.Record) error {
		if r.At.IsZero() || time.Since(r.At) > time.Hour {
			t.Error(r.At)
		}
		next = r.Next
		return errors.New("enough")
	})
	var rest []byte
	end, err := s.Read(attempt(1), spool.Stdout, next, func(r spool.Record) error {
		rest = append(rest, r.Data...)
		return nil
	})
	if string(rest) != "out2" || !end.Ended || end.Truncated || end != whole || err != nil {
		t.Errorf("%q, %+v, %v, want the end %+v", rest, end, err, whole)
	}
	if end, err := s.Read(attempt(1), spool.Any, next, func(spool.Record) error {
		return errors.New("enough")
	}); end.Next <= next || err == nil {
		t.Errorf("from %d it was read to %d, %v", next, end.Next, err)
	}
}

func TestNoOutputNoFile(t *testing.T) {
	d, path := create(t, spool.Limits{})
	d.Writer(attempt(1)).Close()
	if _, err := d.Reader().Tail(attempt(1), spool.Any, 1); check.CodeOf(err) != check.NotFound {
		t.Error(err)
	}
	if names, _ := os.ReadDir(path); len(names) != 0 {
		t.Error(names)
	}
}

// Writes of leftover processes after the attempt has ended are dropped.
func TestNothingIsWrittenAfterTheEnd(t *testing.T) {
	d, _ := create(t, spool.Limits{})
	w := d.Writer(attempt(1))
	w.Write(spool.Stdout, []byte("in time"))
	for range 2 {
		if truncated, err := w.Close(); truncated || err != nil {
			t.Error(truncated, err)
		}
		w.Write(spool.Stdout, []byte(", and too late"))
	}
	if got := text(t, d.Reader(), attempt(1), spool.Any); got != "in time" {
		t.Errorf("%q", got)
	}
}

func TestLongOutputKeepsBothEnds(t *testing.T) {
	const line = 87 // 100 bytes as a record, so the limit is 64 lines, and the end 2
	lines := func(from, to int) (text string) {
		for i := from; i < to; i++ {
			text += fmt.Sprintf("%0*d\n", line-1, i)
		}
		return text
	}
	const cut = "orrery: the output is too long: its end follows when the attempt ends\n"
	whole := lines(0, 64) + cut + "orrery: 81258 bytes of output were not kept here\n" + lines(998, 1000)
	for name, c := range map[string]struct {
		lines   int
		resumed bool
		want    string
		omitted int64
	}{
		"the ends meet":              {66, false, lines(0, 66), 0},
		"the middle is counted":      {1000, false, whole, 934 * line},
		"another supervisor ends it": {1000, true, whole, 934 * line},
	} {
		d, _ := create(t, spool.Limits{Attempt: 6400})
		w := d.Writer(attempt(1))
		writeFrom := func(first int) {
			for text := range strings.Lines(lines(first, c.lines)) {
				w.Write(spool.Stdout, []byte(text))
			}
		}
		writeFrom(0)
		if c.resumed {
			defer w.Close() // its supervisor has died
			stored := 0
			w = d.Resume(attempt(1), func(spool.Record) { stored++ })
			writeFrom(stored)
		}
		if truncated, err := w.Close(); truncated != (c.omitted > 0) || err != nil {
			t.Errorf("%s: truncated %v, %v", name, truncated, err)
		}
		if got := text(t, d.Reader(), attempt(1), spool.Any); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
		end, err := d.Reader().Read(attempt(1), spool.Any, 0, func(spool.Record) error { return nil })
		if !end.Ended || end.Truncated != (c.omitted > 0) || end.Omitted != c.omitted || err != nil {
			t.Errorf("%s: %+v, %v", name, end, err)
		}
	}
}

// A full disk costs output and nothing else.
func TestDiskFull(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		longtest.Missing(t, "kernel", err)
	}
	d, path := create(t, spool.Limits{})
	if err := os.Symlink("/dev/full", filepath.Join(path, attempt(1).String())); err != nil {
		t.Fatal(err)
	}
	w := d.Writer(attempt(1))
	w.Write(spool.Stdout, []byte("lost"))
	w.Write(spool.Stdout, []byte("lost"))
	if truncated, err := w.Close(); !truncated || err == nil {
		t.Error(truncated, err)
	}
	if _, err := os.Lstat(filepath.Join(path, attempt(1).String())); err == nil {
		t.Error("an empty file hides the end of the output that the state has")
	}
}

func TestOldestAreDeletedFirst(t *testing.T) {
	d, path := create(t, spool.Limits{Total: 3 * 4096})
	running := d.Writer(attempt(100))
	defer running.Close()
	running.Write(spool.Stdout, []byte("x"))
	for i := range 10 {
		w := d.Writer(attempt(i + 1))
		w.Write(spool.Stdout, []byte("x"))
		w.Close()
	}
	left := func() (names []string) {
		entries, _ := os.ReadDir(path)
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}
	if got := strings.Join(left(), " "); got != "10.0.1 100.0.1 8.0.1 9.0.1" {
		t.Error(got)
	}
	// Another writer finds the existing files, their ages, and which are being written.
	old := time.Now().Add(-time.Hour)
	if err := os.Mkdir(filepath.Join(path, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"8.0.1", "10.0.1", "100.0.1", "lost+found"} {
		if err := os.Chtimes(filepath.Join(path, name), old, old); err != nil {
			t.Fatal(err)
		}
	}
	again, err := spool.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	again.Limit(spool.Limits{Total: 2 * 4096})
	if got := strings.Join(left(), " "); got != "100.0.1 9.0.1 lost+found" {
		t.Error(got)
	}
	running.Close()
	again.Limit(spool.Limits{Age: time.Minute})
	if got := strings.Join(left(), " "); got != "9.0.1 lost+found" {
		t.Error(got)
	}
}

func TestFollow(t *testing.T) {
	d, path := create(t, spool.Limits{})
	var runs atomic.Bool
	runs.Store(true)
	s := spool.Open(path, func(execution.AttemptID) bool { return runs.Load() })
	heard := make(chan string, 100)
	type result struct {
		end spool.End
		err error
	}
	done := make(chan result, 1)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	follow := func(a execution.AttemptID) {
		end, err := s.Follow(ctx, a, spool.Any, 0, func(r spool.Record) error { heard <- string(r.Data); return nil })
		done <- result{end, err}
	}
	go follow(attempt(1)) // before there is anything
	w := d.Writer(attempt(1))
	for _, said := range []string{"one", "two"} {
		w.Write(spool.Stdout, []byte(said))
		if got := <-heard; got != said {
			t.Error(got)
		}
	}
	w.Close()
	if r := <-done; r.err != nil || !r.end.Ended {
		t.Error(r)
	}
	// The file of an attempt whose supervisor was killed has no end record.
	w = d.Writer(attempt(2))
	defer w.Close()
	w.Write(spool.Stdout, []byte("three"))
	go follow(attempt(2))
	<-heard
	runs.Store(false)
	if r := <-done; r.err != nil || !r.end.Ended {
		t.Error(r)
	}
	// One that never wrote, and one that takes too long.
	if _, err := s.Follow(ctx, attempt(3), spool.Any, 0, nil); check.CodeOf(err) != check.NotFound {
		t.Error(err)
	}
	runs.Store(true)
	cancel()
	if _, err := s.Follow(ctx, attempt(3), spool.Any, 0, nil); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestDamage(t *testing.T) {
	d, path := create(t, spool.Limits{})
	for _, content := range []string{
		"this was never written by a spool",
		"\x00.at.at.a\xff\xff\xff\xff a long record",
		"\x07.at.at.a\x00\x00\x00\x01?",
	} {
		if err := os.WriteFile(filepath.Join(path, attempt(1).String()), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := d.Reader().Tail(attempt(1), spool.Any, 1)
		if err == nil || !strings.Contains(err.Error(), "output of attempt 1.0.1 at 0: damaged") {
			t.Errorf("%q: %v", content, err)
		}
	}
	if _, err := d.Reader().Read(attempt(1), spool.Any, -1, nil); check.CodeOf(err) != check.Invalid {
		t.Error(err)
	}
	_, err := spool.Open("/dev/null", nil).Text(attempt(1), spool.Any)
	if err == nil || check.CodeOf(err) == check.NotFound {
		t.Errorf("error %v for a folder that is none", err)
	}
}

// A file that was truncated anywhere reads as a prefix of the original.
func TestTruncatedFileReadsAsPrefix(t *testing.T) {
	d, path := create(t, spool.Limits{})
	rapid.Check(t, func(rt *rapid.T) {
		w := d.Writer(attempt(1))
		var all []byte
		for _, piece := range rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 1, 200), 1, 10).Draw(rt, "pieces") {
			w.Write(spool.Stdout, piece)
			all = append(all, piece...)
		}
		w.Close()
		name := filepath.Join(path, attempt(1).String())
		info, err := os.Stat(name)
		if err != nil {
			rt.Fatal(err)
		}
		if err := os.Truncate(name, rapid.Int64Range(0, info.Size()).Draw(rt, "cut")); err != nil {
			rt.Fatal(err)
		}
		got, err := d.Reader().Tail(attempt(1), spool.Any, 1<<20)
		if err != nil || !bytes.HasPrefix(all, got) {
			rt.Fatalf("%q, %v", got, err)
		}
	})
}

func TestTail(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(0, 50).Draw(rt, "n")
		tail := spool.NewTail(n)
		var all []byte
		for _, piece := range rapid.SliceOf(rapid.SliceOf(rapid.Byte())).Draw(rt, "pieces") {
			_, _ = tail.Write(piece)
			all = append(all, piece...)
		}
		if want := all[max(0, len(all)-n):]; !bytes.Equal(tail.Bytes(), want) {
			rt.Fatalf("%q, want %q", tail.Bytes(), want)
		}
		if held := tail.Held(); held > 2*n {
			rt.Fatalf("%d bytes are held for %d", held, n)
		}
	})
}

func TestTruncationIsReported(t *testing.T) {
	for wrote, want := range map[string]bool{
		"":                     false,
		"123":                  false,
		"12345":                false,
		"123456":               true,
		"12345678901234567890": true,
	} {
		tail := spool.NewTail(10)
		_, _ = tail.Write([]byte(wrote))
		if _, truncated := tail.Show("", 5); truncated != want {
			t.Errorf("%q in 5 bytes is reported as truncated: %t", wrote, truncated)
		}
		if shown, _ := tail.Show("exit status 1", 4); string(shown) != "exit" {
			t.Errorf("%q in 4 bytes", shown)
		}
	}
}

// A record starts with the reason of the failure and ends with the tail of the output, however small
// the limit. A child of the job gets only the output.
func TestShow(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.IntRange(40, 200).Draw(rt, "n")
		wrote := rapid.StringMatching(`[a-z\n;:]{0,300}`).Draw(rt, "wrote")
		tail := spool.NewTail(300)
		_, _ = tail.Write([]byte(wrote))
		shown, truncated := tail.Show("exit status 1", n)
		own := string(spool.Written(shown))
		switch {
		case !strings.HasPrefix(string(shown), "exit status 1"), len(shown) > n:
			rt.Fatalf("%q", shown)
		case wrote == "" && string(shown) != "exit status 1\n":
			rt.Fatalf("%q", shown)
		case wrote != "" && (!strings.HasSuffix(wrote, own) || truncated != (len(own) < len(wrote))):
			rt.Fatalf("%q of %q, truncated %v", own, wrote, truncated)
		}
		if shown, _ := tail.Show("", n); !strings.HasSuffix(wrote, string(shown)) {
			rt.Fatalf("%q of a success", shown)
		}
	})
}

// A child gets the output of its parent from all members, without Orrery's own lines.
func TestWrittenByAll(t *testing.T) {
	for _, c := range []struct {
		shown     string
		succeeded bool
		want      string
	}{
		{"exit status 1\n", false, ""},
		{"exit status 1; output:\na\nexit status 2; output:\nb\n", false, "a\nb\n"},
		{"the result; output:\n42\n", true, "the result; output:\n42\n"},
		{"done\norrery: ended with the job: sleep (pid 7)\n", true, "done\n"},
		{"done\norrery: still running: sleep (pid 7)\n", true, "done\n"},
		{"orrery: sent again: the GET got no response\n{}", true, "{}"},
		{"orrery: connection refused\n", true, "orrery: connection refused\n"},
	} {
		if got := string(spool.WrittenByAll([]byte(c.shown), c.succeeded)); got != c.want {
			t.Errorf("%q of %q, want %q", got, c.shown, c.want)
		}
	}
	for shown, want := range map[string]string{
		"exit":                        "exit",
		"exit status 1; output:\na\n": "a\n",
		"a\nb; output:\nc\n":          "a\nb; output:\nc\n",
	} {
		if got := string(spool.Written([]byte(shown))); got != want {
			t.Errorf("%q of a single one with %q, want %q", got, shown, want)
		}
	}
}
