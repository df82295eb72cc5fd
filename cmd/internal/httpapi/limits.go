package httpapi

import (
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// Maximum sizes of the parts of a request, in bytes.
const (
	maxHeaders  = 32 << 10  // includes the request line
	maxBody     = 1 << 20   // default of Options.MaxBody
	maxBulkBody = 4 << 20   // a bulk request: twice the size of the most names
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

// shares counts the open requests of each token, so that none can take all.
type shares struct {
	mu   sync.Mutex
	open map[string]int
}

// shareKey tells tokens apart, whose names are only unique in their scope.
func shareKey(who caller) string { return who.team() + "/" + who.Name }

// take reports whether a caller may open another request; if so, it must call give once. Anonymous callers cannot be
// told apart, and have no limit.
func (s *shares) take(who caller) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if who.Name != api.Anonymous && s.open[shareKey(who)] >= maxShare {
		return false
	}
	s.open[shareKey(who)]++
	return true
}

func (s *shares) give(who caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[shareKey(who)]--
	if s.open[shareKey(who)] == 0 {
		delete(s.open, shareKey(who))
	}
}

// overloaded rejects a request for lack of capacity.
func (c *call) overloaded(format string, args ...any) error {
	c.w.Header().Set("Connection", "close") // its body is not read
	c.w.Header().Set("Retry-After", "5")
	return statusError(http.StatusTooManyRequests, format, args...)
}

// acquireList must be called before reading a list of jobs, and end after it has been processed.
func (c *call) acquireList() (end func(), err error) {
	if 0 <= c.r.ContentLength && c.r.ContentLength <= c.api.opts.MaxBody {
		return func() {}, nil
	}
	if end = c.api.longLists.take(c.who); end == nil {
		return nil, c.overloaded("%d long lists of jobs are being processed, the maximum%s: retry soon",
			maxLists, c.who.ofPool())
	}
	return end, nil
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
	if t.perSecond <= 0 || c.who.Forwarded || c.op.needs == public {
		return nil
	}
	client := c.who.Name
	if client == api.Anonymous {
		client = auth.HostOf(c.r.RemoteAddr)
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
