package httppool

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// safeIdle is how long a connection may be idle and still be reused for a read-only request, such as a GET. Servers
	// usually keep idle connections for a few seconds.
	safeIdle = time.Second

	// unsafeIdle is how long a connection may be idle and still be reused for a request that may change something, such
	// as a POST. It is a quarter of Gunicorn's idle timeout, the shortest among common servers.
	unsafeIdle = 500 * time.Millisecond

	// maxAge is the age after which a connection takes no new requests. Reconnecting lets changes in DNS and load
	// balancers take effect.
	maxAge = 30 * time.Second

	// maxWaiting bounds each list of connections to a server. It is about as many calls as a member runs at once.
	maxWaiting = 1024
)

// server pools the connections to one scheme, host and port, either for read-only requests or for all other requests.
//
//	Prepare → unused ─take→ carries one request ─release→ reusable ─take→ …
//	                  open ↗
type server struct {
	safe   bool // the connections carry only GET, HEAD and OPTIONS
	dialer *dialer
	now    func() time.Time
	after  func(time.Duration) <-chan time.Time

	expectsHTTP2 atomic.Bool   // the last connection that a request opened uses HTTP/2; at first, true for https
	dialing      chan struct{} // a semaphore that limits concurrent dials to maxTurns
	handOver     chan use      // unbuffered; passes idle connections to requests that wait to dial

	mu       sync.Mutex
	unused   []*conn // idle connections that were opened ahead of a burst of requests
	reusable []*conn // idle after a request; the newest is taken first, so that surplus connections expire
}

// conn is a pooled connection with its deadlines.
type conn struct {
	*http.ClientConn
	isHTTP2  bool
	retireAt time.Time // the connection takes no new request after this time

	// server.mu guards the following fields.
	listed    bool      // the connection is idle, in server.unused or server.reusable
	expiresAt time.Time // the connection is closed if it is still idle at this time
	expiry    *time.Timer
}

// usable reports whether an idle connection can take a request.
func (c *conn) usable(now time.Time) bool {
	return now.Before(c.expiresAt) && now.Before(c.retireAt) && c.Available() > 0
}

// discard stops the connection's idle timer, and closes the connection in the background. The connection must not be in
// the server's lists of idle connections.
func (c *conn) discard() {
	if c.expiry != nil {
		c.expiry.Stop()
	}
	go c.Close() // TLS writes a last message, which can block
}

// use is the right to send one request on a connection.
type use struct {
	*conn
	waited bool // the connection was open before the request
	reused bool // the connection has carried an earlier request
	last   bool // the connection must be closed after this request
}

// take returns an idle connection that the request may use: an unused one if there is any, or else the newest used one
// if share allows that. For example, a request with "Connection: close" gets only an unused connection.
func (s *server) take(share sharing) (u use, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	c := pop(&s.unused, always, now)
	reused := c == nil
	if reused {
		c = pop(&s.reusable, share, now)
	}
	if c == nil {
		return use{}, false
	}
	return use{conn: c, waited: true, reused: reused, last: !share.allows(c)}, true
}

// pop removes and returns the last usable connection of a list, and closes the unusable connections that it passes. It
// returns nil if the list runs out, or on reaching a connection that the request's sharing policy forbids.
func pop(list *[]*conn, share sharing, now time.Time) *conn {
	for i, c := range slices.Backward(*list) {
		if !share.allows(c) {
			return nil
		}
		*list = slices.Delete(*list, i, i+1)
		c.listed = false
		if c.usable(now) {
			return c
		}
		c.discard()
	}
	return nil
}

func (s *server) maxIdle() time.Duration {
	if s.safe {
		return safeIdle
	}
	return unsafeIdle
}

// mayAwaitBurst reports whether a used connection may stay idle for longer than maxIdle, to serve an expected burst of
// requests. The server may close such a connection just as a request is sent, so the request must be repeatable: either
// it only reads, or HTTP/2 tells the client that the server has not begun it.
func (s *server) mayAwaitBurst(c *conn) bool { return s.safe || c.isHTTP2 }

// release takes a connection back after its request has ended, and either keeps the connection for reuse or closes it.
func (s *server) release(c *conn, reusable bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !reusable {
		c.discard()
		return
	}
	until := s.now().Add(s.maxIdle())
	if s.mayAwaitBurst(c) && c.expiresAt.After(until) {
		until = c.expiresAt
	}
	s.keep(&s.reusable, c, until)
}

// keep hands an idle connection to a waiting request, or else stores the connection in the list until the given time.
// If the connection is unusable or the list is full, the connection is closed instead. The caller holds s.mu.
func (s *server) keep(list *[]*conn, c *conn, until time.Time) {
	s.setExpiry(c, until)
	if !c.usable(s.now()) || len(*list) >= maxWaiting {
		c.discard()
		return
	}
	if s.offer(c, list == &s.reusable) {
		return
	}
	*list = append(*list, c)
	c.listed = true
}

// setExpiry arranges for c to be closed at the given time, if c is idle then. The caller holds s.mu.
func (s *server) setExpiry(c *conn, at time.Time) {
	c.expiresAt = at
	wait := at.Sub(s.now())
	if c.expiry == nil {
		c.expiry = time.AfterFunc(wait, func() { s.expire(c) })
		return
	}
	c.expiry.Reset(wait)
}

func (s *server) expire(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.listed || s.now().Before(c.expiresAt) { // meanwhile, a request has taken c or its expiry was postponed
		return
	}
	same := func(other *conn) bool { return other == c }
	s.unused = slices.DeleteFunc(s.unused, same)
	s.reusable = slices.DeleteFunc(s.reusable, same)
	c.listed = false
	c.discard()
}
