package httppool

import (
	"context"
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
	dialer *dialer
	safe   bool // its requests only read
	now    func() time.Time

	mu       sync.Mutex
	unused   []*conn // opened for a burst
	reusable []*conn // the last is taken first, so that a surplus expires
	trust    trust
}

// conn is a connection.
type conn struct {
	*http.ClientConn
	socket      *socket
	multiplexed bool // HTTP/2

	// The server's mutex guards the rest.
	requests   int       // in progress. InFlight drops too early to close by: before an empty response is handed over
	listed     bool      // in unused or reusable
	answeredAt time.Time // the end of its last response
	expiresAt  time.Time // it takes no request after this, unless another response arrives
	retireAt   time.Time // it takes no request after this; zero: it is retired
	expiry     *time.Timer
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

// use is the right to send one request on a connection. It must be released.
type use struct {
	*conn
	waited bool // the connection was open before the request
	reused bool // it has carried another request
	last   bool // it will carry no other
}

// take returns an open connection, if there is one. With alone, it carries no other request, before or after.
func (s *server) take(alone bool) (u use, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	c := pop(&s.unused, now)
	reused := c == nil
	if reused && !alone && s.mayReuse(now) {
		c = pop(&s.reusable, now)
	}
	if c == nil {
		return use{}, false
	}
	return s.begin(use{conn: c, waited: true, reused: reused, last: alone}, now), true
}

// open is like take, with a new connection.
func (s *server) open(ctx context.Context, alone bool) (use, error) {
	c, err := s.dialer.dial(ctx, s.now())
	if err != nil {
		return use{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	c.expiresAt = now.Add(s.maxIdle())
	return s.begin(use{conn: c, last: alone}, now), nil
}

// pop removes connections from the end of a list until one has capacity, and returns it or nil. The others expire, or
// are listed again when they are released.
func pop(list *[]*conn, now time.Time) *conn {
	for i, c := range slices.Backward(*list) {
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

// mayReuse reports whether a request may take a reusable connection.
func (s *server) mayReuse(now time.Time) bool {
	if s.safe || len(s.reusable) == 0 {
		return s.safe
	}
	oldest, newest := s.reusable[0], s.reusable[len(s.reusable)-1]
	if !s.trust.keepsOpen && !oldest.multiplexed && now.Sub(oldest.answeredAt) >= probation {
		s.trust.keepsOpen = oldest.Err() == nil && !isReadable(oldest.socket.Conn)
	}
	return s.mayShare(newest, now) && (newest.multiplexed || s.trust.keepsOpen)
}

func (s *server) mayShare(c *conn, now time.Time) bool {
	return s.safe || s.trust.allowsSharing(c, now)
}

func (s *server) maxIdle() time.Duration {
	if s.safe {
		return safeIdle
	}
	return unsafeIdle
}

// begin counts a request on its connection, and decides whether others may share that.
func (s *server) begin(u use, now time.Time) use {
	u.requests++
	switch {
	case u.last || !s.mayShare(u.conn, now):
		u.last = true
		u.retireAt = time.Time{}
	case u.multiplexed && (s.safe || u.waited): // a new one does not know yet how many streams the server allows
		push(&s.reusable, u.conn)
	}
	return u
}

// release ends a request that got a response. Its connection waits for the next one for idle; 0: not at all.
func (s *server) release(c *conn, idle time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.trust.countResponse(now)
	c.requests--
	c.answeredAt = now
	if idle == 0 || !s.mayShare(c, now) {
		c.retireAt = time.Time{}
	}
	until := now.Add(idle)
	if (s.safe || c.multiplexed) && idle == s.maxIdle() && c.expiresAt.After(until) {
		until = c.expiresAt // it is kept for a burst
	}
	s.keep(&s.reusable, c, until)
}

// fail ends a request that got no response, and retires its connection. lost says that sharing may be the cause.
func (s *server) fail(c *conn, lost bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if lost {
		s.trust.lostAt = s.now()
	}
	c.requests--
	c.retireAt = time.Time{}
	s.closeIfIdle(c)
}

// keep lets a connection wait in a list until a time, if it can take a request.
func (s *server) keep(list *[]*conn, c *conn, until time.Time) {
	now := s.now()
	c.expiresAt = until
	if c.capacity(now) > 0 {
		push(list, c)
	}
	switch {
	case !c.listed:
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
