package httppool

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// safeIdle is how long after a response its connection takes a safe request. Servers wait for a few seconds.
	safeIdle = time.Second

	// unsafeIdle is the same for an unsafe request: a quarter of the shortest common timeout, Gunicorn's.
	unsafeIdle = 500 * time.Millisecond

	// maxAge is how long a connection takes requests. The next one asks DNS and the load balancer again.
	maxAge = 30 * time.Second

	// maxWaiting bounds each list of connections to a server. It is about as many calls as a member runs at once.
	maxWaiting = 1024
)

// server has the connections to one target.
//
//	Prepare → unused ─take→ carries one request ─release→ reusable ─take→ …
//	                  open ↗
type server struct {
	safe   bool // its requests only read
	dialer *dialer
	now    func() time.Time
	after  func(time.Duration) <-chan time.Time

	expectsHTTP2 atomic.Bool   // going by the last connection that a request has opened
	dialing      chan struct{} // has an element for each request that dials in its turn
	handOver     chan use      // unbuffered: the requests that wait for a turn receive from it

	mu       sync.Mutex
	unused   []*conn // opened for a burst
	reusable []*conn // the last is taken first, so that a surplus expires
}

// conn is a connection.
type conn struct {
	*http.ClientConn
	isHTTP2  bool
	retireAt time.Time // it takes no request after this

	// The server's mutex guards the rest.
	listed    bool      // in unused or reusable, so it carries no request
	expiresAt time.Time // it waits for a request until then
	expiry    *time.Timer
}

// usable reports whether an idle connection can take a request.
func (c *conn) usable(now time.Time) bool {
	return now.Before(c.expiresAt) && now.Before(c.retireAt) && c.Available() > 0
}

// discard closes a connection that is not listed.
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
	reused bool // it has carried another request
	last   bool // it will carry no other
}

// take returns an idle connection, if there is one.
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

// pop removes connections from the end of a list until one is usable, and returns it or nil. It closes the others, and
// stops at one that share does not allow.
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

// mayAwaitBurst reports whether a used connection may stay idle beyond maxIdle for a burst. If the server closes it
// just then, the request must be able to move to another.
func (s *server) mayAwaitBurst(c *conn) bool { return s.safe || c.isHTTP2 }

// release ends the request of a connection, which is closed unless it is reusable.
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

// keep hands an idle connection to a waiting request, or lets it wait in a list until a time. It closes the connection
// if that is not usable or the list is full. The caller holds the mutex.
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

// setExpiry closes a connection at a time, if it is idle then. The caller holds the mutex.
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
	if !c.listed || s.now().Before(c.expiresAt) { // it was taken, or the timer was set again meanwhile
		return
	}
	same := func(other *conn) bool { return other == c }
	s.unused = slices.DeleteFunc(s.unused, same)
	s.reusable = slices.DeleteFunc(s.reusable, same)
	c.listed = false
	c.discard()
}
