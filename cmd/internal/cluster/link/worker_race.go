package link

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// A frozen member still accepts connections, so a balancer keeps choosing it. While a request has no answer, a worker
// therefore sends copies beside it, which may reach other members.
const (
	// minStagger is the time between copies. A dial across an ocean, with TLS, takes less.
	minStagger = time.Second

	// maxCopies is how many are open beside the first try. Each takes two connections of the balancer.
	maxCopies = 2

	// slowLasts is how long a slow answer delays the copies of later requests: longer than any pause between tries.
	slowLasts = 3 * maxPauseIfFailed
)

// stagger is what one request teaches the next about the line. The zero value is ready for use.
type stagger struct {
	took time.Duration
	at   time.Time
}

// interval returns the time between the copies of the next request.
func (s *stagger) interval() time.Duration {
	if time.Since(s.at) > slowLasts {
		return minStagger
	}
	return max(minStagger, 2*s.took)
}

// record notes how long an answer took.
func (s *stagger) record(took time.Duration) { *s = stagger{took, time.Now()} }

// holdBack makes the next request go without copies.
func (s *stagger) holdBack() { s.record(dialTimeout) }

// outcome is how one try of a request has ended.
type outcome[T any] struct {
	value    T
	refused  *refusal
	took     time.Duration
	first    bool
	timedOut bool
}

// race returns the first result of try or of its copies, within dialTimeout. Copies only help: the first try has all
// the time, and their temporary failures do not end it. discard gets each success that is not returned.
func race[T any](
	ctx context.Context, s *stagger, try func(context.Context) (T, *refusal), discard func(T),
) (T, *refusal) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes, over := make(chan outcome[T]), make(chan struct{})
	defer close(over)
	run := func(timeout time.Duration, first bool) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		value, refused := try(ctx)
		timedOut := refused != nil && errors.Is(ctx.Err(), context.DeadlineExceeded)
		select {
		case outcomes <- outcome[T]{value, refused, time.Since(began), first, timedOut}:
		case <-over:
			if refused == nil {
				discard(value)
			}
		}
	}
	every := s.interval()
	due := time.NewTicker(every)
	defer due.Stop()
	go run(dialTimeout, true)

	var answered *refusal // to a copy; it says more than a timeout
	for {
		select {
		case <-due.C:
			go run(maxCopies*every, false)
		case o := <-outcomes:
			switch {
			case o.refused != nil && ctx.Err() != nil:
				return o.value, o.refused
			case o.timedOut && o.first:
				*s = stagger{}
				if every < dialTimeout && answered == nil { // the copies may have filled a narrow line
					s.holdBack()
				}
				return o.value, cmp.Or(answered, o.refused)
			case o.timedOut:
			case o.first || o.refused == nil || !o.refused.isTemporary():
				s.record(o.took)
				return o.value, o.refused
			default:
				answered = o.refused
			}
		}
	}
}

// hasRoomForCopies reports whether the line is known to be fast enough for copies, and works. A dial that has timed
// out is then no reason to go without them, which could cost another dialTimeout on a frozen member.
func (w *Worker) hasRoomForCopies() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fastestDial < slowTrip && len(w.up()) > 0
}
