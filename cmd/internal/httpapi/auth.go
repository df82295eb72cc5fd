package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// caller is the identity and the rights of a client.
type caller struct {
	name      string
	scope     Scope
	token     tokenHash // zero if no token is required
	forwarded bool      // forwarded by another member, which has authenticated the caller

	until time.Time // expiry of the session cookie; zero: authenticated otherwise
}

// Headers in which a forwarding member describes the caller.
const (
	headerWho   = "Orrery-Who"
	headerScope = "Orrery-Scope"
)

type callerKey struct{}

func withCaller(ctx context.Context, c caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

func forwardedCaller(r *http.Request) caller {
	scope, _ := parseScope(r.Header.Get(headerScope)) // ScopeNone if invalid
	return caller{name: r.Header.Get(headerWho), scope: scope, forwarded: true}
}

// identify authenticates and authorizes the caller.
func (a *API) identify(c *call) (err error) {
	who, known := c.r.Context().Value(callerKey{}).(caller)
	tokens := *a.tokens.Load()
	switch {
	case known:
	case c.op.scope == ScopeNone:
		return nil
	case len(tokens) == 0:
		if err := a.sameSite(c.r); err != nil {
			return err
		}
		who = caller{name: api.Anonymous, scope: ScopeAdmin}
	default:
		if who, err = a.authenticate(c, tokens); err != nil {
			return err
		}
	}
	c.who = who
	if who.scope < c.op.scope {
		return statusError(http.StatusForbidden, "%s %s needs scope %s; token %q has scope %s", c.r.Method, c.op.path, c.op.scope, who.name, who.scope)
	}
	return nil
}

// authenticate authenticates a request by its token or session cookie. The cookie takes precedence over a password
// that the browser may have added automatically, since that may be meant for a proxy.
func (a *API) authenticate(c *call, tokens []Token) (who caller, err error) {
	presented, ambient := presentedToken(c.r)
	if presented == "" || ambient {
		if who = a.sessionCaller(c, tokens); who.name != "" {
			return who, a.sameSite(c.r)
		}
	}
	if _, err := c.r.Cookie(cookieName(c.r)); err == nil && presented == "" {
		return caller{}, c.challenge("the session has expired or its token was revoked: log in again")
	}
	if presented == "" {
		return caller{}, c.challenge("no token: expected the header Authorization: Bearer <token>, or basic authentication with the token as password")
	}
	t, err := a.findToken(c, tokens, presented)
	if err == nil && ambient {
		err = a.sameSite(c.r)
	}
	return caller{name: t.Name, scope: t.Scope, token: t.hash}, err
}

// findToken looks up the presented token.
func (a *API) findToken(c *call, tokens []Token, presented string) (Token, error) {
	hash := hashToken(presented)
	if err := a.guesses.wait(c, hash); err != nil {
		return Token{}, err
	}
	t, ok := matchToken(tokens, hash)
	a.guesses.record(c.r, hash, ok)
	if !ok {
		return Token{}, c.challenge("this member does not know the token")
	}
	return t, nil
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

// Scope is a set of rights. Each scope includes those before it.
type Scope uint8

const (
	ScopeNone  Scope = iota // available to everyone
	ScopeRead               // see jobs, executions, members
	ScopeRun                // run and cancel jobs
	ScopeWrite              // change jobs
	ScopeAdmin              // change the cluster
)

var scopeNames = []string{"none", "read", "run", "write", "admin"}

func (s Scope) String() string { return scopeNames[s] }

func parseScope(text string) (Scope, error) {
	for i, name := range scopeNames {
		if i > 0 && name == text {
			return Scope(i), nil
		}
	}
	return 0, orrery.Invalidf("scope %q: expected read, run, write or admin", text)
}

// tokenHash is the hash of a token.
type tokenHash [sha256.Size]byte

func hashToken(token string) tokenHash { return sha256.Sum256([]byte(token)) }

// Token is an accepted API token. Only its hash is stored.
type Token struct {
	Name  string
	Scope Scope // the highest of its scopes
	Ping  bool  // it is a key for pings, and has no scope
	hash  tokenHash
}

// ParseToken reads name:scope+scope:sha256, with the hash of the token in hexadecimal.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] == "" {
		return Token{}, orrery.Invalidf("expected name:scopes:hash, the line that orrery token create prints below the token")
	}
	t := Token{Name: parts[0], Ping: parts[1] == "ping"}
	for word := range strings.SplitSeq(parts[1], "+") {
		scope, err := parseScope(word)
		if err != nil && !t.Ping {
			return Token{}, orrery.Invalidf("api token %q: %v", t.Name, err)
		}
		t.Scope = max(t.Scope, scope)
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

// CheckTokens rejects two lines with the same hash but another name or scope: only one of them would apply.
func CheckTokens(tokens []Token) error {
	seen := map[tokenHash]Token{}
	for _, t := range tokens {
		if first, twice := seen[t.hash]; twice && first != t {
			return orrery.Invalidf("api tokens %q (%s) and %q (%s) have the same hash: remove one, or create a separate token for it", first.Name, first.Scope, t.Name, t.Scope)
		}
		seen[t.hash] = t
	}
	return nil
}

// TokenLine returns the configuration line for a token, as read by ParseToken.
func TokenLine(name, scopes, token string) string {
	return fmt.Sprintf("%s:%s:%x", name, scopes, hashToken(token))
}

// matchToken compares with all tokens in constant time.
func matchToken(tokens []Token, presented tokenHash) (found Token, ok bool) {
	for _, t := range tokens {
		if subtle.ConstantTimeCompare(presented[:], t.hash[:]) == 1 {
			found, ok = t, true
		}
	}
	return found, ok
}

// A job's scope, unrelated to a token's, is its owner, such as a team or a repository. Applying a list never deletes
// jobs of another scope; jobs without a scope count as one scope.

// scopeOf returns the scope of an existing job.
func scopeOf(v *orrerypb.JobView) string { return v.GetRecord().GetJob().GetMetadata()[api.ScopeKey] }

// assignScope sets the scope of a job in a list: that of its definition, else that of the list, else that of the
// existing job.
func assignScope(job *orrery.Job, current *orrerypb.JobView, scope string) error {
	declared, hasScope := job.Metadata[api.ScopeKey]
	existing := scopeOf(current)
	switch {
	case hasScope && scope != "" && declared != scope:
		return orrery.Invalidf("the job has scope %q, but the list has scope %q", declared, scope)
	case !hasScope && scope != "" && existing != "" && existing != scope:
		return orrery.Errorf(orrery.Conflict, "it belongs to scope %q: to move it, set metadata: {%s: %s} in its definition", existing, api.ScopeKey, scope)
	case !hasScope && scope == "":
		scope = existing
	}
	if hasScope || scope == "" {
		return nil
	}
	job.Metadata = maps.Clone(job.Metadata)
	if job.Metadata == nil {
		job.Metadata = map[string]string{}
	}
	job.Metadata[api.ScopeKey] = scope
	return nil
}

// checkScope rejects contradictory parameters. Pruning a scope has its own parameter because older servers,
// which ignore scopes, would apply prune to all jobs.
func checkScope(d api.Declaration) error {
	switch {
	case d.Prune && d.Scope != "":
		return orrery.Invalidf("prune: only deletes jobs without a scope: use prune_scope to delete those of scope %q", d.Scope)
	case d.PruneScope && d.Scope == "":
		return orrery.Invalidf("prune_scope: scope is missing: expected the scope to prune")
	case (d.Prune || d.PruneScope) && d.Jobs == nil:
		return orrery.Invalidf("jobs: missing: prune would delete all jobs; expected the jobs to keep, or [] to delete all")
	}
	return nil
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

	mu    sync.Mutex
	valid map[tokenUse]struct{} // at most maxClients
}

// tokenUse is a token presented by an address.
type tokenUse struct {
	from  string
	token tokenHash
}

func newGuesses() *guesses {
	return &guesses{wrong: newRates(guessesPerSecond, freeGuesses), valid: map[tokenUse]struct{}{}}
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
	if !c.stillAuthorized(*a.tokens.Load()) { // the tokens were replaced since the call was admitted
		c.revoke(cancel)
	}
	stop := func() bool { return true }
	if !c.who.until.IsZero() {
		stop = time.AfterFunc(time.Until(c.who.until), func() { c.revoke(cancel) }).Stop
	}
	return func() {
		stop()
		u.mu.Lock()
		delete(u.calls, c)
		u.mu.Unlock()
		cancel()
	}
}

// SetTokens replaces the accepted tokens. It may be called while requests are served, and ends those that
// the new tokens would not allow.
func (a *API) SetTokens(tokens []Token) {
	a.tokens.Store(&tokens)
	a.active.mu.Lock()
	defer a.active.mu.Unlock()
	for c, cancel := range a.active.calls {
		if !c.stillAuthorized(tokens) {
			c.revoke(cancel)
		}
	}
}

func (c *call) revoke(cancel context.CancelFunc) {
	c.revoked.Store(true)
	cancel()
}

// stillAuthorized reports whether the caller still has all the rights that it started with.
func (c *call) stillAuthorized(tokens []Token) bool {
	switch {
	case c.op.scope == ScopeNone || c.who.forwarded || c.delivery != nil:
		return true
	case c.who.token == tokenHash{}:
		return len(tokens) == 0
	}
	t, ok := matchToken(tokens, c.who.token)
	return ok && t.Scope >= c.who.scope
}

// checkRevoked returns err, or status 401 if the call was cancelled because of its token.
func (c *call) checkRevoked(err error) error {
	if c.w.code != 0 || !c.revoked.Load() {
		return err
	}
	return statusError(http.StatusUnauthorized, "the token was revoked or restricted, or the session expired, during this request: it may or may not have happened")
}
