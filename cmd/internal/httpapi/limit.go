package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Maximum sizes of the parts of a request, in bytes.
const (
	maxHeaders  = 32 << 10  // includes the request line
	maxKey      = 200       // the idempotency key
	maxBody     = 1 << 20   // default of Options.MaxBody
	maxBulkBody = 4 << 20   // a bulk request: twice the size of maxBulk names
	maxList     = 256 << 20 // a list of jobs: a few hundred thousand
	maxPlan     = 25 << 20  // a list of jobs from a caller without the role write
)

// headerTimeout limits the time to receive headers, writeTimeout the time to send a response. Streams and long
// responses extend it.
const (
	headerTimeout = 10 * time.Second
	writeTimeout  = 60 * time.Second
)

// Limits on concurrent work per member, far above normal use and far below a member's capacity.
const (
	maxConnections = 10_000 // client connections; further ones are closed
	maxRequests    = 4_000  // concurrent requests, streams included; further ones are rejected
	maxShare       = 1_000  // of these, for one token
	maxLists       = 2      // long lists of jobs, which take up to six times their size; further ones are rejected
)

// A body must make progress: at least minProgress bytes within stallTimeout. Its total time is not limited.
const (
	stallTimeout = 30 * time.Second
	minProgress  = 1 << 10
)

// limit bounds the size of the body. It rejects a request whose Content-Length is too large without reading it.
func (a *API) limit(c *call) error {
	c.requestBody = &progressBody{ReadCloser: c.r.Body, call: c}
	c.r.Body = c.requestBody
	limit := a.opts.MaxBody
	switch c.op.body {
	case bodyStream, bodyFile, bodyOutput: // bounded by its reader
		return nil
	case bodyJobs:
		limit = a.opts.MaxRestore
		if c.require(writeScope) != nil {
			limit = min(limit, max(a.opts.MaxBody, maxPlan))
		}
	case bodyBulk:
		limit = max(limit, maxBulkBody)
	case bodyLogin, bodyLoginStart: // anyone may send it, and decoding takes many times its size. A token has to fit in a header
		limit = min(limit, maxHeaders)
	}
	if c.r.ContentLength > limit {
		c.w.Header().Set("Connection", "close")
		return bodyTooLarge(limit)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, limit)
	return nil
}

func bodyTooLarge(limit int64) error {
	return statusError(http.StatusRequestEntityTooLarge, "the body exceeds the maximum of %d bytes", limit)
}

// progressBody is a request body whose deadline is extended as long as it makes progress.
type progressBody struct {
	io.ReadCloser
	call     *call
	received int // bytes since the deadline was last extended
	ended    bool
}

func (m *progressBody) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.received += n
	m.ended = err != nil
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("fewer than %d bytes arrived in %s", minProgress, stallTimeout)
	case m.received >= minProgress, errors.Is(err, io.EOF):
		m.received = 0
		m.call.extendDeadline(writeTimeout) // the time to respond starts when the body ends
		if err == nil {
			_ = http.NewResponseController(m.call.w).SetReadDeadline(time.Now().Add(stallTimeout))
		}
	}
	return n, err
}

const (
	// drainTimeout is how long a rejected client may continue to send its body.
	drainTimeout = 10 * time.Second

	// autoDrainBytes is how much of an unread body package http drains by itself.
	autoDrainBytes = 256 << 10
)

// rejectAndDrain rejects a request whose body may still be arriving. Most clients read the response only after
// sending everything, and not at all if the connection is aborted.
func (c *call) rejectAndDrain(err error) {
	if c.requestBody == nil || c.requestBody.ended || 0 <= c.r.ContentLength && c.r.ContentLength <= autoDrainBytes {
		c.reject(err)
		return
	}
	c.w.Header().Set("Connection", "close") // the rest of the body must not be taken for a request
	control := http.NewResponseController(c.w)
	_ = control.EnableFullDuplex() // only needed for HTTP/1
	c.reject(err)
	if control.Flush() == nil && control.SetReadDeadline(time.Now().Add(drainTimeout)) == nil {
		_, _ = io.Copy(io.Discard, c.requestBody.ReadCloser)
	}
}

// semaphore is a counting semaphore.
type semaphore chan struct{}

// tryAcquire does not block. If it returns true, the caller must call release once.
func (r semaphore) tryAcquire() bool {
	select {
	case r <- struct{}{}:
		return true
	default:
		return false
	}
}

// acquire blocks until a slot is free or ctx ends.
func (r semaphore) acquire(ctx context.Context) error {
	select {
	case r <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errClientGone
	}
}

func (r semaphore) release() { <-r }

// shares counts the open requests of each token, so that none can take all.
type shares struct {
	mu   sync.Mutex
	open map[string]int
}

// take reports whether a caller may open another request; if so, it must call give once. Anonymous callers cannot be told
// apart, and have no limit.
func (s *shares) take(who caller) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if who.name != api.Anonymous && s.open[who.name] >= maxShare {
		return false
	}
	s.open[who.name]++
	return true
}

func (s *shares) give(who caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[who.name]--; s.open[who.name] == 0 {
		delete(s.open, who.name)
	}
}

// errClientGone ends work for a disconnected client.
var errClientGone = orrery.Errorf(orrery.Unavailable, "the client disconnected")

// overloaded rejects a request for lack of capacity.
func (c *call) overloaded(format string, args ...any) error {
	c.w.Header().Set("Connection", "close") // its body is not read
	c.w.Header().Set("Retry-After", "5")
	return statusError(http.StatusTooManyRequests, format, args...)
}

// acquireList must be called before reading a list of jobs, and end after it has been processed.
func (c *call) acquireList() (end func(), err error) {
	switch {
	case 0 <= c.r.ContentLength && c.r.ContentLength <= c.api.opts.MaxBody:
		return func() {}, nil
	case !c.api.longLists.tryAcquire():
		return nil, c.overloaded("%d long lists of jobs are being processed, the maximum: retry soon", maxLists)
	}
	return c.api.longLists.release, nil
}

// limitConnections closes new connections above the limit.
func limitConnections(limit int64) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(conn net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			if open.Add(1) > limit {
				_ = conn.Close()
			}
		case http.StateClosed, http.StateHijacked:
			open.Add(-1)
		}
	}
}

// maxClients limits the number of tracked clients. An evicted client starts with a full allowance.
const maxClients = 10_000

// rates has a rate limiter for each client.
type rates struct {
	perSecond, burst int

	mu      sync.Mutex
	clients map[string]*rate.Limiter
}

func newRates(perSecond, burst int) *rates {
	return &rates{perSecond: perSecond, burst: burst, clients: map[string]*rate.Limiter{}}
}

// admit rejects a client that exceeds its rate. Clients are identified by token or address.
func (t *rates) admit(c *call) error {
	if t.perSecond <= 0 || c.who.forwarded || c.op.needs == public {
		return nil
	}
	client := c.who.name
	if client == api.Anonymous {
		client = hostOf(c.r.RemoteAddr)
	}
	if t.limiter(client).Allow() {
		return nil
	}
	c.w.Header().Set("Retry-After", "1")
	return statusError(http.StatusTooManyRequests, "%s exceeds %d requests per second", client, t.perSecond)
}

// lookup returns the existing limiter of a client, or nil.
func (t *rates) lookup(client string) *rate.Limiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.clients[client]
}

// limiter returns the limiter of a client, creating it if necessary.
func (t *rates) limiter(client string) *rate.Limiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.clients[client]; l != nil {
		return l
	}
	if len(t.clients) >= maxClients {
		t.evict()
	}
	l := rate.NewLimiter(rate.Limit(t.perSecond), t.burst)
	t.clients[client] = l
	return l
}

// evict evicts idle clients or, if none is idle, all clients.
func (t *rates) evict() {
	now := time.Now()
	for client, l := range t.clients {
		if l.TokensAt(now) >= float64(l.Burst()) {
			delete(t.clients, client)
		}
	}
	if len(t.clients) >= maxClients {
		clear(t.clients)
	}
}

// cors adds the CORS headers for allowed origins. It handles preflight requests itself.
func (a *API) cors(w http.ResponseWriter, r *http.Request) (answered bool) {
	origin := r.Header.Get("Origin")
	if len(a.opts.CORSOrigins) == 0 {
		return false
	}
	h := w.Header()
	h.Add("Vary", "Origin") // also without an Origin: a cache must not serve that response to another origin
	if origin == "" || !a.allOrigins() && !slices.Contains(a.opts.CORSOrigins, origin) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("Access-Control-Expose-Headers", strings.Join([]string{"ETag", "Location", "Warning", "X-Total-Count", headerMember, "Accept-Ranges", "Content-Range", headerIndex, headerVersion, headerExecution, headerMore, headerFollow, headerLine, headerOutcome}, ", "))
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE")
	h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, If-Match, If-None-Match, Last-Event-ID, Range, "+headerIndex+", "+headerKey+", "+headerIssued)
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}
