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
	// Open the first connection alone, so that the later connections can resume its TLS session.
	for atOnce := 1; missing > 0; atOnce = maxDialing {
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

// retain keeps idle connections open until the given time, for an expected burst of requests. It skips connections that
// may not stay idle for so long, and returns how many it has kept.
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

// prepare opens a connection ahead of a burst of requests, and keeps the connection available until the given time.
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
