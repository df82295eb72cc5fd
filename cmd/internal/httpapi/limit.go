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
	maxHeaders = 32 << 10  // with the first line and so with the query
	maxKey     = 200       // of headerKey
	maxBody    = 1 << 20   // unless told otherwise
	maxNames   = 4 << 20   // of the names of jobs, maxBulk of which have half of it
	maxList    = 256 << 20 // of jobs: some hundred thousand
	maxPlan    = 25 << 20  // of jobs, from callers that may not write them
)

// headersWithin limits the time to receive headers; answerWithin the time to send a response, except for
// streams and long ones.
const (
	headersWithin = 10 * time.Second
	answerWithin  = 60 * time.Second
)

// Limits of concurrent work per member, far above normal use and far below a member's capacity.
const (
	maxConnections = 10_000 // client connections; further ones are closed
	maxRequests    = 4_000  // concurrent requests, streams included; further ones are refused
	maxLists       = 2      // long lists of jobs, which take up to six times their size; further ones are refused
)

// A body must make progress: at least pace bytes within stillFor. Its total time is not limited.
const (
	stillFor = 30 * time.Second
	pace     = 1 << 10
)

// limit bounds the size of the body. It refuses a request whose Content-Length is too large before reading
// it.
func (a *API) limit(c *call) error {
	c.sent = &moving{ReadCloser: c.r.Body, call: c}
	c.r.Body = c.sent
	most := a.opts.MaxBody
	switch c.op.body {
	case bodyStream, bodyFile: // bounded by its reader
		return nil
	case bodyJobs:
		most = a.opts.MaxRestore
		if !c.seesSecrets() {
			most = min(most, max(a.opts.MaxBody, maxPlan))
		}
	case bodyBulk:
		most = max(most, maxNames)
	case bodyLogin: // anyone may send it, and decoding takes many times its size. A token has to fit in a header
		most = min(most, maxHeaders)
	}
	if c.r.ContentLength > most {
		c.w.Header().Set("Connection", "close")
		return tooLong(most)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, most)
	return nil
}

func tooLong(most int64) error {
	return denied(http.StatusRequestEntityTooLarge, "the body exceeds the maximum of %d bytes", most)
}

// moving is a request body whose deadline is extended as long as it makes progress.
type moving struct {
	io.ReadCloser
	call  *call
	came  int // bytes since the deadline was last extended
	ended bool
}

func (m *moving) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.came += n
	m.ended = err != nil
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("fewer than %d bytes arrived in %s", pace, stillFor)
	case m.came >= pace, errors.Is(err, io.EOF):
		m.came = 0
		m.call.stay(answerWithin) // from the end on
		if err == nil {
			_ = http.NewResponseController(m.call.w).SetReadDeadline(time.Now().Add(stillFor))
		}
	}
	return n, err
}

const (
	// hearFor is how long a refused client may continue to send its body.
	hearFor = 10 * time.Second

	// shortRest is how much of an unread body package http reads itself.
	shortRest = 256 << 10
)

// refuseAll refuses a request whose body may still be arriving. Most clients read the response only after
// sending everything, and not at all if the connection is cut.
func (c *call) refuseAll(err error) {
	if c.sent == nil || c.sent.ended || 0 <= c.r.ContentLength && c.r.ContentLength <= shortRest {
		c.refuse(err)
		return
	}
	c.w.Header().Set("Connection", "close") // the rest of the body must not be taken for a request
	control := http.NewResponseController(c.w)
	_ = control.EnableFullDuplex() // only needed for HTTP/1
	c.refuse(err)
	if control.Flush() == nil && control.SetReadDeadline(time.Now().Add(hearFor)) == nil {
		_, _ = io.Copy(io.Discard, c.sent.ReadCloser)
	}
}

// room is a semaphore.
type room chan struct{}

// enter does not block. If it is true, the caller must call leave once.
func (r room) enter() bool {
	select {
	case r <- struct{}{}:
		return true
	default:
		return false
	}
}

// wait is enter, but blocks until there is room or ctx ends.
func (r room) wait(ctx context.Context) error {
	select {
	case r <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errGone
	}
}

func (r room) leave() { <-r }

// errGone ends work for a disconnected client.
var errGone = orrery.Errorf(orrery.Unavailable, "the client disconnected")

// full refuses a request that may succeed a moment later.
func (c *call) full(format string, args ...any) error {
	c.w.Header().Set("Connection", "close") // its body is not read
	c.w.Header().Set("Retry-After", "5")
	return denied(http.StatusTooManyRequests, format, args...)
}

// beginList must be called before reading a list of jobs, and end after it has been processed.
func (c *call) beginList() (end func(), err error) {
	switch {
	case 0 <= c.r.ContentLength && c.r.ContentLength <= c.api.opts.MaxBody:
		return func() {}, nil
	case !c.api.lists.enter():
		return nil, c.full("%d long lists of jobs are being processed, the maximum: retry soon", maxLists)
	}
	return c.api.lists.leave, nil
}

// connections closes new connections above the limit.
func connections(most int64) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(conn net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			if open.Add(1) > most {
				_ = conn.Close()
			}
		case http.StateClosed, http.StateHijacked:
			open.Add(-1)
		}
	}
}

// maxClients limits the table of rates. Forgotten clients start afresh.
const maxClients = 10_000

// rates limits how often each client may do something.
type rates struct {
	perSecond, burst int

	mu      sync.Mutex
	clients map[string]*rate.Limiter
}

func newRates(perSecond, burst int) *rates {
	return &rates{perSecond: perSecond, burst: burst, clients: map[string]*rate.Limiter{}}
}

// admit refuses a client that exceeds its rate. Clients are identified by token or address.
func (t *rates) admit(c *call) error {
	if t.perSecond <= 0 || c.who.passedOn || c.op.scope == ScopeNone {
		return nil
	}
	client := c.who.name
	if client == api.Anonymous {
		client = hostOf(c.r.RemoteAddr)
	}
	if t.of(client).Allow() {
		return nil
	}
	c.w.Header().Set("Retry-After", "1")
	return denied(http.StatusTooManyRequests, "%s exceeds %d requests per second", client, t.perSecond)
}

// known returns the existing limiter of a client, or nil.
func (t *rates) known(client string) *rate.Limiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.clients[client]
}

// of returns the limiter of a client.
func (t *rates) of(client string) *rate.Limiter {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l := t.clients[client]; l != nil {
		return l
	}
	if len(t.clients) >= maxClients {
		t.forget()
	}
	l := rate.NewLimiter(rate.Limit(t.perSecond), t.burst)
	t.clients[client] = l
	return l
}

// forget removes idle clients or, under a flood of addresses, all.
func (t *rates) forget() {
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
	h.Add("Vary", "Origin") // also without one: a cache must not give that response to a page
	if origin == "" || !a.allOrigins() && !slices.Contains(a.opts.CORSOrigins, origin) {
		return false
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("Access-Control-Expose-Headers", strings.Join([]string{"ETag", "Location", "Warning", "X-Total-Count", "X-Whom", "Accept-Ranges", "Content-Range", headerIndex, headerVersion, headerExecution, headerMore, headerFollow, headerLine, headerOutcome}, ", "))
	if r.Method != http.MethodOptions || r.Header.Get("Access-Control-Request-Method") == "" {
		return false
	}
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE")
	h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, If-Match, If-None-Match, Last-Event-ID, Range, "+headerIndex+", "+headerKey+", "+headerIssued)
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}
