package httpapi

import (
	"cmp"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/store"
)

// logIn exchanges a valid token for a cookie. It is recorded in the audit log.
func (a *API) logIn(c *call) error {
	err := a.sameSite(c.r)
	if err == nil {
		err = a.checkLogin(c)
	}
	if err != nil {
		c.errorText = err.Error()
	}
	a.logSession(c, "log_in")
	if err != nil {
		return err
	}
	if c.who.token != (tokenHash{}) {
		c.setCookie(a.sessions.create(c.r, c.who))
	}
	return a.session(c)
}

// checkLogin identifies the token in the body.
func (a *API) checkLogin(c *call) error {
	var sent api.Login
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	if a.isOpen() {
		c.become(anonymous)
		return nil
	}
	token := strings.TrimSpace(sent.Token)
	if token == "" {
		return orrery.Invalidf("token: missing: expected an API token")
	}
	if line, err := ParseToken(token); err == nil {
		return orrery.Invalidf("token: this is the configuration line of token %q: expected the token itself, also printed by orrery token create", line.Name)
	}
	who, err := a.findToken(c, token)
	if err != nil {
		return err
	}
	who.until = earliest(time.Now().Add(sessionLifetime), who.expires)
	c.become(who)
	return nil
}

// session describes the caller.
func (a *API) session(c *call) error {
	c.w.Header().Set("Cache-Control", "no-store")
	s := api.Session{
		Name: c.who.name, Way: c.who.way, Tokens: !a.isOpen(),
		Cookie: !c.who.until.IsZero(), ExpiresAt: earliest(c.who.until, c.who.expires).UTC().Truncate(time.Second),
		Member: a.self, Clear: isPlaintext(c.r),
	}
	c.addRoles(&s)
	return c.json(http.StatusOK, s)
}

// logOut ends a login, and deletes the cookie in the browser. The copy of a token's cookie stays
// valid until it expires or the token is revoked.
func (a *API) logOut(c *call) error {
	if err := a.sameSite(c.r); err != nil {
		return err
	}
	var err error
	if token, ambient := presentedToken(c.r); token != "" && !ambient {
		if c.who, err = a.findToken(c, token); orrery.CodeOf(err) == orrery.Invalid {
			err = nil // it has ended already
		}
	} else {
		c.who, _, err = a.findSession(c.r)
	}
	if err = cmp.Or(err, a.endLogin(c)); err != nil {
		return err
	}
	a.logSession(c, "log_out")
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
	return r.TLS == nil && !IsLoopback(r.RemoteAddr)
}

// sessionLifetime is the lifetime of a session: a working day. A request in its second half renews it.
const sessionLifetime = 12 * time.Hour

// sessions creates and verifies session cookies. A cookie contains an expiry time and the name of a token, or
// the hash of one of the state. It is signed, together with the token's hash, with a key derived from the cluster's secret. So nothing is
// stored, the cookie is valid on all members and revoking the token revokes it.
type sessions struct{ key []byte }

// newSessions derives the signing key. Without a cluster secret, the key is random.
func newSessions(clusterKey []byte) sessions {
	if len(clusterKey) == 0 {
		clusterKey = make([]byte, sha256.Size)
		rand.Read(clusterKey)
	}
	key, err := hkdf.Key(sha256.New, clusterKey, nil, "orrery sessions, HMAC-SHA-256, 1", sha256.Size)
	if err != nil {
		panic("httpapi: " + err.Error()) // only for key sizes that SHA-256 cannot produce
	}
	return sessions{key}
}

// The format of a cookie. Its mark records whether the browser uses TLS, which requires the attribute Secure.
const (
	overTLS         = "s"
	overPlaintext   = "c"
	cookieSeparator = "."
	byHash          = ":" // before a hash in place of the name; names have no colon
	cookieParts     = 4   // name, expiry, mark, signature
)

// create creates the cookie for a caller that presented a token. The Origin header shows whether the browser uses
// TLS, even behind proxies.
func (s sessions) create(r *http.Request, who caller) *http.Cookie {
	if r.TLS != nil {
		return s.cookie(r, who, overTLS)
	}
	return s.cookie(r, who, markOf(r.Header.Get("Origin")))
}

// markOf returns the mark for a browser that uses a URL.
func markOf(url string) string {
	if strings.HasPrefix(url, "https://") {
		return overTLS
	}
	return overPlaintext
}

// cookie sets no path, so the browser returns the cookie only to URLs next to the one that set it, even if
// a proxy serves the API under a prefix.
func (s sessions) cookie(r *http.Request, who caller, mark string) *http.Cookie {
	name := who.name
	if who.id != 0 || who.way == store.WayLogin {
		name = byHash + string(who.token[:])
	}
	text := strings.Join([]string{base64.RawURLEncoding.EncodeToString([]byte(name)), strconv.FormatInt(who.until.UnixMilli(), 10), mark}, cookieSeparator)
	return &http.Cookie{
		Name: cookieName(r), Value: text + cookieSeparator + s.sign(text, who.token),
		MaxAge: int(time.Until(who.until).Round(time.Second).Seconds()), HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: mark == overTLS,
	}
}

func (s sessions) sign(text string, token tokenHash) string {
	mac := hmac.New(sha256.New, s.key)
	mac.Write(token[:])
	mac.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// findSession returns the caller identified by a valid session cookie, and a renewed cookie to send or nil.
func (a *API) findSession(r *http.Request) (who caller, renewed *http.Cookie, err error) {
	cookie, none := r.Cookie(cookieName(r))
	if none != nil || strings.Count(cookie.Value, cookieSeparator) != cookieParts-1 {
		return who, nil, nil
	}
	parts := strings.Split(cookie.Value, cookieSeparator)
	name, _ := base64.RawURLEncoding.DecodeString(parts[0])
	end, _ := strconv.ParseInt(parts[1], 10, 64)
	text, until := strings.Join(parts[:cookieParts-1], cookieSeparator), time.UnixMilli(end)
	signedFor := func(token tokenHash) bool {
		return hmac.Equal([]byte(parts[cookieParts-1]), []byte(a.sessions.sign(text, token))) && time.Now().Before(until)
	}
	if hash, ok := strings.CutPrefix(string(name), byHash); ok && len(hash) == len(who.token) && signedFor(tokenHash([]byte(hash))) {
		who, err = a.lookUp(r.Context(), tokenHash([]byte(hash)), true)
	}
	for _, t := range *a.tokens.Load() {
		if t.Name == string(name) && signedFor(t.hash) {
			who = t.caller()
		}
	}
	if who.name == "" {
		return who, nil, err
	}
	if who.until = until; time.Until(until) < sessionLifetime/2 && path.Dir(r.URL.Path) == "/v1" && !until.Equal(who.expires.Truncate(time.Millisecond)) { // same path as at login
		who.until = earliest(time.Now().Add(sessionLifetime), who.expires)
		renewed = a.sessions.cookie(r, who, parts[2])
	}
	return who, renewed, nil
}

// sessionCaller authenticates the caller by cookie. Without a valid one, the result has no name.
func (a *API) sessionCaller(c *call) (caller, error) {
	who, renewed, err := a.findSession(c.r)
	if renewed != nil {
		c.setCookie(renewed)
	}
	if who.name != "" {
		c.w.Header().Set("Cache-Control", "private, no-cache") // caches handle Authorization correctly, but not cookies
	}
	return who, err
}

func (c *call) setCookie(cookie *http.Cookie) {
	c.w.Header().Add("Set-Cookie", cookie.String())
}

// cookieName includes the port, since cookies are shared by all ports of a host, which may run several
// agents.
func cookieName(r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil && port != "" {
		return "orrery-" + port
	}
	return "orrery"
}

// sameSite rejects cross-site requests and DNS rebinding, by which a web page could use a browser's access to this
// API to run commands.
func (a *API) sameSite(r *http.Request) error {
	if err := a.crossOrigin.Check(r); err != nil {
		return statusError(http.StatusForbidden, "request from another origin, which cors-origin does not allow: %v", err)
	}
	host := hostOf(r.Host)
	if a.isOwnHost(host) {
		return nil
	}
	err := statusError(http.StatusForbidden, "host %q: expected an IP address, localhost, a member's name or a configured name: http-hosts: [%s]. "+
		"This protects the API from DNS rebinding", host, host)
	if a.hostWarnings.Allow() {
		a.log.Warn("request refused: unknown host name", "host", host, "from", r.RemoteAddr, "error", err)
	}
	return err
}

// isOwnHost reports whether a host name belongs to this cluster. Otherwise an attacker could point their own name
// at this API after the browser has loaded their page (DNS rebinding).
func (a *API) isOwnHost(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if _, err := netip.ParseAddr(host); err == nil || host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	for _, pattern := range *a.hosts.Load() {
		domain, any := strings.CutPrefix(pattern, "*")
		if host == pattern || any && strings.HasSuffix(host, domain) {
			return true
		}
	}
	for _, m := range a.backend.Members() {
		if strings.EqualFold(m.Name, host) {
			return true
		}
	}
	return false
}

// SetHosts replaces the accepted host names, in addition to addresses and names of members. It may be
// called while requests are served. See [CheckHost] for the format.
func (a *API) SetHosts(hosts []string) {
	normalized := make([]string, len(hosts))
	for i, host := range hosts {
		normalized[i] = strings.ToLower(strings.TrimSuffix(host, "."))
	}
	a.hosts.Store(&normalized)
}

var hostPattern = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*\.?$`)

// CheckHost checks that host is a host name without a port, or "*." and a domain for all names within it.
func CheckHost(host string) error {
	if hostPattern.MatchString(host) {
		return nil
	}
	return fmt.Errorf("%q: expected a host name without a port, such as orrery.example.com, or *.example.com", host)
}

// fromBrowser reports whether a request comes from a browser, which may add stored passwords to requests of
// any page.
func fromBrowser(r *http.Request) bool {
	h := r.Header
	return cmp.Or(h.Get("Origin"), h.Get("Sec-Fetch-Site")) != "" || strings.HasPrefix(h.Get("User-Agent"), "Mozilla/")
}

// CheckExposure rejects an address that is reachable from other machines if the API requires no token, since anyone
// could then run commands.
func CheckExposure(addr string, tokens int, insecure, allowAnonymous bool) error {
	if IsLoopback(addr) || tokens > 0 || insecure || allowAnonymous {
		return nil
	}
	return orrery.Invalidf("http-addr %q: without an API token, anyone who can reach this address could run commands: "+
		"add an api-token (see orrery token create), listen on loopback, such as 127.0.0.1:8080, or set allow-anonymous: true", addr)
}

// IsLoopback reports whether an address, "host:port" or a host, is only reachable from this machine.
func IsLoopback(addr string) bool {
	host := hostOf(addr)
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// allOrigins reports whether pages of all origins are allowed, which requires tokens.
func (a *API) allOrigins() bool {
	return !a.isOpen() && slices.Contains(a.opts.CORSOrigins, "*")
}
