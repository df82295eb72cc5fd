package offload

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

const packEvery = 5 * time.Second

// call ends an attempt that has no file, such as an HTTP call.
func (w *world) call(id int) {
	a := execution.AttemptID{Execution: execution.ID(id), N: 1}
	w.Ended(a, execution.Result{Output: fmt.Append(nil, "response ", id), Finished: time.Now()})
	synctest.Wait()
}

func TestShortOutputsShareRequests(t *testing.T) {
	inWorld(t, func(w *world) {
		const calls, pace = 3000, 10 * time.Millisecond
		for i := range calls {
			w.call(1000 + i)
			if i < savedTurns && w.Backlog().Waiting > 0 {
				w.Fatalf("call %d of a quiet member waits", i)
			}
			time.Sleep(pace)
		}
		w.write("", packEvery)
		most := savedTurns + 1 + int(calls*pace/packEvery) + calls/shelfSize
		if n := len(w.names()); n > most || w.Backlog().Waiting > 0 {
			w.Errorf("%d objects, want up to %d; left: %+v", n, most, w.Backlog())
		}
		r := w.reader()
		for i := 1000; i < 1000+calls; i += 13 {
			a := execution.AttemptID{Execution: execution.ID(i), N: 1}
			o, err := r.OpenShort(w.Context(), Origin{Member: "w1"}, a, Period{})
			w.must(err)
			if text, _ := o.Tail(a, spool.Stdout, 100); string(text) != fmt.Sprint("response ", i) {
				w.Errorf("%v has %q", a, text)
			}
			o.Close()
		}
		if w.archive.gets > len(w.names()) {
			w.Errorf("%d reads of %d objects", w.archive.gets, len(w.names()))
		}
	})
}

func TestPacksWaitThroughLostAnswersAndRestarts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.archive.fail(errOff, true)
		for i := range 30 {
			w.call(100 + i)
			time.Sleep(time.Second)
		}
		drafts, _ := filepath.Glob(filepath.Join(w.cfg.Dir, "pack_*"))
		lines, _ := os.ReadFile(drafts[0])
		w.must(os.WriteFile(drafts[0], append(lines, `{"attempt":"torn`...), 0o600))
		w.restart(false)
		if b := w.Backlog(); b.Waiting != 31 {
			w.Errorf("after the restart: %+v", b)
		}
		w.archive.fail(nil, false)
		w.Flush()
		synctest.Wait()
		if b := w.Backlog(); b.Open > 0 || b.Dropped != 1 || strings.Count(w.zcat(), "response") != 30 {
			w.Errorf("%+v, and the archive has %s", b, w.zcat())
		}
	})
}

func TestWhatAProcessorHasReplacedIsNotSent(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("private", 0)
		w.end(execution.Result{Output: []byte("output in the agent's log")})
		if text, _ := w.read(""); text != "output in the agent's log" {
			w.Errorf("the archive has %q", text)
		}
	})
}

func TestADamagedPackIsNamedAndRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		w.call(int(id.Execution))
		name := w.names()[0]
		good := w.archive.objects[name]
		if _, err := remote.accept(strings.ReplaceAll(name, "42.0.1", "43.0.1"), good); err == nil {
			w.Error("a server accepts it under the name of another attempt")
		}
		w.archive.objects[name] = bytes.Repeat(good, 2)
		_, err := w.reader().Open(w.Context(), Origin{Member: "w1"}, id, Period{}, nil)
		if err == nil || !strings.Contains(err.Error(), name+" in the archive is damaged") {
			w.Errorf("reading it: %v", err)
		}
	})
}

func TestANameThatIsTakenDoesNotStopTheSender(t *testing.T) {
	inWorld(t, func(w *world) {
		w.archive.fail(check.Errorf(check.Conflict, "it has other content"), false)
		w.write("one\n", time.Minute)
		w.archive.fail(nil, false)
		w.write("two\n", 0)
		w.end(cut)
		if b := w.Backlog(); b.Open > 0 || b.Dropped != 1 || w.zcat() != "two\n" {
			w.Errorf("%+v, and the archive has %q", b, w.zcat())
		}
	})
}
