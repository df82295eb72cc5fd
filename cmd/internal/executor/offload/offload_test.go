package offload

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// memory is an archive that can fail.
type memory struct {
	archive.Bucket // nil: ranges are not read
	t              *testing.T

	mu      sync.Mutex
	objects map[string][]byte
	err     error // of every call
	writes  bool  // a Put that fails takes effect
	gets    int
}

func (m *memory) fail(err error, writes bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = err
	m.writes = writes
}

func (m *memory) Put(_ context.Context, name string, body io.ReadSeeker) error {
	data, _ := io.ReadAll(body)
	if _, err := remote.accept(name, data); err != nil {
		m.t.Errorf("a server would refuse it: %v", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if was, exists := m.objects[name]; exists && !bytes.Equal(was, data) {
		m.t.Errorf("%s gets other content", name)
	}
	if m.err == nil || m.writes {
		m.objects[name] = data
	}
	return m.err
}

func (m *memory) Get(_ context.Context, name string) (io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gets++
	return io.NopCloser(bytes.NewReader(m.objects[name])), m.err
}

func (m *memory) List(_ context.Context, folder string) ([]archive.Object, error) {
	all, err := m.below(folder)
	for i := range all {
		all[i].Name = strings.SplitAfter(all[i].Name, "/")[0]
	}
	return slices.Compact(all), err
}

func (m *memory) below(folder string) (listed []archive.Object, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.objects)) {
		if rest, ok := strings.CutPrefix(name, folder); ok {
			listed = append(listed, archive.Object{Name: rest})
		}
	}
	return listed, m.err
}

func (m *memory) Walk(_ context.Context, folder, after string) ([]archive.Object, error) {
	all, err := m.below(folder)
	all = slices.DeleteFunc(all, func(o archive.Object) bool { return o.Name <= after })
	return all[:min(len(all), archive.WalkPage)], err
}

// world is a member with one attempt, on a fake clock.
type world struct {
	*testing.T
	*Sender
	archive *memory
	relay   archive.Bucket // through which it sends; nil: none
	dir     string
	spool   *spool.Dir
	writer  *spool.Writer
	stop    func()
}

var (
	id     = execution.AttemptID{Execution: 42, N: 1}
	cut    = execution.Result{Truncated: true}
	errOff = errors.New("the bucket is away")
)

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, archive: &memory{t: t, objects: map[string][]byte{}}, dir: t.TempDir(), stop: func() {}}
		var err error
		w.spool, err = spool.Create(filepath.Join(w.dir, "spool"))
		w.must(err)
		w.writer = w.spool.Writer(id)
		w.restart(false)
		defer func() { w.stop() }()
		w.Started(id, 0, time.Now())
		test(w)
	})
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// restart replaces the sender, as a restart of the agent does.
func (w *world) restart(stillRuns bool) {
	w.stop()
	s, err := NewSender(SenderConfig{
		Member:  "w1",
		Dir:     filepath.Join(w.dir, "unsent"),
		Spool:   w.spool.Reader(),
		Archive: cmp.Or[archive.Bucket](w.relay, w.archive),
		Every:   time.Minute,
		Log:     slog.New(slog.DiscardHandler),

		PackEvery: packEvery,
	})
	w.must(err)
	w.Sender = s
	if stillRuns {
		s.Started(id, 0, time.Time{})
	}
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	w.stop = func() { cancel(); running.Wait() }
	synctest.Wait()
}

// write writes to stdout, and lets time pass.
func (w *world) write(text string, then time.Duration) {
	w.writer.Write(spool.Stdout, []byte(text))
	time.Sleep(then)
	synctest.Wait()
}

func (w *world) end(r execution.Result) {
	_, err := w.writer.Close()
	w.must(err)
	w.Ended(id, r)
	synctest.Wait()
}

func (w *world) names() []string {
	w.archive.mu.Lock()
	defer w.archive.mu.Unlock()
	return slices.Sorted(maps.Keys(w.archive.objects))
}

// zcat returns what `zcat *.gz` prints.
func (w *world) zcat() string {
	var all []byte
	for _, name := range w.names() {
		data, _ := archive.Read(w.Context(), w.archive, name, maxObject)
		all = append(all, data...)
	}
	if len(all) == 0 {
		return ""
	}
	r, err := gzip.NewReader(bytes.NewReader(all))
	w.must(err)
	text, err := io.ReadAll(r)
	w.must(err)
	return string(text)
}

func (w *world) reader() *Reader { return NewReader(filepath.Join(w.dir, "copies"), w.archive) }

// read returns the archived text, and what is missing.
func (w *world) read(tail string) (text, missing string) {
	w.Helper()
	o, err := w.reader().Open(w.Context(), Origin{Member: "w1"}, id, Period{}, []byte(tail))
	w.must(err)
	defer o.Close()
	_, err = o.Read(id, spool.Any, 0, func(r spool.Record) error { text += string(r.Data); return nil })
	w.must(err)
	return text, o.Missing()
}

// equalsSpool checks that the archive has every record of the spool, and that nothing is left to send.
func (w *world) equalsSpool() {
	w.Helper()
	o, err := w.reader().Open(w.Context(), Origin{Member: "w1"}, id, Period{}, nil)
	w.must(err)
	defer o.Close()
	records := func(s *spool.Spool) (all []spool.Record) {
		w.must(s.Stored(id, 0, func(r spool.Record) bool { all = append(all, r); return true }))
		return all
	}
	if got, want := records(o.Spool), records(w.spool.Reader()); !reflect.DeepEqual(got, want) || o.Missing() != "" {
		w.Errorf("%d records in the archive differ from %d in the spool; missing: %s", len(got), len(want), o.Missing())
	}
	if notes, _ := readNotes(w.cfg.Dir); len(notes) > 0 || w.Backlog().Open > 0 {
		w.Errorf("left to send: %v, %+v", notes, w.Backlog())
	}
}

func TestOutputIsSentEveryMinuteAndAtTheEnd(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one\n", 59*time.Second)
		if w.zcat() != "" {
			w.Error("sent before a minute has passed")
		}
		w.write("two\n", time.Second)
		if w.zcat() != "one\ntwo\n" {
			w.Errorf("after a minute: %q", w.zcat())
		}
		w.write("", time.Hour)
		if len(w.names()) != 1 || w.Backlog().Waiting > 0 {
			w.Errorf("after an hour of silence: %v, %+v", w.names(), w.Backlog())
		}
		w.writer.Write(spool.Stderr, []byte("three\xff"))
		w.writer.Failed("exit status 1")
		w.end(execution.Result{})
		if w.zcat() != "one\ntwo\nthree\xff" {
			w.Errorf("at the end: %q", w.zcat())
		}
		w.equalsSpool()
	})
}

func TestOutputIsSentWithAnyResult(t *testing.T) {
	for name, result := range map[string]execution.Result{
		"it fits":                {Output: []byte("exit status 1; output:\ntext\xff")},
		"the record cuts it":     {Output: make([]byte, execution.MaxOutputTail+1)},
		"the supervisor cut it":  cut,
		"the supervisor is gone": {Reason: execution.ReasonRestarted},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.write("text", time.Second)
				w.writer.Write(spool.Stderr, []byte("\xff"))
				w.writer.Failed("exit status 1")
				w.end(result)
				w.equalsSpool()
			})
		})
	}
}

func TestLongOutputIsSentInRanges(t *testing.T) {
	for name, c := range map[string]struct{ size, writes int }{
		"large records": {1 << 20, 9},
		"many records":  {1, 50_000},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				for i := range c.writes {
					w.writer.Write(spool.Stdout+spool.Stream(i%2), bytes.Repeat([]byte{byte(i)}, c.size))
				}
				w.write("", time.Minute)
				if len(w.names()) < 3 || len(w.zcat()) != c.size*c.writes {
					w.Errorf("%d bytes in %v", len(w.zcat()), w.names())
				}
				w.end(cut)
				w.equalsSpool()
			})
		})
	}
}

// A write may succeed although its answer is lost. No range is sent twice with another end, also after a restart.
func TestOutputWaitsThroughFailuresAndRestarts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one\n", time.Minute)
		w.archive.fail(errOff, true)
		w.write("two\n", time.Minute)
		began := time.Now()
		w.write("three\n", time.Hour)
		w.restart(true)
		w.write("four\n", time.Hour)
		w.end(cut)
		w.restart(false)
		if b := w.Backlog(); b.Waiting != 1 || !b.Since.Equal(began) {
			w.Errorf("%+v; want one since %v", b, began)
		}
		w.write("", 2*time.Hour)
		w.archive.fail(nil, false)
		w.write("", longestPause)
		if w.zcat() != "one\ntwo\nthree\nfour\n" {
			w.Errorf("%q in %v", w.zcat(), w.names())
		}
		w.equalsSpool()
	})
}

func TestAFileWithoutAnEndGetsOne(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one\n", time.Minute)
		w.write("two\n", 0)
		w.restart(false) // the machine has restarted, and the attempt is gone
		if text, missing := w.read(""); text != "one\ntwo\n" || missing != "" || w.Backlog().Open > 0 {
			w.Errorf("%q, missing %q, left %+v", text, missing, w.Backlog())
		}
	})
}

func TestDroppedOutputIsCountedAndReportedToReaders(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one", time.Minute)
		w.archive.fail(errOff, false)
		w.write("two", 0)
		w.end(cut)
		w.must(w.spool.Reader().Remove(id))
		w.write("", 5*time.Minute)
		if w.Backlog().Dropped != 1 {
			w.Errorf("while the archive is away: %+v", w.Backlog())
		}
		w.archive.fail(nil, false)
		w.write("", longestPause)
		const why = "w1 dropped the rest before it reached the archive"
		text, missing := w.read("wo")
		if missing != why ||
			text != "one\norrery: "+why+"\norrery: the end of the output, as stored by the cluster:\nwo" {
			w.Errorf("%q, missing %q", text, missing)
		}
		if b := w.Backlog(); b.Dropped != 1 || b.Open != 0 {
			w.Errorf("afterwards: %+v", b)
		}
	})
}

func TestOutputDoesNotWaitForAnArchiveThatWasTurnedOff(t *testing.T) {
	inWorld(t, func(w *world) {
		w.archive.fail(archive.ErrNoArchive, false)
		w.write("one", 0)
		w.end(cut)
		w.restart(false)
		if w.Backlog() != (Backlog{}) {
			w.Errorf("%+v", w.Backlog())
		}
	})
}

func TestBadObjectsAreNamedAndTheRestIsRead(t *testing.T) {
	flip := func(at int) func([]byte) []byte {
		return func(data []byte) []byte { data[(at+len(data))%len(data)] ^= 1; return data }
	}
	for name, c := range map[string]struct {
		spoil func([]byte) []byte // nil: delete it
		want  string
	}{
		"deleted":       {nil, "is missing in the archive"},
		"empty":         {func([]byte) []byte { return nil }, "is damaged"},
		"cut":           {func(data []byte) []byte { return data[:len(data)-1] }, "is damaged"},
		"a wrong table": {flip(23), "is damaged"},
		"a wrong text":  {flip(-6), "is damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.write("one\n", time.Minute)
				w.write("two\n", time.Minute)
				w.write("three\n", 0)
				w.end(cut)
				second := w.names()[1]
				if c.spoil == nil {
					delete(w.archive.objects, second)
				} else {
					w.archive.objects[second] = c.spoil(w.archive.objects[second])
				}
				text, missing := w.read("unused")
				if !strings.HasPrefix(missing, second) ||
					!strings.Contains(missing, c.want) ||
					text != "one\norrery: "+missing+"\nthree\n" {
					w.Errorf("%q, missing %q", text, missing)
				}
			})
		})
	}
}

func TestOverlappingRangesAreJoined(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one\n", time.Minute)
		w.write("two\n", time.Minute)
		w.write("three\n", 0)
		w.must(os.RemoveAll(w.cfg.Dir))
		w.restart(true)
		w.write("four\n", 0)
		w.end(cut)
		if text := w.zcat(); strings.Count(text, "one") != 2 {
			w.Fatalf("nothing overlaps in %q", text)
		}
		w.equalsSpool()
	})
}

func TestCopiesAreReusedAndBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("one\n", 0)
		w.end(cut)
		r, name := w.reader(), w.names()[0]
		open := func(member string) *Output {
			w.archive.objects[strings.Replace(name, "w1", member, 1)] = w.archive.objects[name]
			o, err := r.Open(w.Context(), Origin{Member: member}, id, Period{}, nil)
			w.must(err)
			return o
		}
		inUse := open("w1")
		open("w1").Close()
		if w.archive.gets != 1 {
			w.Errorf("read %d times", w.archive.gets)
		}
		for i := range 2 * maxCopies {
			open(fmt.Sprint("m", i)).Close()
		}
		if text, err := inUse.Tail(id, spool.Any, 10); string(text) != "one\n" {
			w.Errorf("a copy in use has %q, %v", text, err)
		}
		inUse.Close()
		if files, _ := os.ReadDir(r.dir); len(files) != maxCopies {
			w.Errorf("%d copies", len(files))
		}
		if _, err := r.Open(w.Context(), Origin{Member: "other"}, id, Period{}, nil); check.CodeOf(err) != check.NotFound {
			w.Errorf("without objects: %v", err)
		}
	})
}

func FuzzDecode(f *testing.F) {
	var o object
	o.add(spool.Record{Stream: spool.Stdout, Data: []byte("text")}.From(0))
	o.add(spool.EndRecord(time.Unix(1, 0)).From(o.to))
	data, _ := o.encode()
	f.Add(data, o.to)
	f.Fuzz(func(t *testing.T, data []byte, to int64) {
		if c, err := decode(span{0, to}, data); err == nil && to > 0 && c.records[len(c.records)-1].Next != to {
			t.Errorf("the records end at %d, not at %d", c.records[len(c.records)-1].Next, to)
		}
	})
}
