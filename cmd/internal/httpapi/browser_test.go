package httpapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

func withKey(o *httpapi.Options) { o.Key = []byte("the secret of the cluster") }

// page sends a request like a script on a page from http://localhost. cookie may be "".
func (m *member) page(method, path, body, cookie string, headers ...string) reply {
	m.t.Helper()
	r, err := http.NewRequest(method, m.outer.URL+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	r.Host = "localhost"
	r.Header.Set("Accept", "application/json, application/problem+json")
	r.Header.Set("User-Agent", "Mozilla/5.0")
	if method != "GET" {
		r.Header.Set("Origin", "http://localhost")
	}
	if cookie != "" {
		r.Header.Set("Cookie", cookie)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	return m.send(r)
}

// cookie returns the cookie that a browser would send back.
func (r reply) cookie() string {
	value, _, _ := strings.Cut(r.header.Get("Set-Cookie"), ";")
	return value
}

func login(token string) string { return fmt.Sprintf(`{"token":%q}`, token) }

func TestSessionHasTheRightsOfItsToken(t *testing.T) {
	w := newWorld(t, withTokens, withKey)
	answer := w.a.page("POST", "/v1/session", login(secret+"run"), "").want(200, "")
	s := as[api.Session](answer)
	if s.Name != "runner" || s.Scope != "run" || !s.Tokens || !s.Cookie ||
		s.Member != "a" || time.Until(s.ExpiresAt) < 11*time.Hour {
		t.Errorf("%+v", s)
	}
	cookie := answer.cookie()
	set := answer.header.Get("Set-Cookie")
	if !strings.HasPrefix(set, "orrery=") || !strings.HasSuffix(set, "; HttpOnly; SameSite=Strict") {
		t.Errorf("set %s", set)
	}
	for _, m := range []*member{w.a, w.b} {
		s := as[api.Session](m.page("GET", "/v1/session", "", cookie).want(200, ""))
		if s.Name != "runner" || s.Member != m.name {
			t.Errorf("%+v", s)
		}
		m.page("GET", "/v1/jobs", "", cookie).want(200, "[]")
		m.page("POST", "/v1/jobs", jobJSON("a", "true"), cookie).want(403, `\"runner\" has run in *`)
		m.page("POST", "/v1/jobs/a", "", cookie, "Origin: http://localhost:81").want(403, "another origin")
		// A proxy's password.
		m.page("GET", "/v1/jobs", "", cookie, "Authorization: Basic cHJveHk6cGFzc3dvcmQ=").want(200, "[]")
		m.page("GET", "/v1/jobs", "", cookie, "Authorization: Bearer wrong").want(401, "does not know the token")
	}
	w.b.page("DELETE", "/v1/session", "", cookie, "Origin: http://evil.example").want(403, "another origin")
	gone := w.b.page("DELETE", "/v1/session", "", cookie).want(204, "")
	if gone.header.Get("Set-Cookie") != "orrery=; Max-Age=0; HttpOnly; SameSite=Strict" {
		t.Errorf("set %s", gone.header.Get("Set-Cookie"))
	}
	w.a.api.Auth.SetTokens(tokens(t, auth.TokenLine("runner", "run", "another token")))
	w.a.page("GET", "/v1/jobs", "", cookie).want(401, "log in again")
}

func TestInvalidSessions(t *testing.T) {
	w := newWorld(t, withTokens, withKey)
	other := newWorld(t, withTokens)
	runner := tokens(t, auth.TokenLine("runner", "run", secret+"run"))[0]
	in := func(d time.Duration) string { return w.a.api.CookieUntil(runner, "localhost", time.Now().Add(d)) }
	w.a.page("GET", "/v1/jobs", "", in(time.Hour)).want(200, "")
	parts := strings.Split(in(time.Hour), ".")
	later := strings.Join([]string{parts[0], parts[1] + "0", parts[2], parts[3]}, ".")
	for what, cookie := range map[string]string{
		"ended":                        in(-time.Second),
		"made longer":                  later,
		"of another cluster":           other.a.api.CookieUntil(runner, "localhost", time.Now().Add(time.Hour)),
		"of another agent of the host": w.a.api.CookieUntil(runner, "localhost:8081", time.Now().Add(time.Hour)),
		"cut":                          strings.Join(parts[:3], "."),
		"empty":                        "orrery=",
		"dots":                         "orrery=...",
	} {
		r := w.a.page("GET", "/v1/session", "", cookie)
		if r.status != 401 || r.header.Get("WWW-Authenticate") != "Bearer" ||
			r.header.Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %v %s", what, r.status, r.header, r.body)
		}
	}
}

// Only responses under the path of the first cookie renew it: under another path, a browser would store a second one.
func TestActiveSessionIsRenewed(t *testing.T) {
	w := newWorld(t, withTokens, withKey)
	runner := tokens(t, auth.TokenLine("runner", "run", secret+"run"))[0]
	for left, again := range map[time.Duration]bool{5 * time.Hour: true, 7 * time.Hour: false} {
		cookie := w.a.api.CookieUntil(runner, "localhost", time.Now().Add(left))
		if r := w.a.page("GET", "/v1/jobs/none/next", "", cookie); r.cookie() != "" {
			t.Errorf("renewed under another path: %v", r.header)
		}
		r := w.a.page("GET", "/v1/jobs", "", cookie).want(200, "")
		if (r.cookie() != "") != again {
			t.Errorf("with %v left: %v", left, r.header)
		}
		if again {
			w.a.page("GET", "/v1/jobs", "", r.cookie()).want(200, "")
		}
	}
}

// A stream ends when its session expires; the page reconnects with its renewed cookie.
func TestSessionExpiryEndsItsStreams(t *testing.T) {
	w := newWorld(t, withTokens, withKey)
	runner := tokens(t, auth.TokenLine("runner", "run", secret+"run"))[0]
	w.a.ask("POST", "/v1/jobs", jobJSON("long", "hang on"), "Authorization: Bearer "+secret+"write").want(201, "")
	for _, m := range []*member{w.a, w.b} {
		cookie := w.a.api.CookieUntil(runner, "localhost", time.Now().Add(300*time.Millisecond))
		m.page("POST", "/v1/jobs/long?wait=1h", "", cookie).want(401, "session expired")
	}
}

func TestLogin(t *testing.T) {
	log := &witness.Log{}
	w := newWorld(t, withTokens, withKey, func(o *httpapi.Options) { o.Log = slog.New(slog.NewTextHandler(log, nil)) })
	w.a.page("POST", "/v1/session", login("wrong"), "").want(401, "does not know the token")
	w.a.page("POST", "/v1/session", login(""), "").want(400, "token: missing")
	w.a.page("POST", "/v1/session", login(auth.TokenLine("x", "run", secret+"run")), "").
		want(400, "expected the token itself")
	w.a.page("POST", "/v1/session", login(secret+"run"), "", "Origin: http://evil.example").want(403, "another origin")
	if strings.Contains(log.String(), secret) {
		t.Error("the log has the token")
	}
	far := w.a.page("POST", "/v1/session", login(" "+secret+"run\n"), "", "X-Forwarded-Proto: http").
		want(200, `"clear":true`)
	if strings.Contains(far.header.Get("Set-Cookie"), "Secure") {
		t.Errorf("%v", far.header)
	}
	safe := w.a.page(
		"POST", "/v1/session", login(secret+"run"), "", "X-Forwarded-Proto: https",
		"Origin: https://localhost", "Sec-Fetch-Site: same-origin",
	).want(200, "")
	if strings.Contains(safe.body, "clear") || !strings.Contains(safe.header.Get("Set-Cookie"), "; Secure") {
		t.Errorf("%s %v", safe.body, safe.header)
	}
	if !strings.Contains(log.String(), "audit.who=runner") || !strings.Contains(log.String(), "audit.action=log_in") {
		t.Errorf("the log does not name who logged in: %s", log.String())
	}
	w.a.api.Auth.SetTokens(nil)
	if r := w.a.page("POST", "/v1/session", login(""), "").want(200, `"tokens":false`); r.cookie() != "" {
		t.Errorf("a cookie without a login: %v", r.header)
	}
	w.a.page("GET", "/v1/session", "", "").want(200, `"name":"anonymous","way":"anonymous","scope":"admin","roles":[{"scope":"*","role":"admin"}],"scopes":[],"tokens":false,"cookie":false`)
}

// The login is throttled like all other requests.
func TestGuessingAtTheLogin(t *testing.T) {
	w := newWorld(t, withTokens)
	ctx, enough := context.WithTimeout(t.Context(), patience)
	defer enough()
	codes := make(chan int)
	const guesses = 100
	for n := range guesses {
		go func() {
			r := httptest.NewRequestWithContext(
				ctx, "POST", "/v1/session", strings.NewReader(login(fmt.Sprint("guess", n))),
			)
			r.Host = "localhost"
			r.RemoteAddr = "192.0.2.1:1"
			answer := httptest.NewRecorder()
			w.a.api.ServeHTTP(answer, r)
			codes <- answer.Code
		}()
	}
	slowed := false
	for range guesses {
		if code := <-codes; code == http.StatusTooManyRequests && !slowed {
			slowed = true
			enough()
		}
	}
	if !slowed {
		t.Error("too many tokens were checked without delay")
	}
}

// Only a page load makes the browser prompt for a password.
func TestNoPromptForScripts(t *testing.T) {
	w := newWorld(t, withTokens)
	for mode, prompts := range map[string]bool{"": true, "navigate": true, "cors": false} {
		r := w.a.page("GET", "/v1/jobs", "", "", "Accept: text/html,*/*", "Sec-Fetch-Mode: "+mode).want(401, "")
		asked := strings.Contains(strings.Join(r.header.Values("WWW-Authenticate"), ","), "Basic")
		if asked != prompts {
			t.Errorf("%q: %v", mode, r.header)
		}
	}
}

// Forwarded responses have each header once: browsers ignore duplicates of these.
func TestCommonResponseHeaders(t *testing.T) {
	w := newWorld(t, withTokens, func(o *httpapi.Options) { o.CORSOrigins = []string{"https://friend.example"} })
	token := "Authorization: Bearer " + secret + "read"
	for _, path := range []string{"/v1/jobs", "/v1/raft/peers", "/nothing", "/health"} {
		for origin, whose := range map[string]string{
			"":                       "same-origin",
			"https://evil.example":   "same-origin",
			"https://friend.example": "cross-origin",
		} {
			r := w.b.ask("GET", path, "", token, "Origin: "+origin)
			if got := r.header.Values("Cross-Origin-Resource-Policy"); len(got) != 1 || got[0] != whose {
				t.Errorf("%s for a page of %q: %q", path, origin, got)
			}
			got := r.header.Values("X-Content-Type-Options")
			if len(got) != 1 || len(r.header.Values("Access-Control-Allow-Origin")) > 1 {
				t.Errorf("%s: %v", path, r.header)
			}
		}
	}
}
