package httppool

import (
	"context"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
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
	for atOnce := 1; missing > 0; atOnce = maxDialing { // the others may resume the TLS session of the first
		var dials errgroup.Group
		for range min(missing, atOnce) {
			dials.Go(func() error { return s.prepare(ctx, until) })
		}
		if dials.Wait() != nil {
			return
		}
		missing -= atOnce
	}
}

// retain keeps the idle connections that can wait until a time, and returns their number.
func (s *server) retain(until time.Time) (kept int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	candidates := slices.Clone(s.unused)
	for _, c := range s.reusable {
		if s.mayAwaitBurst(c) {
			candidates = append(candidates, c)
		}
	}
	now := s.now()
	for _, c := range candidates {
		if c.usable(now) && c.retireAt.After(until) {
			s.setExpiry(c, until)
			kept++
		}
	}
	return kept
}

// prepare opens a connection that waits until a time.
func (s *server) prepare(ctx context.Context, until time.Time) error {
	c, err := s.dialer.dial(ctx, s.now())
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep(&s.unused, c, until)
	return c.Err()
}
