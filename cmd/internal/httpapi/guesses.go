package httpapi

import (
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

const (
	// Each address may present a burst of this many wrong tokens, then one per second: enough for clients with an
	// outdated token, but too few to guess one.
	freeGuesses      = 20
	guessesPerSecond = 1

	// guessWait is the maximum time that a request waits for its token to be checked.
	guessWait = 5 * time.Second
)

// guesses throttles token guessing. After too many wrong tokens from an address, further tokens from it, right or
// wrong, are delayed before they are checked, so a correct guess is not revealed sooner. Tokens that the address has
// used successfully before are not delayed.
type guesses struct {
	wrong *rates

	mu      sync.Mutex
	valid   map[tokenUse]struct{}             // at most maxClients
	pending map[string]map[auth.Hash]struct{} // being looked up, by address
}

// tokenUse is a token presented by an address.
type tokenUse struct {
	from  string
	token auth.Hash
}

func newGuesses() *guesses {
	return &guesses{
		wrong:   newRates(guessesPerSecond, freeGuesses),
		valid:   map[tokenUse]struct{}{},
		pending: map[string]map[auth.Hash]struct{}{},
	}
}

// wait must be called before a token is checked.
func (g *guesses) wait(c *call, token auth.Hash) error {
	from := sourceOf(c.r)
	limit := g.wrong.lookup(from)
	if limit == nil || g.has(tokenUse{from, token}) {
		return nil
	}
	reservation := limit.Reserve()
	delay := reservation.Delay()
	if delay > guessWait {
		reservation.Cancel()
		c.w.Header().Set("Retry-After", "5")
		return statusError(http.StatusTooManyRequests, "too many unknown tokens from %s", from)
	}
	select {
	case <-time.After(delay):
		return nil
	case <-c.r.Context().Done():
		return c.r.Context().Err()
	}
}

// begin notes that a token is being looked up, until done is called. That takes time and can fail, so an address is
// also throttled once it has many new tokens under way, or one that could not be checked.
func (g *guesses) begin(r *http.Request, token auth.Hash) (done func(failed bool)) {
	from := sourceOf(r)
	if g.has(tokenUse{from, token}) {
		return func(bool) {}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending[from] == nil {
		g.pending[from] = map[auth.Hash]struct{}{}
	}
	g.pending[from][token] = struct{}{}
	if len(g.pending[from]) > freeGuesses {
		g.wrong.limiter(from)
	}
	return func(failed bool) {
		if failed {
			g.wrong.limiter(from)
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.pending[from], token)
		if len(g.pending[from]) == 0 {
			delete(g.pending, from)
		}
	}
}

func (g *guesses) has(p tokenUse) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, ok := g.valid[p]
	return ok
}

// record must be called after a token is checked.
func (g *guesses) record(r *http.Request, token auth.Hash, valid bool) {
	p := tokenUse{sourceOf(r), token}
	if !valid {
		g.wrong.limiter(p.from)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !valid {
		delete(g.valid, p)
		return
	}
	if len(g.valid) >= maxClients {
		clear(g.valid)
	}
	g.valid[p] = struct{}{}
}

// sourceOf returns the address of the client or, for IPv6, its /64 network, which one machine usually owns.
func sourceOf(r *http.Request) string {
	host := auth.HostOf(r.RemoteAddr)
	ip, err := netip.ParseAddr(host)
	if err != nil || ip.Unmap().Is4() {
		return host
	}
	network, _ := ip.WithZone("").Prefix(64)
	return network.String()
}
