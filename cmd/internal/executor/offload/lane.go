package offload

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// parallel is the number of requests at a time, which hides the latency of a bucket.
	parallel = 4

	// After a failure a lane pauses, each time twice as long. The longest pause is well below a minute, so that
	// little output is at risk once the archive is back.
	firstPause, longestPause = 250 * time.Millisecond, 15 * time.Second
)

// lane sends one kind of objects. Ranges and packs have one each, so that neither waits for the other.
type lane struct {
	wake  chan struct{} // something may be due
	hurry chan struct{} // likewise, and it ends a pause
}

// round sends what is due. It reports whether anything was, and when more will be; zero: only after a signal.
type round func(context.Context) (sent bool, next time.Time, err error)

func newLane() lane { return lane{wake: make(chan struct{}, 1), hurry: make(chan struct{}, 1)} }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run repeats a round until ctx ends.
func (l lane) run(ctx context.Context, log *slog.Logger, send round) {
	var pause time.Duration
	for {
		sent, next, err := send(ctx)
		wake, timer := l.wake, (<-chan time.Time)(nil)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			if pause == 0 {
				log.Warn("cannot send output to the archive: it waits on this member", "error", err)
			}
			pause = min(max(2*pause, firstPause), longestPause)
			wake, timer = nil, time.After(pause)
		case sent:
			if pause > 0 {
				log.Info("output is sent to the archive again")
			}
			pause = 0
			continue
		case !next.IsZero():
			timer = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return
		case <-l.hurry:
		case <-wake:
		case <-timer:
		}
	}
}

// inParallel calls do for each element, and stops at the first failure.
func inParallel[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	return inParallelUpTo(ctx, parallel, all, do)
}

// inParallelUpTo is [inParallel] with at most n calls at a time.
func inParallelUpTo[T any](ctx context.Context, n int, all []T, do func(context.Context, T) error) error {
	var taken atomic.Int64
	var failed atomic.Pointer[error]
	var calls sync.WaitGroup
	for range min(n, len(all)) {
		calls.Go(func() {
			for i := int(taken.Add(1)); i <= len(all) && failed.Load() == nil; i = int(taken.Add(1)) {
				if err := do(ctx, all[i-1]); err != nil {
					failed.Store(&err)
				}
			}
		})
	}
	calls.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}
