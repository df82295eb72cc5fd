package offload

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// runAgain starts the world's attempt again, as one of the execution with a stamp.
func (w *world) runAgain(createdNs int64) {
	w.Started(id, createdNs, time.Now())
	w.writer = w.spool.Writer(id).OfExecution(createdNs)
	w.writer.RemoveStale()
}

// wantOf checks the whole output that the archive has for the execution with a stamp.
func (w *world) wantOf(createdNs int64, want string) {
	w.Helper()
	r := NewReader(w.TempDir(), w.archive)
	o, err := r.Open(w.Context(), Origin{Member: "w1"}, id, Period{createdNs: createdNs}, nil)
	w.must(err)
	defer o.Close()
	if got, err := o.Tail(id, spool.Any, 1000); string(got) != want {
		w.Errorf("the execution of %d has %q, %v; want %q", createdNs, got, err, want)
	}
}

func TestEachExecutionWithAnIDGetsItsOwnOutput(t *testing.T) {
	for _, short := range []bool{false, true} {
		inWorld(t, func(w *world) {
			texts := map[int64]string{1: "one", 2: "another"}
			for createdNs, text := range texts {
				w.runAgain(createdNs)
				w.write(text, 0)
				w.end(execution.Result{Output: []byte(text), Truncated: !short})
				w.write("", time.Minute)
			}
			for createdNs, text := range texts {
				w.wantOf(createdNs, text)
			}
		})
	}
}

func TestOutputWithoutAStampIsReadForAnyExecution(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("of 1.2.0", 0)
		w.end(cut)
		w.wantOf(1, "of 1.2.0")
	})
}

func TestAnAttemptDoesNotContinueTheRangesOfAnEarlierOneWithItsID(t *testing.T) {
	inWorld(t, func(w *world) {
		w.runAgain(1)
		w.write("sent", 2*time.Minute)
		w.archive.fail(errOff, false)
		w.write("waits", 0)
		w.end(cut)
		w.runAgain(2)
		w.archive.fail(nil, false)
		w.write("all of the second execution's output", 0)
		w.end(cut)
		w.write("", time.Minute)
		w.wantOf(2, "all of the second execution's output")
	})
}
