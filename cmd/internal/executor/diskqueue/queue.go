// Package diskqueue keeps a hanging disk from blocking its users. A system call on a frozen file system or a lost cloud
// volume cannot be interrupted. So another goroutine makes the call, and the caller stops waiting after [health.Stall].
package diskqueue

import (
	"errors"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/health"
)

// ErrHangs means that one operation has taken [health.Stall], and has not returned.
var ErrHangs = errors.New("the disk does not respond")

// Queue runs disk operations one at a time, in the order in which they were added. It drops none: after a hang, they run
// late. A long queue that moves does not count as hanging. The zero value is ready for concurrent use.
type Queue struct {
	mu      sync.Mutex
	waiting []func()
	since   time.Time // when the current operation began; zero: the queue is idle
}

// Add adds an operation, and never blocks.
func (q *Queue) Add(operation func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, operation)
	if q.since.IsZero() {
		q.since = time.Now()
		go q.run()
	}
}

func (q *Queue) run() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		operation := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		q.since = time.Now()
		q.mu.Unlock()
		operation()
		q.mu.Lock()
	}
	q.since = time.Time{}
}

// Do adds an operation and returns its error. If that operation or an earlier one hangs, Do returns [ErrHangs], and the
// operation still runs later.
func (q *Queue) Do(operation func() error) error {
	done := make(chan error, 1)
	q.Add(func() { done <- operation() })
	for left := q.patience(); left > 0; left = q.patience() {
		select {
		case err := <-done:
			return err
		case <-time.After(left):
		}
	}
	return ErrHangs
}

// Wait returns nil once all operations that were added so far have run, or else [ErrHangs].
func (q *Queue) Wait() error {
	switch {
	case q.IsIdle():
		return nil
	case q.Hangs():
		return ErrHangs
	}
	return q.Do(func() error { return nil })
}

// Drain is like Wait, but outlasts any hang.
func (q *Queue) Drain() {
	done := make(chan struct{})
	q.Add(func() { close(done) })
	<-done
}

// IsIdle reports whether all operations have run.
func (q *Queue) IsIdle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.since.IsZero()
}

// Hangs reports whether the current operation has taken [health.Stall].
func (q *Queue) Hangs() bool { return q.patience() <= 0 }

// patience returns the time until the current operation counts as hanging.
func (q *Queue) patience() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.since.IsZero() {
		return health.Stall
	}
	return health.Stall - time.Since(q.since)
}
