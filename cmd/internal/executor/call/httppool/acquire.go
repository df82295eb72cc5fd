package httppool

import (
	"context"
	"time"
)

const (
	// maxTurns is how many requests dial at a time: few, since a handshake costs as much as several calls.
	maxTurns = 4

	// maxWait is how long a request waits for its turn, so that dials that hang fail only their own requests.
	maxWait = time.Second
)

// acquire returns an idle connection, or else a new one.
//
// Over HTTP/2, requests take turns to dial, and meanwhile take any connection that becomes idle. If all dialed at once
// after a short stall, their handshakes would slow both sides down, and so cause ever more of them.
func (s *server) acquire(ctx context.Context, share sharing) (use, error) {
	if u, ok := s.take(share); ok {
		return u, nil
	}
	if share == never || !s.expectsHTTP2.Load() {
		return s.open(ctx, share)
	}
	select {
	case u := <-s.handOver:
		return u, nil
	case s.dialing <- struct{}{}:
		return s.openInTurn(ctx, share)
	case <-s.after(maxWait):
		return s.open(ctx, share)
	case <-ctx.Done():
		return use{}, ctx.Err()
	}
}

// openInTurn is like open, and passes the caller's turn on.
func (s *server) openInTurn(ctx context.Context, share sharing) (use, error) {
	if s.expectsHTTP2.Load() {
		defer func() { <-s.dialing }()
	} else {
		<-s.dialing // no connection will be handed over, so nobody should wait
	}
	return s.open(ctx, share)
}

// open returns a new connection.
func (s *server) open(ctx context.Context, share sharing) (use, error) {
	c, err := s.dialer.dial(ctx, s.now())
	if err != nil {
		return use{}, err
	}
	s.expectsHTTP2.Store(c.isHTTP2)
	return use{conn: c, last: !share.allows(c)}, nil
}

// offer gives an idle connection to the request that has waited longest, and reports whether one has taken it.
func (s *server) offer(c *conn, reused bool) bool {
	if !c.isHTTP2 {
		return false
	}
	select {
	case s.handOver <- use{conn: c, waited: true, reused: reused}:
		return true
	default:
		return false
	}
}
