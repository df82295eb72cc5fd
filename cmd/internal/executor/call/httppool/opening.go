package httppool

import (
	"context"
	"time"
)

const (
	// maxRiders is how many requests wait for one connection: RFC 9113 asks servers to allow 100 streams or more.
	maxRiders = 99

	// maxOpening is how long they wait, so that a dial that hangs fails only its own request.
	maxOpening = time.Second

	// minSettling allows for a busy machine, where a round trip takes next to no time.
	minSettling = 25 * time.Millisecond
)

// opening is a connection that one request opens, and that others hope to share over HTTP/2. Without it, all would dial
// whenever the connections are full, retired or not open yet.
type opening struct {
	wait   context.Context // ends when the riders should look again
	end    context.CancelFunc
	riders int // the server's mutex guards it
}

// acquire returns a connection for the first try of a request. It waits for one opening at most.
func (s *server) acquire(ctx context.Context, share sharing) (use, error) {
	s.mu.Lock()
	u, ok := s.take(share)
	if o := s.opening; !ok && share != never && o != nil && o.riders < maxRiders && o.wait.Err() == nil {
		o.riders++
		s.mu.Unlock()
		select {
		case <-o.wait.Done():
		case <-ctx.Done():
			return use{}, ctx.Err()
		}
		s.mu.Lock()
		u, ok = s.take(share)
	}
	var own *opening
	if !ok && s.expectsHTTP2 && share != never {
		own = &opening{}
		own.wait, own.end = context.WithTimeout(context.Background(), maxOpening)
		s.opening = own
	}
	s.mu.Unlock()
	if ok {
		return u, nil
	}
	return s.open(ctx, share, own)
}

// open is like take, with a new connection. It sees to the end of o, which may be nil.
func (s *server) open(ctx context.Context, share sharing, o *opening) (use, error) {
	began := s.now()
	c, err := s.dialer.dial(ctx, began)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expectsHTTP2 = err == nil && c.multiplexed
	switch {
	case o == nil:
	case s.expectsHTTP2:
		// A stream beyond the server's limit can fail, and net/http does not say when it has learned the limit. That
		// takes one round trip, and the dial took two.
		c.opening = o
		time.AfterFunc(max(s.now().Sub(began), minSettling), func() { s.settle(c) })
	default:
		o.end()
	}
	if err != nil {
		return use{}, err
	}
	c.requests++
	return use{conn: c, last: !share.allows(c)}, nil
}

// settle shares a new connection whose first request is still in progress.
func (s *server) settle(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.opening != nil {
		s.offer(c)
	}
}
