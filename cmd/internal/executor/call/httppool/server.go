package httppool

import (
	"net/http"
	"slices"
	"sync"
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
//	Prepare → unused ─take→ carries requests ─release→ reusable ─take→ …
//	                 open ↗
//
// A multiplexed connection is also reusable while it carries requests.
type server struct {
	safe   bool // its requests only read
	dialer *dialer
	now    func() time.Time

	mu       sync.Mutex
	unused   []*conn // opened for a burst
	reusable []*conn // the last is taken first, so that a surplus expires

	expectsHTTP2 bool     // going by the last dial of a request
	opening      *opening // the latest; nil: none yet
}

// conn is a connection.
type conn struct {
	*http.ClientConn
	multiplexed bool // HTTP/2

	// The server's mutex guards the rest.
	requests  int       // in progress. InFlight drops too early to close by: before an empty response is handed over
	listed    bool      // in unused or reusable
	opening   *opening  // nil: no request waits for it
	expiresAt time.Time // it takes no request after this, unless another response arrives
	retireAt  time.Time // it takes no request after this; zero: it is retired
	expiry    *time.Timer
}

// capacity returns how many more requests it could carry at a time. [http.ClientConn.Reserve] is of no use here:
// reservations block each other forever if a server's first SETTINGS allow fewer streams.
func (c *conn) capacity(at time.Time) int {
	if !at.Before(c.expiresAt) || !at.Before(c.retireAt) {
		return 0
	}
	starting := max(c.requests-c.InFlight(), 0)
	return max(c.Available()-starting, 0)
}

// use is the right to send one request on a connection.
type use struct {
	*conn
	waited bool // the connection was open before the request
	reused bool // it has carried another request
	last   bool // it will carry no other
}

// take returns an open connection, if there is one. The caller holds the mutex.
func (s *server) take(share sharing) (u use, ok bool) {
	now := s.now()
	c := pop(&s.unused, always, now)
	reused := c == nil
	if reused {
		c = pop(&s.reusable, share, now)
	}
	if c == nil {
		return use{}, false
	}
	if c.multiplexed && share.allows(c) {
		push(&s.reusable, c)
	}
	c.requests++
	return use{conn: c, waited: true, reused: reused, last: !share.allows(c)}, true
}

// pop removes connections from the end of a list until one has capacity, and returns it or nil. The others expire, or
// are listed again when they are released. It stops at one that share does not allow.
func pop(list *[]*conn, share sharing, now time.Time) *conn {
	for i, c := range slices.Backward(*list) {
		if !share.allows(c) {
			return nil
		}
		*list = slices.Delete(*list, i, i+1)
		c.listed = false
		if c.capacity(now) > 0 {
			return c
		}
	}
	return nil
}

// push adds a connection to a list, unless that is full.
func push(list *[]*conn, c *conn) {
	if !c.listed && len(*list) < maxWaiting {
		*list = append(*list, c)
		c.listed = true
	}
}

func (s *server) maxIdle() time.Duration {
	if s.safe {
		return safeIdle
	}
	return unsafeIdle
}

// release ends a request. With retire, its connection takes no more.
func (s *server) release(c *conn, retire bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.requests--
	if retire {
		c.retireAt = time.Time{}
	}
	s.offer(c)
}

// offer makes a connection reusable if it can take a request, and wakes those that wait for it.
func (s *server) offer(c *conn) {
	until := s.now().Add(s.maxIdle())
	if (s.safe || c.multiplexed) && c.expiresAt.After(until) {
		until = c.expiresAt // it is kept for a burst
	}
	s.keep(&s.reusable, c, until)
	if c.opening != nil {
		c.opening.end()
		c.opening = nil
	}
}

// keep lets a connection wait in a list until a time, if it can take a request.
func (s *server) keep(list *[]*conn, c *conn, until time.Time) {
	now := s.now()
	c.expiresAt = until
	if c.capacity(now) > 0 {
		push(list, c)
	}
	switch {
	case !c.listed || c.retireAt.IsZero():
		s.closeIfIdle(c)
	case c.expiry == nil:
		c.expiry = time.AfterFunc(until.Sub(now), func() { s.expire(c) })
	default:
		c.expiry.Reset(until.Sub(now))
	}
}

func (s *server) expire(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.now().Before(c.expiresAt) { // or else the timer was set again meanwhile
		s.closeIfIdle(c)
	}
}

func (s *server) closeIfIdle(c *conn) {
	if c.requests > 0 {
		return
	}
	if c.listed {
		same := func(other *conn) bool { return other == c }
		s.unused = slices.DeleteFunc(s.unused, same)
		s.reusable = slices.DeleteFunc(s.reusable, same)
		c.listed = false
	}
	if c.expiry != nil {
		c.expiry.Stop()
	}
	go c.Close() // TLS writes a last message, which can block
}
