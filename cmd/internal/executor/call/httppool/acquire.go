package httppool

import (
	"context"
	"time"
)

const (
	// maxTurns is how many requests may dial one HTTP/2 server at a time, while the others wait for their turn. The
	// number is small because a TLS handshake costs as much as several requests.
	maxTurns = 4

	// maxWait is how long a request waits for its turn to dial before it dials anyway. Without this limit, a few
	// hanging dials would block all other requests.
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

// openInTurn opens a connection for a request that holds a place in the semaphore s.dialing, and frees that place.
func (s *server) openInTurn(ctx context.Context, share sharing) (use, error) {
	if s.expectsHTTP2.Load() {
		defer func() { <-s.dialing }()
	} else {
		<-s.dialing // free the place early: waiting requests are never handed an HTTP/1 connection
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

// offer hands an idle HTTP/2 connection to the request that has waited longest to dial. It returns false if no request
// is waiting, or if the connection uses HTTP/1.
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
