package httpapi

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/store"
)

// sessionLifetime is the lifetime of a session: a working day. A request in its second half renews it.
const sessionLifetime = 12 * time.Hour

// sessions creates and verifies session cookies. A cookie contains an expiry time and the name of a token, or
// the hash of one of the state. It is signed, together with the token's hash, with a key derived from the cluster's
// secret. So nothing is stored, the cookie is valid on all members and revoking the token revokes it.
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
	name := who.Name
	if who.ID != 0 || who.Way == store.WayLogin {
		name = byHash + string(who.token[:])
	}
	text := strings.Join([]string{
		base64.RawURLEncoding.EncodeToString([]byte(name)),
		strconv.FormatInt(who.until.UnixMilli(), 10),
		mark,
	}, cookieSeparator)
	return &http.Cookie{
		Name:     cookieName(r),
		Value:    text + cookieSeparator + s.sign(text, who.token),
		MaxAge:   int(time.Until(who.until).Round(time.Second).Seconds()),
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
		Secure:   mark == overTLS,
	}
}

func (s sessions) sign(text string, token auth.Hash) string {
	mac := hmac.New(sha256.New, s.key)
	mac.Write(token[:])
	mac.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// findSession returns the caller identified by a valid session cookie, and a renewed cookie to send or nil.
func (a *Authenticator) findSession(r *http.Request) (who caller, renewed *http.Cookie, err error) {
	cookie, none := r.Cookie(cookieName(r))
	if none != nil || strings.Count(cookie.Value, cookieSeparator) != cookieParts-1 {
		return who, nil, nil
	}
	parts := strings.Split(cookie.Value, cookieSeparator)
	name, _ := base64.RawURLEncoding.DecodeString(parts[0])
	end, _ := strconv.ParseInt(parts[1], 10, 64)
	text, until := strings.Join(parts[:cookieParts-1], cookieSeparator), time.UnixMilli(end)
	signedFor := func(token auth.Hash) bool {
		return hmac.Equal([]byte(parts[cookieParts-1]), []byte(a.sessions.sign(text, token))) &&
			time.Now().Before(until)
	}
	hash, ok := strings.CutPrefix(string(name), byHash)
	if ok && len(hash) == len(who.token) && signedFor(auth.Hash([]byte(hash))) {
		who, err = a.lookUp(r.Context(), auth.Hash([]byte(hash)), true)
	}
	for _, t := range *a.tokens.Load() {
		if t.Name == string(name) && signedFor(t.Hash) {
			who = callerOf(t)
		}
	}
	if who.Name == "" {
		return who, nil, err
	}
	who.until = until
	if time.Until(until) < sessionLifetime/2 &&
		path.Dir(r.URL.Path) == "/v1" &&
		!until.Equal(who.expires.Truncate(time.Millisecond)) {
		// Same path as at login.
		who.until = earliest(time.Now().Add(sessionLifetime), who.expires)
		renewed = a.sessions.cookie(r, who, parts[2])
	}
	return who, renewed, nil
}

// sessionCaller authenticates the caller by cookie. Without a valid one, the result has no name.
func (a *Authenticator) sessionCaller(c *call) (caller, error) {
	who, renewed, err := a.findSession(c.r)
	if renewed != nil {
		c.setCookie(renewed)
	}
	if who.Name != "" {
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
