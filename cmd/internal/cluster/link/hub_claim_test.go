package link

import (
	"errors"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/lineage"
)

// startIn runs w1 with a data directory. The last incarnation is its own.
func (w *world) startIn(home string, incarnations ...uint64) *agent {
	last := len(incarnations) - 1
	return w.start(incarnations[last], &path{}, func(cfg *WorkerConfig) {
		cfg.Origin = func() lineage.Origin { return lineage.Origin{Home: home, Earlier: incarnations[:last]} }
	})
}

func TestTheOriginalKeepsItsPlaceDuringARestart(t *testing.T) {
	inWorld(t, func(w *world) {
		original := w.startIn("a", 1)
		time.Sleep(time.Minute)
		original.Leave()
		time.Sleep(time.Second)
		copied := w.startIn("b", 1, 2)
		time.Sleep(lineage.Hold - 2*pingEvery)
		w.within(2*maxPause, "links of the original", w.startIn("a", 1, 3).linked)
		if err := w.end(copied); !errors.Is(err, ErrClone) || copied.Stats().Opened > 0 {
			w.Errorf("the copy ended with %v, after %+v", err, copied.Stats())
		}
		if err := w.end(w.startIn("a", 1, 3, 4)); !errors.Is(err, ErrElsewhere) {
			w.Errorf("an image of the disk ended with %v", err)
		}
		if n := w.copies.Load(); n != 1 {
			w.Errorf("%d reports, want one for both", n)
		}
	})
}

func TestAMoveIsNoCopyUntilTheOldDirectoryReturns(t *testing.T) {
	inWorld(t, func(w *world) {
		before := w.startIn("a", 1, 2)
		time.Sleep(time.Minute)
		before.Leave()
		time.Sleep(time.Second)
		after := w.startIn("b", 1, 2, 3)
		w.within(lineage.Hold+2*maxPause, "links after a move", after.linked)
		if w.copies.Load() > 0 {
			w.Error("the move was reported")
		}
		after.Leave()
		time.Sleep(time.Hour)
		w.within(time.Second, "links of the old directory", w.startIn("a", 1, 2, 4).linked)
		if w.copies.Load() == 0 {
			w.Error("the fork was not reported")
		}
	})
}

// The original has reached s2, and its copy s1. Both are restarted whenever they exit.
func TestARestartedCopyDoesNotKeepTheOriginalOut(t *testing.T) {
	inWorld(t, func(w *world) {
		var isSplit atomic.Bool
		isSplit.Store(true)
		run := func(home, unreachable string, incarnations []uint64) *agent {
			last := len(incarnations) - 1
			return w.start(incarnations[last], &path{}, func(cfg *WorkerConfig) {
				cfg.Origin = func() lineage.Origin { return lineage.Origin{Home: home, Earlier: incarnations[:last]} }
				cfg.Proxy = func(r *http.Request) (*url.URL, error) {
					if isSplit.Load() && ServerOf(r) == unreachable {
						return nil, errors.New("unreachable")
					}
					return nil, nil
				}
			})
		}
		w.between.limp.Store(int64(10 * time.Millisecond)) // a link to s1 is up before s2 refuses
		originals, copies := []uint64{1, 2}, []uint64{1, 3}
		original := run("a", "s1", originals)
		time.Sleep(time.Minute)
		copied := run("b", "s2", copies)
		w.within(time.Second, "one link each", func() bool { return len(original.Servers()) == 1 && len(copied.Servers()) == 1 })
		isSplit.Store(false)
		for incarnation := uint64(4); !original.linked(); incarnation += 2 {
			if incarnation > 200 {
				w.Fatalf("the original has links to %v", original.Servers())
			}
			time.Sleep(time.Second)
			if len(copied.ended) > 0 {
				copies = append(copies, incarnation)
				copied = run("b", "s2", copies)
			}
			if len(original.ended) > 0 {
				originals = append(originals, incarnation+1)
				original = run("a", "s1", originals)
			}
		}
		time.Sleep(time.Minute)
		if err := w.end(copied); !errors.Is(err, ErrClone) {
			w.Errorf("the copy ended with %v", err)
		}
	})
}

func TestAnExpiryThatCannotBeStoredIsUnknown(t *testing.T) {
	for year, known := range map[int]bool{1969: false, 2040: true, 9999: false} {
		p := Profile{TrustEnds: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}.plausible()
		if p.TrustEnds.IsZero() == known {
			t.Errorf("%d has become %v", year, p.TrustEnds)
		}
	}
}
