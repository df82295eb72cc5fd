package httppool

import (
	"context"
	"net/http"
	"sync"
	"time"
)

const (
	// maxDialing is how many connections to one server are opened at a time: too few to overflow its backlog.
	maxDialing = 16

	// burstFor is how long after a due time its connections wait for their requests. A burst has started by then.
	burstFor = time.Second
)

// Prepare opens connections for n requests like r that are due at an instant, as browsers do for a page. It sends
// nothing, returns by then, and gives up at the first failure: a request that finds no connection opens one.
func (p *Pool) Prepare(r *http.Request, n int, due time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), due)
	defer cancel()
	s, until := p.serverOf(r), due.Add(burstFor)
	missing := min(n, maxWaiting) - s.retain(until)
	for atOnce := 1; missing > 0 && ctx.Err() == nil; atOnce = maxDialing { // with HTTP/2, the first may do for all
		capacities := make([]int, min(missing, atOnce))
		var dials sync.WaitGroup
		for i := range capacities {
			dials.Go(func() { capacities[i] = s.prepare(ctx, until) })
		}
		dials.Wait()
		for _, capacity := range capacities {
			if capacity == 0 {
				return
			}
			missing -= capacity
		}
	}
}

// retain keeps the connections that can wait until a time, and returns for how many requests they suffice.
func (s *server) retain(until time.Time) (requests int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lists := []*[]*conn{&s.unused}
	if s.safe {
		lists = append(lists, &s.reusable)
	}
	now := s.now()
	for _, list := range lists {
		for _, c := range *list {
			if capacity := c.capacity(now); capacity > 0 && c.retireAt.After(until) {
				s.keep(list, c, until)
				requests += capacity
			}
		}
	}
	return requests
}

// prepare opens a connection that waits until a time, and returns for how many requests it suffices; 0: it failed.
func (s *server) prepare(ctx context.Context, until time.Time) (requests int) {
	c, err := s.dialer.dial(ctx, s.now())
	if err != nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep(&s.unused, c, until)
	return c.Available()
}
