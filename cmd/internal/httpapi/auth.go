package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/login"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// authenticate identifies a caller by its token or session cookie. The cookie takes precedence over a password
// that the browser may have added automatically, since that may be meant for a proxy.
func (a *API) authenticate(c *call) (who caller, err error) {
	if a.isOpen() {
		return anonymous, a.sameSite(c.r)
	}
	presented, ambient := presentedToken(c.r)
	if presented == "" || ambient {
		if who, err = a.sessionCaller(c); err != nil || who.name != "" {
			return who, cmp.Or(err, a.sameSite(c.r))
		}
	}
	if _, err := c.r.Cookie(cookieName(c.r)); err == nil && presented == "" {
		return caller{}, c.challenge("the session has expired or its token was revoked: log in again")
	}
	if presented == "" {
		return caller{}, c.challenge("no token: expected the header Authorization: Bearer <token>, or basic authentication with the token as password")
	}
	if who, err = a.findToken(c, presented); err == nil && ambient {
		err = a.sameSite(c.r)
	}
	return who, err
}

// findToken returns the caller that has a token of the configuration or of the state, or a login.
func (a *API) findToken(c *call, presented string) (caller, error) {
	hash := hashToken(presented)
	if err := a.guesses.wait(c, hash); err != nil {
		return caller{}, err
	}
	done := a.guesses.begin(c.r, hash)
	who, err := a.callerWith(c.r.Context(), hash)
	if done(err != nil); err != nil {
		return who, err
	}
	a.guesses.record(c.r, hash, who.name != "")
	switch {
	case who.name == "":
		return who, c.challenge("this member does not know the token")
	case who.id != 0 && !time.Now().Before(who.expires):
		return caller{}, c.challenge(fmt.Sprintf("the %s %q expired at %s", who.way, who.name, who.expires.UTC().Format(time.RFC3339)))
	}
	return who, nil
}

// callerWith is findToken without its checks. The result has no name if the token is unknown.
func (a *API) callerWith(ctx context.Context, hash tokenHash) (caller, error) {
	if t, ok := matchToken(*a.tokens.Load(), hash); ok {
		return t.caller(), nil
	}
	return a.lookUp(ctx, hash, true)
}

// presentedToken returns the token of a request. Dkron's clients send it as the password of basic authentication;
// ambient reports that a browser may have added it automatically.
func presentedToken(r *http.Request) (token string, ambient bool) {
	if name, password, ok := r.BasicAuth(); ok {
		return cmp.Or(password, name), fromBrowser(r)
	}
	header := r.Header.Get("Authorization")
	if scheme, token, ok := strings.Cut(header, " "); ok && strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token), false
	}
	return header, false
}

// challenge rejects a request and explains how to authenticate. Browsers are only asked to show a password
// dialog when they load a page, not for requests of scripts.
func (c *call) challenge(why string) error {
	c.w.Header().Set("WWW-Authenticate", "Bearer")
	mode := c.r.Header.Get("Sec-Fetch-Mode") // not sent by all browsers, and never over plain HTTP
	if strings.Contains(c.r.Header.Get("Accept"), "text/html") && (mode == "" || mode == "navigate") {
		c.w.Header().Add("WWW-Authenticate", `Basic realm="API token as password"`)
	}
	return statusError(http.StatusUnauthorized, "%s", why)
}

func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return strings.Trim(address, "[]")
}

// parseTokenRole parses the role of a token, which may be that of a proxy.
func parseTokenRole(text string) (role orrery.Role, proxy bool, err error) {
	if text == api.RoleProxy {
		return orrery.RoleAdmin, true, nil
	}
	if role, err = orrery.ParseRole(text); err != nil {
		err = orrery.Invalidf("role %q: expected read, run, write or admin; or ping or proxy", text)
	}
	return role, false, err
}

// tokenHash is the hash of a token.
type tokenHash [sha256.Size]byte

func hashToken(token string) tokenHash {
	if hash, ok := login.HashOfJoined(token); ok {
		return hash
	}
	return sha256.Sum256([]byte(token))
}

// HashOf returns the hash of a token, in hexadecimal.
func HashOf(token string) string { return fmt.Sprintf("%x", hashToken(token)) }

// Token is an API token of the member's configuration. Only its hash is stored.
type Token struct {
	Name  string
	Role  orrery.Role // the highest of its roles, in the whole cluster
	Proxy bool        // it may vouch for people
	hash  tokenHash
}

func (t Token) caller() caller {
	return caller{name: t.Name, way: store.WayConfiguration, rights: everywhere(t.Role), proxy: t.Proxy, token: t.hash}
}

// ParseToken reads name:role+role:sha256, with the hash of the token in hexadecimal.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] == "" {
		return Token{}, orrery.Invalidf("expected name:role:hash, the line that orrery token create prints below the token")
	}
	t := Token{Name: parts[0]}
	for word := range strings.SplitSeq(parts[1], "+") {
		role, proxy, err := parseTokenRole(word)
		if err != nil {
			return Token{}, orrery.Invalidf("api token %q: %v", t.Name, err)
		}
		t.Role, t.Proxy = max(t.Role, role), t.Proxy || proxy
	}
	hash, err := hex.DecodeString(parts[2])
	if err != nil || len(hash) != len(t.hash) {
		return Token{}, orrery.Invalidf("api token %q: its hash must be the SHA-256 of the token, 64 hexadecimal digits", t.Name)
	}
	t.hash = tokenHash(hash)
	if t.hash == hashToken("") {
		return Token{}, orrery.Invalidf("api token %q: its hash is that of an empty string: expected a line printed by orrery token create", t.Name)
	}
	return t, nil
}

// CheckTokens rejects two lines with the same hash but another name or role: only one of them would apply.
func CheckTokens(tokens []Token) error {
	seen := map[tokenHash]Token{}
	for _, t := range tokens {
		if first, twice := seen[t.hash]; twice && first != t {
			return orrery.Invalidf("api tokens %q (%s) and %q (%s) have the same hash: remove one, or create a separate token for it", first.Name, first.Role, t.Name, t.Role)
		}
		seen[t.hash] = t
	}
	return nil
}

// TokenLine returns the configuration line for a token, as read by ParseToken.
func TokenLine(name, roles, token string) string { return name + ":" + roles + ":" + HashOf(token) }

// matchToken compares with all tokens in constant time.
func matchToken(tokens []Token, presented tokenHash) (found Token, ok bool) {
	for _, t := range tokens {
		if subtle.ConstantTimeCompare(presented[:], t.hash[:]) == 1 {
			found, ok = t, true
		}
	}
	return found, ok
}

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
	pending map[string]map[tokenHash]struct{} // being looked up, by address
}

// tokenUse is a token presented by an address.
type tokenUse struct {
	from  string
	token tokenHash
}

func newGuesses() *guesses {
	return &guesses{wrong: newRates(guessesPerSecond, freeGuesses), valid: map[tokenUse]struct{}{}, pending: map[string]map[tokenHash]struct{}{}}
}

// wait must be called before a token is checked.
func (g *guesses) wait(c *call, token tokenHash) error {
	from := sourceOf(c.r)
	limit := g.wrong.lookup(from)
	if limit == nil || g.has(tokenUse{from, token}) {
		return nil
	}
	turn := limit.Reserve()
	delay := turn.Delay()
	if delay > guessWait {
		turn.Cancel()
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
func (g *guesses) begin(r *http.Request, token tokenHash) (done func(failed bool)) {
	from := sourceOf(r)
	if g.has(tokenUse{from, token}) {
		return func(bool) {}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending[from] == nil {
		g.pending[from] = map[tokenHash]struct{}{}
	}
	if g.pending[from][token] = struct{}{}; len(g.pending[from]) > freeGuesses {
		g.wrong.limiter(from)
	}
	return func(failed bool) {
		if failed {
			g.wrong.limiter(from)
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if delete(g.pending[from], token); len(g.pending[from]) == 0 {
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
func (g *guesses) record(r *http.Request, token tokenHash, valid bool) {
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
	host := hostOf(r.RemoteAddr)
	ip, err := netip.ParseAddr(host)
	if err != nil || ip.Unmap().Is4() {
		return host
	}
	network, _ := ip.WithZone("").Prefix(64)
	return network.String()
}

// activeCalls tracks the calls in progress, to cancel them when their token is revoked.
type activeCalls struct {
	mu    sync.Mutex
	calls map[*call]context.CancelFunc
}

// track makes the call's context end when the caller's rights are revoked or expire. The caller must call done at
// the end.
func (a *API) track(c *call) (done func()) {
	ctx, cancel := context.WithCancel(c.r.Context())
	c.r = c.r.WithContext(ctx)
	u := &a.active
	u.mu.Lock()
	u.calls[c] = cancel
	u.mu.Unlock()
	if !c.stillAuthorized() { // the tokens were replaced since the call was admitted
		c.revoke(cancel)
	}
	who, stop := c.who, func() bool { return true }
	if end := earliest(who.until, who.expires); !end.IsZero() {
		stop = time.AfterFunc(time.Until(end), func() { c.revoke(cancel) }).Stop
	}
	stopChecks := func() bool { return true }
	if who.fromState() {
		stopChecks = time.AfterFunc(rememberFor, func() { // few calls last that long
			for a.keepsRights(ctx, who) {
				select {
				case <-time.After(rememberFor):
				case <-ctx.Done():
					return
				}
			}
			c.revoke(cancel)
		}).Stop
	}
	return func() {
		stop()
		stopChecks()
		u.mu.Lock()
		delete(u.calls, c)
		u.mu.Unlock()
		cancel()
	}
}

// earliest returns the earlier of two times that are not zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// keepsRights reports whether the state still gives a caller all its rights, or cannot be asked.
func (a *API) keepsRights(ctx context.Context, who caller) bool {
	if !who.fromState() {
		return true
	}
	grants, err := a.grantsOf(ctx, who)
	if err != nil {
		return orrery.CodeOf(err) != orrery.Forbidden
	}
	now := wire.ToRights(grants)
	for scope, role := range who.rights {
		if !now.May(role, scope) {
			return false
		}
	}
	return true
}

// SetTokens replaces the tokens of the configuration. It may be called while requests are served, and ends those that
// the new tokens would not allow.
func (a *API) SetTokens(tokens []Token) {
	a.tokens.Store(&tokens)
	a.endUnauthorized()
}

// SetScoped sets whether the cluster has defined a scope, so that nobody is anonymous. It is like SetTokens.
func (a *API) SetScoped(scoped bool) {
	a.scoped.Store(scoped)
	a.endUnauthorized()
}

func (a *API) endUnauthorized() {
	a.active.mu.Lock()
	defer a.active.mu.Unlock()
	for c, cancel := range a.active.calls {
		if !c.stillAuthorized() {
			c.revoke(cancel)
		}
	}
}

func (c *call) revoke(cancel context.CancelFunc) {
	c.revoked.Store(true)
	cancel()
}

// stillAuthorized reports whether the member's configuration still gives the caller the rights that it started with.
func (c *call) stillAuthorized() bool {
	switch {
	case c.op.needs == public || c.who.forwarded:
		return true
	case c.who.way == store.WayAnonymous:
		return c.api.isOpen()
	}
	t, ok := matchToken(*c.api.tokens.Load(), c.who.token)
	return c.who.way != store.WayConfiguration || ok && t.Role >= c.who.rights[orrery.AllScopes]
}

// checkRevoked returns err, or status 401 if the call was cancelled because of its token.
func (c *call) checkRevoked(err error) error {
	if c.w.code != 0 || !c.revoked.Load() {
		return err
	}
	return statusError(http.StatusUnauthorized, "the token was revoked or restricted, or the session expired, during this request: it may or may not have happened")
}
