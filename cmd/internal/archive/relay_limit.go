package archive

import (
	"context"
	"sync"

	weighted "golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	// maxReceived bounds the bytes of untrusted callers that a server has in memory: sixteen of the largest objects, or
	// hundreds of those that slow lines bring.
	maxReceived = 80 << 20

	// maxWriters bounds those of their objects that it inflates and stores at a time.
	maxWriters = 16

	// maxQueued bounds the requests of one such caller. It is twice what a member sends at a time, as those of a
	// broken link may linger.
	maxQueued = 8
)

var errBusy = check.Errorf(check.Unavailable, "too many writes to the archive at once")

// writeLimiter lets each caller proceed with one request, so that a slow one does not hold up the others.
type writeLimiter struct {
	memory  *weighted.Weighted
	writers chan struct{}

	mu     sync.Mutex
	queues map[string]*queue // of the callers that have a request
}

type queue struct {
	head   chan struct{}
	length int
}

func newWriteLimiter() *writeLimiter {
	return &writeLimiter{
		memory:  weighted.NewWeighted(maxReceived),
		writers: make(chan struct{}, maxWriters),
		queues:  map[string]*queue{},
	}
}

// receive waits until the caller may send an object of a size. The caller calls done when the request has ended.
func (l *writeLimiter) receive(ctx context.Context, caller string, size int64) (done func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, callerTimeout)
	defer cancel()
	head, length := l.count(caller, +1)
	if length <= maxQueued && enter(ctx, head) {
		if l.memory.Acquire(ctx, size) == nil {
			return func() { l.memory.Release(size); <-head; l.count(caller, -1) }, nil
		}
		<-head
	}
	l.count(caller, -1)
	return nil, errBusy
}

// write waits until an object that was received may be checked and stored. The caller calls done after that.
func (l *writeLimiter) write(ctx context.Context) (done func(), err error) {
	if !enter(ctx, l.writers) {
		return nil, errBusy
	}
	return func() { <-l.writers }, nil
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

func enter(ctx context.Context, slots chan<- struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
