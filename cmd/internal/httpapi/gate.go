package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

// Gate decides who calls the API, and ends calls whose rights are revoked. Its exported methods may be called while
// requests are served.
type Gate struct {
	backend   Backend
	gateway   *gateway.Gateway
	vault     *vault.Vault
	log       *slog.Logger
	noCluster bool // there is no state to ask

	tokens   atomic.Pointer[[]auth.Token] // of the configuration
	known    knownTokens                  // of the state
	scoped   atomic.Bool
	logins   atomic.Pointer[logins] // nil: there is no identity provider
	vouching Vouching
	sessions sessions
	active   activeCalls

	guesses    *guesses
	unverified *semaphore.Weighted // limits calls whose key is not yet verified

	hosts        atomic.Pointer[[]string]
	proxies      atomic.Pointer[[]netip.Prefix]
	origins      []string
	crossOrigin  *http.CrossOriginProtection
	hostWarnings *rate.Limiter // limits log lines about rejected host names
}

// newGate returns a gate that lacks only its gateway.
func newGate(b Backend, o Options) *Gate {
	g := &Gate{
		backend: b, vault: o.Vault, log: o.Log, noCluster: o.NoCluster != nil, vouching: o.Vouching,
		known: knownTokens{used: map[uint64]bool{}}, sessions: newSessions(o.Key), active: activeCalls{calls: map[*call]context.CancelFunc{}},
		guesses: newGuesses(), unverified: semaphore.NewWeighted(maxUnverified),
		origins: o.CORSOrigins, crossOrigin: http.NewCrossOriginProtection(), hostWarnings: rate.NewLimiter(rate.Every(time.Minute), 5),
	}
	g.SetTokens(o.Tokens)
	g.SetScoped(o.Scoped)
	g.SetHosts(o.Hosts)
	g.SetTrustedProxies(o.TrustedProxies)
	for _, origin := range o.CORSOrigins {
		if origin != "*" {
			_ = g.crossOrigin.AddTrustedOrigin(origin) // an invalid origin matches no page
		}
	}
	return g
}

// SetTokens replaces the tokens of the configuration. It ends the calls that the new tokens would not allow.
func (g *Gate) SetTokens(tokens []auth.Token) {
	g.tokens.Store(&tokens)
	g.endUnauthorized()
}

// SetScoped sets whether the cluster has defined a scope, so that nobody is anonymous. It is like SetTokens.
func (g *Gate) SetScoped(scoped bool) {
	g.scoped.Store(scoped)
	g.endUnauthorized()
}

// isOpen reports whether the API needs no token. Otherwise only known callers learn the names and the troubles of members.
func (g *Gate) isOpen() bool { return len(*g.tokens.Load()) == 0 && !g.scoped.Load() }

// identify authenticates the caller, and checks that it can have what the operation needs.
func (g *Gate) identify(c *call) (err error) {
	who, forwarded := c.r.Context().Value(callerKey{}).(caller)
	if !forwarded && c.op.needs != public {
		if who, err = g.authenticate(c); who.proxy && err == nil {
			who, err = g.behindProxy(c, who)
		}
	}
	if err != nil {
		return err
	}
	if c.op.narrows() {
		who.Within = cmp.Or(c.query.Get("scope"), who.Within)
	}
	if isSet(c.r.Header.Values(headerReadOnly)) {
		who.Rights = maps.Clone(who.Rights)
		for scope, role := range who.Rights {
			who.Rights[scope] = min(role, orrery.RoleRead)
		}
	}
	c.who = who
	return c.require(c.op.needs)
}

// require refuses a caller that lacks a role.
func (c *call) require(needs access) error {
	where := "the whole cluster (scope *)"
	switch rights := c.who.Rights.Narrow(needs.role, c.who.Within); {
	case needs.reach < someScope, rights.May(needs.role, orrery.AllScopes), needs.reach == someScope && len(rights) > 0:
		return nil
	case c.who.Within != "":
		where = "scope " + c.who.Within
	case needs.reach == someScope:
		where = "some scope"
	}
	return orrery.Errorf(orrery.Forbidden, "%s %s needs the role %s in %s; %s", c.r.Method, c.op.path, needs.role, where, c.who.Describe())
}

// authenticate identifies a caller by its token or session cookie. The cookie takes precedence over a password
// that the browser may have added automatically, since that may be meant for a proxy.
func (g *Gate) authenticate(c *call) (who caller, err error) {
	if g.isOpen() {
		return anonymous, g.sameSite(c.r)
	}
	presented, ambient := presentedToken(c.r)
	if presented == "" || ambient {
		if who, err = g.sessionCaller(c); err != nil || who.Name != "" {
			return who, cmp.Or(err, g.sameSite(c.r))
		}
	}
	if _, err := c.r.Cookie(cookieName(c.r)); err == nil && presented == "" {
		return caller{}, c.challenge("the session has expired or its token was revoked: log in again")
	}
	if presented == "" {
		return caller{}, c.challenge("no token: expected the header Authorization: Bearer <token>, or basic authentication with the token as password")
	}
	if who, err = g.findToken(c, presented); err == nil && ambient {
		err = g.sameSite(c.r)
	}
	return who, err
}

// findToken returns the caller that has a token of the configuration or of the state, a login, or a pass.
func (g *Gate) findToken(c *call, presented string) (caller, error) {
	who, err := g.findAnyToken(c, presented)
	if who.worker {
		return caller{}, orrery.Errorf(orrery.Forbidden, "the token %q only admits remote workers: put it in a worker's connect-token-file, and call the API with a token of another role", who.Name)
	}
	return who, err
}

// findAnyToken is findToken that also accepts the token of remote workers.
func (g *Gate) findAnyToken(c *call, presented string) (caller, error) {
	if p, ok := g.sessions.openPass(presented); ok {
		return g.holderOf(c, p)
	}
	hash := auth.HashToken(presented)
	if err := g.guesses.wait(c, hash); err != nil {
		return caller{}, err
	}
	done := g.guesses.begin(c.r, hash)
	who, err := g.callerWith(c.r.Context(), hash)
	if done(err != nil); err != nil {
		return who, err
	}
	g.guesses.record(c.r, hash, who.Name != "")
	switch {
	case who.Name == "":
		return who, c.challenge("this member does not know the token")
	case who.ID != 0 && !time.Now().Before(who.expires):
		return caller{}, c.challenge(fmt.Sprintf("the %s %q expired at %s", who.Way, who.Name, who.expires.UTC().Format(time.RFC3339)))
	}
	return who, nil
}

// callerWith is findToken without its checks. The result has no name if the token is unknown.
func (g *Gate) callerWith(ctx context.Context, hash auth.Hash) (caller, error) {
	if t, ok := auth.Match(*g.tokens.Load(), hash); ok {
		return callerOf(t), nil
	}
	return g.lookUp(ctx, hash, true)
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
