package notify

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// failuresUntilRest is the number of consecutive failures after which a receiver is paused.
	failuresUntilRest = 3

	// firstRest is the first pause, doubled each time up to longestRest: a receiver that is
	// gone costs one request a minute, however many notifications it should get.
	firstRest   = time.Second
	longestRest = time.Minute

	// longestAsked is the longest pause that a receiver may request.
	longestAsked = time.Hour

	// receiversKept bounds the number of failing receivers that are remembered.
	receiversKept = 1000
)

// receivers tracks failing receivers, so that they do not block working ones. A receiver is a
// scheme, host and port, or a single address there: if the host answers, an error only concerns
// the address.
type receivers struct {
	now func() time.Time

	mu      sync.Mutex
	failing map[string]*receiver
}

type receiver struct {
	failures int       // consecutive
	until    time.Time // end of the pause
	why      error     // the last failure
}

func newReceivers() *receivers {
	return &receivers{now: time.Now, failing: map[string]*receiver{}}
}

// leftAlone means that a receiver is paused.
type leftAlone struct {
	name     string
	wait     time.Duration // until the next request is allowed
	failures int
	why      error
}

func (e *leftAlone) Error() string {
	return fmt.Sprintf("%s is left alone for another %s after %d failures, the last: %v", e.name, e.wait.Round(time.Millisecond), e.failures, e.why)
}

func (e *leftAlone) rest() time.Duration { return e.wait }

// admit returns a [leftAlone] if a receiver is paused. After a pause, only one of several
// requests is admitted. The ticket is for [receivers.answered].
func (r *receivers) admit(name string) (ticket int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failing := r.failing[name]
	if failing == nil {
		return 0, nil
	}
	if failing.failures >= failuresUntilRest {
		if rest := failing.until.Sub(r.now()); rest > 0 {
			return 0, &leftAlone{name, rest, failing.failures, failing.why}
		}
		failing.until = r.now().Add(requestTimeout)
	}
	return failing.failures, nil
}

// answered records the result of a request; a nil error means success. rest is the pause that
// the receiver requested, or 0. It reports whether the receiver has started to fail, or works
// again. Failures of requests from before a pause are ignored.
func (r *receivers) answered(name string, ticket int, err error, rest time.Duration) (turned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failing := r.failing[name]
	if err == nil {
		delete(r.failing, name)
		return failing != nil && failing.failures >= failuresUntilRest
	}
	if failing == nil {
		if len(r.failing) >= receiversKept {
			clear(r.failing) // they will be detected again
		}
		failing = &receiver{}
		r.failing[name] = failing
	}
	if failing.failures >= failuresUntilRest && ticket < failing.failures {
		return false
	}
	failing.failures++
	failing.why = err
	turned = failing.failures == failuresUntilRest
	if rest > 0 {
		turned = failing.failures <= failuresUntilRest
		failing.failures = max(failing.failures, failuresUntilRest)
	}
	if over := failing.failures - failuresUntilRest; over >= 0 {
		failing.until = r.now().Add(max(min(firstRest<<min(over, 20), longestRest), min(rest, longestAsked)))
	}
	return turned
}

const (
	// gatherFor is the time after a message during which others with the same cause are
	// collected for the next one.
	gatherFor = time.Minute

	// gatherRetry is the retry delay while a message is being sent.
	gatherRetry = time.Second

	// goodNewsAfter delays the report of a recovery: the failure may have been collected with
	// others, and must arrive first.
	goodNewsAfter = gatherFor + 5*time.Second

	// gatherKept exceeds any pause of a notification that will be retried.
	gatherKept = 10 * time.Minute

	// gatheringsKept is the number above which finished ones are removed.
	gatheringsKept = 1000
)

// gatherer combines executions that end with the same cause within a minute. The first is
// reported at once. The others stay in the outbox until a message reports them, so none is lost
// when the leader changes.
type gatherer struct {
	now func() time.Time

	mu   sync.Mutex
	sets map[string]*gathering // by receiver and cause
}

type gathering struct {
	until   time.Time         // the earliest time for another message
	sending []uint64          // notifications in the current message; nil: there is none
	waiting map[uint64]string // a line for each notification in the next message
	told    map[uint64]bool   // already reported, but not requested again since
}

func newGatherer() *gatherer { return &gatherer{now: time.Now, sets: map[string]*gathering{}} }

// gathered means that a notification waits to be combined with others.
type gathered struct{ wait time.Duration }

func (e *gathered) Error() string {
	return fmt.Sprintf("it is told with others in %s", e.wait.Round(time.Second))
}
func (e *gathered) rest() time.Duration { return e.wait }

// join adds a notification. If a message has already reported it, told is true. If err is a
// [gathered], it says when to retry. Otherwise the caller must send a message now, with the
// returned lines of the others, and then call over.
func (g *gatherer) join(key string, id uint64, line string) (others []string, told bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	set := g.set(key)
	wait := set.until.Sub(g.now())
	switch {
	case set.told[id]:
		delete(set.told, id)
		return nil, true, nil
	case set.sending != nil || wait > 0:
		set.waiting[id] = line
		return nil, false, &gathered{max(wait, gatherRetry)}
	}
	delete(set.waiting, id)
	set.sending = []uint64{id}
	for _, other := range slices.Sorted(maps.Keys(set.waiting)) {
		set.sending = append(set.sending, other)
		others = append(others, set.waiting[other])
	}
	return others, false, nil
}

// over records the result of a message that join let the caller send.
func (g *gatherer) over(key string, went bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	set := g.set(key)
	sent := set.sending
	if set.sending = nil; !went || len(sent) == 0 {
		return
	}
	set.until = g.now().Add(gatherFor)
	for _, id := range sent {
		delete(set.waiting, id)
		set.told[id] = true
	}
}

// heard forgets that a notification was reported: its caller knows.
func (g *gatherer) heard(key string, id uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.set(key).told, id)
}

func (g *gatherer) set(key string) *gathering {
	if len(g.sets) >= gatheringsKept {
		maps.DeleteFunc(g.sets, func(_ string, s *gathering) bool { return s.sending == nil && g.now().Sub(s.until) > gatherKept })
	}
	set := g.sets[key]
	if set == nil {
		set = &gathering{until: g.now(), waiting: map[uint64]string{}, told: map[uint64]bool{}}
		g.sets[key] = set
	}
	return set
}
