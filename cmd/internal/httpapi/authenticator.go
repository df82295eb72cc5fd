package httpapi

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Authenticator identifies the callers of the API, and ends calls whose rights are revoked. Its exported methods may be
// called while requests are served.
type Authenticator struct {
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

// newAuthenticator returns an Authenticator that lacks only its gateway.
func newAuthenticator(b Backend, o Options) *Authenticator {
	a := &Authenticator{
		backend:      b,
		vault:        o.Vault,
		log:          o.Log,
		noCluster:    o.NoCluster != nil,
		vouching:     o.Vouching,
		known:        knownTokens{used: map[uint64]bool{}},
		sessions:     newSessions(o.Key),
		active:       activeCalls{calls: map[*call]context.CancelFunc{}},
		guesses:      newGuesses(),
		unverified:   semaphore.NewWeighted(maxUnverified),
		origins:      o.CORSOrigins,
		crossOrigin:  http.NewCrossOriginProtection(),
		hostWarnings: rate.NewLimiter(rate.Every(time.Minute), 5),
	}
	a.SetTokens(o.Tokens)
	a.SetScoped(o.Scoped)
	a.SetHosts(o.Hosts)
	a.SetTrustedProxies(o.TrustedProxies)
	for _, origin := range o.CORSOrigins {
		if origin != "*" {
			_ = a.crossOrigin.AddTrustedOrigin(origin) // an invalid origin matches no page
		}
	}
	return a
}

// SetTokens replaces the tokens of the configuration. It ends the calls that the new tokens would not allow.
func (a *Authenticator) SetTokens(tokens []auth.Token) {
	a.tokens.Store(&tokens)
	a.endUnauthorized()
}

// SetScoped sets whether the cluster has defined a scope, so that nobody is anonymous. It is like SetTokens.
func (a *Authenticator) SetScoped(scoped bool) {
	a.scoped.Store(scoped)
	a.endUnauthorized()
}

// isOpen reports whether the API needs no token. Otherwise only known callers learn the names and the
// troubles of members.
func (a *Authenticator) isOpen() bool { return len(*a.tokens.Load()) == 0 && !a.scoped.Load() }

// identify authenticates the caller, and checks that it can have what the operation needs.
func (a *Authenticator) identify(c *call) (err error) {
	who, forwarded := c.r.Context().Value(callerKey{}).(caller)
	if !forwarded && c.op.needs != public {
		if who, err = a.authenticate(c); who.proxy && err == nil {
			who, err = a.behindProxy(c, who)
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
			who.Rights[scope] = min(role, access.RoleRead)
		}
	}
	c.who = who
	return c.require(c.op.needs)
}

// require refuses a caller that lacks a role.
func (c *call) require(needs requirement) error {
	where := "the whole cluster (scope *)"
	switch rights := c.who.Rights.Narrow(needs.role, c.who.Within); {
	case needs.reach < someScope, rights.May(needs.role, access.AllScopes), needs.reach == someScope && len(rights) > 0:
		return nil
	case c.who.Within != "":
		where = "scope " + c.who.Within
	case needs.reach == someScope:
		where = "some scope"
	}
	return check.Errorf(check.Forbidden, "%s %s needs the role %s in %s; %s",
		c.r.Method, c.op.path, needs.role, where, c.who.Describe())
}

// authenticate identifies a caller by its token or session cookie. The cookie takes precedence over a password
// that the browser may have added automatically, since that may be meant for a proxy.
func (a *Authenticator) authenticate(c *call) (who caller, err error) {
	if a.isOpen() {
		return anonymous, a.sameSite(c.r)
	}
	presented, ambient := presentedToken(c.r)
	if presented == "" || ambient {
		if who, err = a.sessionCaller(c); err != nil || who.Name != "" {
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

// findToken returns the caller that has a token of the configuration or of the state, a login, or a pass.
func (a *Authenticator) findToken(c *call, presented string) (caller, error) {
	who, err := a.findAnyToken(c, presented)
	if who.worker {
		return caller{}, check.Errorf(check.Forbidden, "the token %q only admits remote workers: put it in a worker's connect-token-file, and call the API with a token of another role",
			who.Name)
	}
	return who, err
}

// findAnyToken is findToken that also accepts the token of remote workers.
func (a *Authenticator) findAnyToken(c *call, presented string) (caller, error) {
	if p, ok := a.sessions.openPass(presented); ok {
		return a.holderOf(c, p)
	}
	hash := auth.HashToken(presented)
	if err := a.guesses.wait(c, hash); err != nil {
		return caller{}, err
	}
	done := a.guesses.begin(c.r, hash)
	who, err := a.callerWith(c.r.Context(), hash)
	done(err != nil)
	if err != nil {
		return who, err
	}
	a.guesses.record(c.r, hash, who.Name != "")
	switch {
	case who.Name == "":
		return who, c.challenge("this member does not know the token")
	case who.ID != 0 && !time.Now().Before(who.expires):
		return caller{}, c.challenge(who.describeExpiry())
	}
	return who, nil
}

// callerWith is findToken without its checks. The result has no name if the token is unknown.
func (a *Authenticator) callerWith(ctx context.Context, hash auth.Hash) (caller, error) {
	if t, ok := auth.Match(*a.tokens.Load(), hash); ok {
		return callerOf(t), nil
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
