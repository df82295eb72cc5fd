package notify

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// failuresUntilPause is the number of consecutive failures after which a receiver is paused.
	failuresUntilPause = 3

	// firstPause is doubled each time up to maxPause: a receiver that is gone costs one request a
	// minute, however many notifications it should get.
	firstPause = time.Second
	maxPause   = time.Minute

	// maxRetryAfter is the longest pause that a receiver may request.
	maxRetryAfter = time.Hour

	// maxReceivers bounds the number of failing receivers that are remembered.
	maxReceivers = 1000
)

// receivers is a circuit breaker for each failing receiver, so that it does not block working ones.
// A receiver is a scheme, host and port, or a single URL there: if the host answers, an error only
// concerns the URL.
type receivers struct {
	now func() time.Time

	mu      sync.Mutex
	failing map[string]*breaker
}

type breaker struct {
	failures int       // consecutive
	until    time.Time // end of the pause
	lastErr  error     // the last failure
}

func newReceivers() *receivers {
	return &receivers{now: time.Now, failing: map[string]*breaker{}}
}

// pausedError means that a receiver is paused.
type pausedError struct {
	name     string
	wait     time.Duration // until the next request is allowed
	failures int
	lastErr  error
}

func (e *pausedError) Error() string {
	return fmt.Sprintf("%s is paused for another %s after %d failures; last error: %v",
		e.name, e.wait.Round(time.Millisecond), e.failures, e.lastErr)
}

func (e *pausedError) delay() time.Duration { return e.wait }

// admit returns a [pausedError] if a receiver is paused. After a pause, only one of several requests
// is admitted. The ticket is for [receivers.record].
func (r *receivers) admit(name string) (ticket int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failing := r.failing[name]
	if failing == nil {
		return 0, nil
	}
	if failing.failures >= failuresUntilPause {
		if pause := failing.until.Sub(r.now()); pause > 0 {
			return 0, &pausedError{name, pause, failing.failures, failing.lastErr}
		}
		failing.until = r.now().Add(requestTimeout)
	}
	return failing.failures, nil
}

// record records the result of a request; a nil error means success. pause is what the receiver
// requested, or 0. It reports whether the receiver has started to fail, or works again. Failures of
// requests from before a pause are ignored.
func (r *receivers) record(name string, ticket int, err error, pause time.Duration) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failing := r.failing[name]
	if err == nil {
		delete(r.failing, name)
		return failing != nil && failing.failures >= failuresUntilPause
	}
	if failing == nil {
		if len(r.failing) >= maxReceivers {
			clear(r.failing) // they will be detected again
		}
		failing = &breaker{}
		r.failing[name] = failing
	}
	if failing.failures >= failuresUntilPause && ticket < failing.failures {
		return false
	}
	failing.failures++
	failing.lastErr = err
	changed = failing.failures == failuresUntilPause
	if pause > 0 {
		changed = failing.failures <= failuresUntilPause
		failing.failures = max(failing.failures, failuresUntilPause)
	}
	if over := failing.failures - failuresUntilPause; over >= 0 {
		failing.until = r.now().Add(max(min(firstPause<<min(over, 20), maxPause), min(pause, maxRetryAfter)))
	}
	return changed
}

const (
	// batchWindow is the time after a message during which others with the same cause are
	// collected for the next one.
	batchWindow = time.Minute

	// batchRetry is the retry delay while a message is being sent.
	batchRetry = time.Second

	// recoveryDelay delays the report of a recovery: the failure may have been batched, and must
	// arrive first.
	recoveryDelay = batchWindow + 5*time.Second

	// batchTTL exceeds any pause of a notification that will be retried.
	batchTTL = 10 * time.Minute

	// maxBatches is the number above which finished batches are removed.
	maxBatches = 1000
)

// batcher combines executions that end with the same cause within a minute. The first execution is
// reported immediately. The others stay in the outbox until a message reports them, so none is lost
// when the leader changes.
type batcher struct {
	now func() time.Time

	mu      sync.Mutex
	batches map[string]*batch // by receiver and cause
}

type batch struct {
	until   time.Time         // the earliest time for another message
	sending []uint64          // notifications in the current message; nil: there is none
	waiting map[uint64]string // a line for each notification in the next message
	sent    map[uint64]bool   // sent in a batch, but not yet confirmed to the Notifier
}

func newBatcher() *batcher { return &batcher{now: time.Now, batches: map[string]*batch{}} }

// batchedError means that a notification waits for its batch.
type batchedError struct{ wait time.Duration }

func (e *batchedError) Error() string {
	return fmt.Sprintf("batched with others; will be sent in %s", e.wait.Round(time.Second))
}
func (e *batchedError) delay() time.Duration { return e.wait }

// join adds a notification. If a message has already reported it, sent is true. A [batchedError] says
// when to retry. Otherwise the caller must send a message now, with the returned lines about the
// other notifications, and then call finish.
func (b *batcher) join(key string, id uint64, line string) (others []string, sent bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	set := b.set(key)
	wait := set.until.Sub(b.now())
	switch {
	case set.sent[id]:
		delete(set.sent, id)
		return nil, true, nil
	case set.sending != nil || wait > 0:
		set.waiting[id] = line
		return nil, false, &batchedError{max(wait, batchRetry)}
	}
	delete(set.waiting, id)
	set.sending = []uint64{id}
	for _, other := range slices.Sorted(maps.Keys(set.waiting)) {
		set.sending = append(set.sending, other)
		others = append(others, set.waiting[other])
	}
	return others, false, nil
}

// finish records the result of a message that join let the caller send.
func (b *batcher) finish(key string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	set := b.set(key)
	sent := set.sending
	set.sending = nil
	if !ok || len(sent) == 0 {
		return
	}
	set.until = b.now().Add(batchWindow)
	for _, id := range sent {
		delete(set.waiting, id)
		set.sent[id] = true
	}
}

// confirm forgets a sent notification once its caller knows the result.
func (b *batcher) confirm(key string, id uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.set(key).sent, id)
}

func (b *batcher) set(key string) *batch {
	if len(b.batches) >= maxBatches {
		maps.DeleteFunc(b.batches, func(_ string, s *batch) bool {
			return s.sending == nil && b.now().Sub(s.until) > batchTTL
		})
	}
	set := b.batches[key]
	if set == nil {
		set = &batch{until: b.now(), waiting: map[uint64]string{}, sent: map[uint64]bool{}}
		b.batches[key] = set
	}
	return set
}
