package call

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
)

// Before a burst, a member opens a connection for each call that it expects, as browsers do for a page. Nothing is
// sent on one until its call starts. A call that finds none connects as usual.

const (
	// maxDialing is how many connections to one server are opened at a time: too few to overflow its backlog.
	maxDialing = 16

	// maxPrepared bounds the connections to one server that are opened in advance.
	maxPrepared = 1024
)

// origin identifies a server.
type origin struct{ scheme, address string }

func originOf(u *url.URL) origin { return origin{u.Scheme, net.JoinHostPort(u.Hostname(), portOf(u))} }

// preparedTransport is a transport that first uses the connections that were opened for a burst.
type preparedTransport struct {
	shared *resend.Transport

	mu       sync.Mutex
	prepared map[origin]*connections
}

// connections are those to one server.
type connections struct {
	all   []*preparedConn
	next  int       // those before it have no room for another call of this burst
	until time.Time // when they are closed
}

// preparedConn is one of them.
type preparedConn struct {
	*http.ClientConn
	waiting  atomic.Int32 // calls that have reserved it, and have no response yet
	released atomic.Bool
}

// closeIfDone closes a released connection after its last call. InFlight alone does not tell: it drops before a
// response without a body is handed over, and closing then would fail a call that has succeeded.
func (c *preparedConn) closeIfDone() {
	if c.released.Load() && c.waiting.Load() == 0 && c.InFlight() == 0 {
		c.Close()
	}
}

// send sends a request as [resend.Transport.Send] does. Only one that reads may arrive twice.
func (t *preparedTransport) send(r *http.Request) (response *http.Response, repeated bool, err error) {
	o := resend.Options{Repeatable: isSafe(r.Method)}
	if conn := t.reserve(r.URL); conn != nil {
		o.Conn = conn.ClientConn
		defer func() {
			conn.waiting.Add(-1)
			conn.closeIfDone()
		}()
	}
	return t.shared.Send(r, o)
}

// reserve returns a prepared connection for one request, or nil.
func (t *preparedTransport) reserve(to *url.URL) *preparedConn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.prepared) == 0 {
		return nil
	}
	for c := t.prepared[originOf(to)]; c != nil && c.next < len(c.all); c.next++ {
		if conn := c.all[c.next]; conn.Reserve() == nil {
			conn.waiting.Add(1)
			return conn
		}
	}
	return nil
}

// connect implements [task.Plan.Connect]. It gives up at the first failure.
func (t *preparedTransport) connect(to origin, n int, due time.Time) {
	c := t.retain(to, due.Add(idleConnTimeout))
	ctx, cancel := context.WithDeadline(context.Background(), due)
	defer cancel()
	n = min(n, maxPrepared)
	for atOnce := 1; ctx.Err() == nil; atOnce = maxDialing { // with HTTP/2, the first may do for all
		missing := n - t.capacity(c)
		if missing <= 0 {
			return
		}
		var dials sync.WaitGroup
		for range min(missing, atOnce) {
			dials.Go(func() {
				if !t.dial(ctx, to, c) {
					cancel()
				}
			})
		}
		dials.Wait()
	}
}

// retain returns the connections to a server, which may be left from the last burst, and keeps them until a time.
func (t *preparedTransport) retain(to origin, until time.Time) *connections {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.prepared[to]
	if c == nil {
		c = &connections{}
		t.prepared[to] = c
	}
	c.all = slices.DeleteFunc(c.all, func(conn *preparedConn) bool { return conn.Err() != nil })
	c.next = 0
	c.until = until
	time.AfterFunc(time.Until(until), func() { t.release(to, until) })
	return c
}

// capacity returns for how many calls there are connections. One that was closed or is still in use counts too, so that
// no server gets more than was asked for.
func (t *preparedTransport) capacity(c *connections) (calls int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, conn := range c.all {
		calls += max(conn.Available(), 1)
	}
	return calls
}

func (t *preparedTransport) dial(ctx context.Context, to origin, c *connections) bool {
	conn, err := t.shared.Pool.NewClientConn(ctx, to.scheme, to.address)
	if err != nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.prepared[to] != c { // released while this process was suspended
		conn.Close()
		return false
	}
	c.all = append(c.all, &preparedConn{ClientConn: conn})
	return true
}

// release closes the connections to a server as their calls end, unless they are kept for a later burst.
func (t *preparedTransport) release(to origin, until time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.prepared[to]
	if c == nil || !c.until.Equal(until) {
		return
	}
	delete(t.prepared, to)
	for _, conn := range c.all {
		conn.released.Store(true)
		conn.SetStateHook(func(*http.ClientConn) { conn.closeIfDone() })
		conn.closeIfDone()
	}
}
