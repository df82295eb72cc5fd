package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

var sessionRoutes = []operation{{
	method:     "POST",
	path:       "/v1/session",
	id:         "logIn",
	summary:    "log in: exchange an API token for a session cookie",
	standalone: true,
	body:       bodyLogin,
	response:   typeOf[api.Session](),
	handler:    plain(logIn),
}, {
	method:     "GET",
	path:       "/v1/session",
	id:         "session",
	summary:    "identity and roles of the caller",
	needs:      knownCaller,
	standalone: true,
	response:   typeOf[api.Session](),
	handler:    plain(showSession),
}, {
	method:     "DELETE",
	path:       "/v1/session",
	id:         "logOut",
	summary:    "log out: end the login on all members, and delete the session cookie",
	standalone: true,
	status:     http.StatusNoContent,
	handler:    plain(logOut),
}}

// logIn exchanges a valid token for a cookie. It is recorded in the audit log.
func logIn(c *call) error {
	err := c.api.Auth.sameSite(c.r)
	if err == nil {
		err = checkLogin(c)
	}
	if err != nil {
		c.errorText = err.Error()
	}
	c.logSession("log_in")
	if err != nil {
		return err
	}
	if c.who.token != (auth.Hash{}) {
		c.setCookie(c.api.Auth.sessions.create(c.r, c.who))
	}
	return showSession(c)
}

// checkLogin identifies the token in the body.
func checkLogin(c *call) error {
	var sent api.Login
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	if c.api.Auth.isOpen() {
		c.who = anonymous
		return nil
	}
	token := strings.TrimSpace(sent.Token)
	if token == "" {
		return check.Invalidf("token: missing: expected an API token")
	}
	if line, err := auth.ParseToken(token); err == nil {
		return check.Invalidf("token: this is the configuration line of token %q: expected the token itself, also printed by orrery token create", line.Name)
	}
	who, err := c.api.Auth.findToken(c, token)
	if err != nil {
		return err
	}
	who.until = earliest(time.Now().Add(sessionLifetime), who.expires)
	c.who = who
	return nil
}

// showSession describes the caller.
func showSession(c *call) error {
	c.w.Header().Set("Cache-Control", "no-store")
	s := api.Session{
		Name: c.who.Name, Person: c.who.Person, Way: c.who.Way, LogoutURL: c.logoutURL(), Tokens: !c.api.Auth.isOpen(),
		Cookie: !c.who.until.IsZero(), ExpiresAt: earliest(c.who.until, c.who.expires).UTC().Truncate(time.Second),
		Member: c.api.self, Clear: isPlaintext(c.r),
	}
	addRoles(c, &s)
	return c.json(http.StatusOK, s)
}

// logOut ends a login, and deletes the cookie in the browser. The copy of a token's cookie stays
// valid until it expires or the token is revoked.
func logOut(c *call) error {
	if err := c.api.Auth.sameSite(c.r); err != nil {
		return err
	}
	var err error
	if token, ambient := presentedToken(c.r); token != "" && !ambient {
		c.who, err = c.api.Auth.findToken(c, token)
		if check.CodeOf(err) == check.Invalid {
			err = nil // it has ended already
		}
	} else {
		c.who, _, err = c.api.Auth.findSession(c.r)
	}
	if err == nil && c.who.Way == store.WayLogin { // other callers have no login to end
		_, err = c.client().RevokeToken(c.who.ID)
	}
	if err != nil {
		return err
	}
	c.logSession("log_out")
	c.setCookie(&http.Cookie{Name: cookieName(c.r), HttpOnly: true, SameSite: http.SameSiteStrictMode, MaxAge: -1})
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// isPlaintext reports whether the connection is unencrypted. It trusts a proxy's claim to use TLS, since the
// result is only a hint for the user.
func isPlaintext(r *http.Request) bool {
	if proto := r.Header.Get("X-Forwarded-Proto"); proto != "" && r.TLS == nil {
		return !strings.HasPrefix(strings.ToLower(proto), "https")
	}
	return r.TLS == nil && !auth.IsLoopback(r.RemoteAddr)
}

// addRoles adds the caller's roles and the scopes that it can choose from.
func addRoles(c *call, s *api.Session) {
	highest := access.RoleNone
	s.Roles = []api.Grant{}
	s.Scopes = []string{}
	for _, scope := range c.who.Rights.Where(access.RolePing) {
		grant := api.Grant{Scope: scope, Role: c.who.Rights[scope].String()}
		if i := slices.IndexFunc(c.who.grants, func(g *orrerypb.Grant) bool { return g.GetScope() == scope }); i >= 0 {
			grant.Group = c.who.grants[i].GetGroup()
		}
		s.Roles = append(s.Roles, grant)
		highest = max(highest, c.who.Rights[scope])
	}
	s.Scope = highest.String()
	if c.api.opts.NoCluster == nil && (c.api.Auth.scoped.Load() || c.who.FromState()) {
		k, _ := c.client().Catalog() // without the state there is nothing to choose
		s.Scopes = append(s.Scopes, k.ScopeNames()...)
	}
}
