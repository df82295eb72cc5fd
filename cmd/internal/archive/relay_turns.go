package archive

import (
	"context"
	"sync"

	"github.com/orrery-scheduler/orrery"
)

const (
	// maxTurns bounds the objects of untrusted callers that a server has in memory.
	maxTurns = 16

	// maxQueued bounds the requests of one such caller. It is twice what a member sends at a time, as those of a
	// broken link may linger.
	maxQueued = 8
)

var errBusy = orrery.Errorf(orrery.Unavailable, "too many writes to the archive at once")

// turns lets maxTurns callers proceed, each with one request, so that a slow one does not hold up the others.
type turns struct {
	all chan struct{}

	mu     sync.Mutex
	queues map[string]*queue // of the callers that have a request
}

type queue struct {
	head   chan struct{}
	length int
}

func newTurns() *turns {
	return &turns{all: make(chan struct{}, maxTurns), queues: map[string]*queue{}}
}

// take waits for a turn, which done ends.
func (t *turns) take(ctx context.Context, caller string) (done func(), err error) {
	head, length := t.count(caller, +1)
	if length <= maxQueued && enter(ctx, head) {
		if enter(ctx, t.all) {
			return func() { <-t.all; <-head; t.count(caller, -1) }, nil
		}
		<-head
	}
	t.count(caller, -1)
	return nil, errBusy
}

// count changes the length of a caller's queue.
func (t *turns) count(caller string, by int) (head chan struct{}, length int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[caller]
	if q == nil {
		q = &queue{head: make(chan struct{}, 1)}
		t.queues[caller] = q
	}
	q.length += by
	if q.length == 0 {
		delete(t.queues, caller)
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
