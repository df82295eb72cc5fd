package archive

import (
	"context"
	"sync"

	"github.com/orrery-scheduler/orrery"
)

const (
	// maxWriters bounds the objects of untrusted callers that a server has in memory.
	maxWriters = 16

	// maxQueued bounds the requests of one such caller. It is twice what a member sends at a time, as those of a
	// broken link may linger.
	maxQueued = 8
)

var errBusy = orrery.Errorf(orrery.Unavailable, "too many writes to the archive at once")

// writeLimiter lets maxWriters callers proceed, each with one request, so that a slow one does not hold up the others.
type writeLimiter struct {
	all chan struct{}

	mu     sync.Mutex
	queues map[string]*queue // of the callers that have a request
}

type queue struct {
	head   chan struct{}
	length int
}

func newWriteLimiter() *writeLimiter {
	return &writeLimiter{all: make(chan struct{}, maxWriters), queues: map[string]*queue{}}
}

// take waits until the caller may write. The caller calls done when the write has ended.
func (l *writeLimiter) take(ctx context.Context, caller string) (done func(), err error) {
	head, length := l.count(caller, +1)
	if length <= maxQueued && enter(ctx, head) {
		if enter(ctx, l.all) {
			return func() { <-l.all; <-head; l.count(caller, -1) }, nil
		}
		<-head
	}
	l.count(caller, -1)
	return nil, errBusy
}

// count changes the length of a caller's queue.
func (l *writeLimiter) count(caller string, by int) (head chan struct{}, length int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.queues[caller]
	if q == nil {
		q = &queue{head: make(chan struct{}, 1)}
		l.queues[caller] = q
	}
	q.length += by
	if q.length == 0 {
		delete(l.queues, caller)
	}
	return q.head, q.length
}

func enter(ctx context.Context, semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
