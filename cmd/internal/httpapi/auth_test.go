package httpapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/internal/access"
)

func tokens(t testing.TB, lines ...string) []auth.Token {
	t.Helper()
	list := make([]auth.Token, len(lines))
	for i, line := range lines {
		var err error
		list[i], err = auth.ParseToken(line)
		if err != nil {
			t.Fatal(err)
		}
	}
	return list
}

// The scheme is case-insensitive, and an empty token is no token.
func TestAuthorizationHeader(t *testing.T) {
	w := newWorld(t, withTokens)
	for _, header := range []string{"Bearer ", "bearer ", "BEARER  ", ""} {
		w.a.ask("GET", "/v1/jobs", "", "Authorization: "+header+secret+"read").want(200, "[]")
	}
	for _, header := range []string{"Bearer", "Bearer ", "Basic Og==", "Basic YTo="} { // ":" and "a:"
		if r := w.a.ask("GET", "/v1/jobs", "", "Authorization: "+header); r.status != 401 {
			t.Errorf("%s: %d", header, r.status)
		}
	}
}

// DNS rebinding: an attacker can point their own name at this API, and the browser treats it as their origin.
func TestHostHeaderIsChecked(t *testing.T) {
	log := &witness.Log{}
	w := newWorld(t, func(o *httpapi.Options) {
		o.Hosts, o.Log = []string{"Orrery.example.com", "*.svc.cluster.local"}, slog.New(slog.NewTextHandler(log, nil))
	})
	ask := func(host, path string, headers ...string) reply {
		r, err := http.NewRequest("GET", w.a.outer.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		for _, h := range headers {
			name, value, _ := strings.Cut(h, ": ")
			r.Header.Set(name, value)
		}
		return w.a.send(r)
	}
	leads := map[string]bool{
		"127.0.0.1":                        true,
		"10.0.0.1:8080":                    true,
		"[::1]:8080":                       true,
		"localhost":                        true,
		"a.localhost:1":                    true,
		"LOCALHOST.":                       true,
		"a":                                true,
		"B:8080":                           true,
		"gone":                             true, // members
		"orrery.example.com:80":            true,
		"orrery.example.com.":              true,
		"orrery.default.svc.cluster.local": true,
		"rebound.example":                  false,
		"a.rebound.example:8080":           false,
		"x.orrery.example.com":             false,
		"svc.cluster.local":                false,
		"evilsvc.cluster.local":            false,
	}
	for host, leads := range leads {
		want := http.StatusOK
		if !leads {
			want = http.StatusForbidden
		}
		if r := ask(host, "/v1/jobs"); r.status != want {
			t.Errorf("%s: %d, want %d: %s", host, r.status, want, r.body)
		}
		ask(host, "/health").want(200, "healthy") // public
	}
	eventually(t, "the operator reads which key to set", func() bool {
		return strings.Contains(log.String(), "http-hosts")
	})

	w.a.api.Auth.SetHosts([]string{"rebound.example"})
	ask("rebound.example", "/v1/jobs").want(200, "")

	w.a.api.Auth.SetTokens(tokens(t, auth.TokenLine("x", "read", secret)))
	// Browsers never add it automatically.
	ask("other.example", "/v1/jobs", "Authorization: Bearer "+secret).want(200, "")
	password := asPassword("x", secret)
	ask("other.example", "/v1/jobs", password).want(200, "")
	ask("other.example", "/v1/jobs", password, "User-Agent: Mozilla/5.0").want(403, "http-hosts")
	ask("other.example", "/v1/jobs", password, "Sec-Fetch-Site: same-origin").want(403, "http-hosts")
	ask("a", "/v1/jobs", password, "User-Agent: Mozilla/5.0").want(200, "")
}

func TestInvalidHosts(t *testing.T) {
	for host, ok := range map[string]bool{
		"a": true, "a.b-c.d_e": true, "*.a": true, "a.": true, "": false, "*": false,
		"a:80": false, "http://a": false, "a/b": false, "*a": false, "a..b": false,
	} {
		if err := auth.CheckHost(host); (err == nil) != ok {
			t.Errorf("%q: %v", host, err)
		}
	}
}

// The origin * has no effect without tokens.
func TestWildcardOriginNeedsTokens(t *testing.T) {
	w := newWorld(t, withTokens, func(o *httpapi.Options) { o.CORSOrigins = []string{"*"} })
	page := "Origin: https://any.example"
	r := w.a.ask("GET", "/v1/jobs", "", page, "Authorization: Bearer "+secret+"read").want(200, "")
	if r.header.Get("Access-Control-Allow-Origin") == "" {
		t.Errorf("%v", r.header)
	}
	w.a.api.Auth.SetTokens(nil)
	if r := w.a.ask("GET", "/v1/jobs", "", page); r.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("%v", r.header)
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), page).want(403, "another origin")
}

// Revoking a token ends its streams, on the server and on a member that forwards them.
func TestRevokingATokenEndsItsStreams(t *testing.T) {
	line := func(scope string) string { return auth.TokenLine("x", scope, secret) }
	for name, after := range map[string][]string{
		"revoked":     {auth.TokenLine("y", "admin", "another")},
		"may do less": {line("read")},
		"all revoked": nil,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(o *httpapi.Options) { o.Tokens = tokens(t, line("write")) })
			authorization := "Authorization: Bearer " + secret
			w.a.ask("POST", "/v1/jobs", jobJSON("long", "hang on"), authorization).want(201, "")
			id := w.a.ask("POST", "/v1/jobs/long", "", authorization).want(200, "").header.Get("X-Orrery-Execution")
			for _, m := range []*member{w.a, w.b} {
				events := m.listen("/v1/events", authorization)
				output := m.listen("/v1/jobs/long/executions/"+id+"/output?follow", authorization)
				waited := make(chan reply, 1)
				go func() { waited <- m.ask("POST", "/v1/jobs/long?wait=1h", "", authorization) }()
				eventually(t, "three are open", func() bool { return m.api.UnderWay() >= 3 })

				m.api.Auth.SetTokens(tokens(t, line("admin"))) // it keeps all its rights
				if n := m.api.UnderWay(); n < 3 {
					t.Errorf("%d are open", n)
				}
				m.api.Auth.SetTokens(tokens(t, after...))
				m.ends(events)
				m.ends(output)
				select {
				case r := <-waited:
					r.want(401, "may or may not have happened")
				case <-afterPatience():
					t.Fatal("it waits on")
				}
				m.api.Auth.SetTokens(tokens(t, line("write")))
			}
		})
	}
}

// Adding the first token ends anonymous streams.
func TestFirstTokenEndsAnonymousStreams(t *testing.T) {
	w := newWorld(t)
	events := w.a.listen("/v1/events")
	w.a.api.Auth.SetTokens(tokens(t, auth.TokenLine("x", "read", secret)))
	w.a.ends(events)
}

// Guessing is throttled without delaying other clients.
func TestGuessing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, withTokens)
	ask := func(from, token string) int {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		r := httptest.NewRequestWithContext(ctx, "GET", "/v1/jobs", nil)
		r.RemoteAddr = from
		r.Header.Set("Authorization", "Bearer "+token)
		answer := httptest.NewRecorder()
		w.a.api.ServeHTTP(answer, r)
		return answer.Code
	}
	good, late := secret+"read", secret+"run"
	if code := ask("192.0.2.1:1", good); code != 200 {
		t.Fatal(code)
	}
	const guesses = 200
	codes := make(chan int, guesses)
	ask("192.0.2.1:1", "wrong")
	for n := range guesses {
		go func() { codes <- ask(fmt.Sprintf("192.0.2.1:%d", n+2), fmt.Sprint("wrong", n)) }()
	}
	count := map[int]int{}
	for range guesses {
		count[<-codes]++
	}
	if count[429] == 0 || count[401]+count[429] != guesses {
		t.Errorf("answers by status: %v", count)
	}
	if code := ask("192.0.2.1:1", good); code != 200 {
		t.Errorf("a client that had the right token before: %d", code)
	}
	if code := ask("192.0.2.2:1", late); code != 200 {
		t.Errorf("another address: %d", code)
	}
	eventually(t, "a new client of the address has its turn", func() bool { return ask("192.0.2.1:1", late) == 200 })
}

// A flood of addresses uses bounded memory.
func TestGuessTableIsBounded(t *testing.T) {
	w := newWorld(t, withTokens)
	for n := range 25_000 {
		r := httptest.NewRequest("GET", "/v1/jobs", nil)
		r.RemoteAddr = fmt.Sprintf("[2001:db8:%x:%x::1]:1", n>>8, n&0xff)
		r.Header.Set("Authorization", "Bearer wrong")
		w.a.api.ServeHTTP(httptest.NewRecorder(), r)
	}
	if n := w.a.api.Guessers(); n == 0 || n > 10_000 {
		t.Errorf("%d addresses are kept", n)
	}
}

// ends waits for the end of a stream.
func (m *member) ends(events <-chan sse) {
	m.t.Helper()
	for {
		select {
		case _, more := <-events:
			if !more {
				return
			}
		case <-afterPatience():
			m.t.Fatal("the stream does not end")
		}
	}
}

// Pruning never deletes jobs of another scope, whether or not the list has a scope.
func TestPruningHasAScope(t *testing.T) {
	w := newWorld(t)
	apply := func(more string, jobs ...string) reply {
		return w.a.ask("POST", "/v1/jobs:apply", fmt.Sprintf(`{"jobs":[%s]%s}`, strings.Join(jobs, ","), more))
	}
	there := func(query string) (names []string) {
		for _, j := range as[[]api.Job](w.a.ask("GET", "/v1/jobs"+query, "")) {
			names = append(names, j.Name)
		}
		return names
	}
	want := func(what, query string, names ...string) {
		t.Helper()
		if got := there(query); !slices.Equal(got, names) {
			t.Errorf("%s: %q, want %q", what, got, names)
		}
	}
	const a, b = `,"scope":"a","prune_scope":true`, `,"scope":"b","prune_scope":true`
	apply("", jobJSON("plain", "true"), jobJSON("other", "true")).want(200, "")
	apply(a, jobJSON("a1", "true"), jobJSON("a2", "true")).want(200, "")
	apply(b, jobJSON("b1", "true")).want(200, "")
	want("each has its own", "", "a1", "a2", "b1", "other", "plain")
	want("which can be listed", "?metadata[orrery/scope]=a", "a1", "a2")

	apply(a, jobJSON("a1", "true")).want(200, `"name":"a2","action":"delete"`)
	apply(`,"prune":true`, jobJSON("plain", "true")).want(200, `"name":"other","action":"delete"`)
	want("each list prunes only its scope", "", "a1", "b1", "plain")

	apply("", jobJSON("a1", "false")).want(200, `"fields":["executor_config"]`)
	want("who says nothing of scopes changes none", "?metadata[orrery/scope]=a", "a1")
	apply(b, jobJSON("b1", "true"), jobJSON("a1", "true")).want(409, `job "a1": it belongs to scope "a"`)
	apply(b, jobJSON("b1", "true"), jobJSON("a1", "true", `"metadata":{"orrery/scope":"b"}`)).
		want(200, `"fields":["metadata","executor_config"]`)
	want("a job is taken over", "?metadata[orrery/scope]=b", "a1", "b1")
	apply(b, jobJSON("plain", "true")).want(200, "")
	want("and so is one that had none", "?metadata[orrery/scope]=b", "plain")

	apply("", `{"name":"child","parent_job":"plain","executor":"shell","executor_config":{"command":"true"}}`).
		want(200, "")
	apply(b).want(400, `job "plain": cannot be deleted: "child", which is not in the list, needs it`)
	apply(`,"prune":true,"scope":"a"`).want(400, "use prune_scope")
	apply(`,"prune_scope":true`).want(400, "scope is missing")
	w.a.ask(
		"POST",
		"/v1/jobs:plan?scope=b&prune_scope",
		"["+jobJSON("plain", "true", `"metadata":{"orrery/scope":"a"}`)+"]",
	).want(400, `has scope "a", but the list has scope "b"`)
}

// Tries each operation with each credential, on a server and on a member that has to forward.
func TestRolesOfTheConfiguration(t *testing.T) {
	w := newWorld(t, withTokens)
	from := 0
	for _, op := range httpapi.Operations() {
		if strings.HasPrefix(op.Path, "/ping/") {
			continue // the path is the credential: see TestKeysOfPings
		}
		for _, credential := range []struct {
			token string
			role  access.Role
		}{
			{"", access.RoleNone},
			{"wrong", access.RoleNone},
			{secret + "read", access.RoleRead},
			{secret + "run", access.RoleRun},
			{secret + "write", access.RoleWrite},
			{secret + "admin", access.RoleAdmin},
		} {
			for _, m := range []*member{w.a, w.b} {
				from++
				// Each has its own allowance of guesses.
				code := m.begins(op, credential.token, fmt.Sprintf("192.0.%d.%d:1", from/250, from%250))
				let := code != http.StatusUnauthorized && code != http.StatusForbidden
				want := op.Public || credential.role >= max(op.Role, access.RoleRead)
				if let != want || (!let && (code == http.StatusUnauthorized) != (credential.role == access.RoleNone)) {
					t.Errorf("%s %s on %s with %q: %d, and it needs %s",
						op.Method, op.Path, m.name, credential.token, code, op.Role)
				}
			}
		}
	}
}

var variable = regexp.MustCompile(`\{[a-z]+\}`)

// begins calls an operation and returns the status, without waiting for the body.
func (m *member) begins(op httpapi.Operation, token, from string) int {
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	// So that the proxy aborts a response as in a real server.
	ctx = context.WithValue(ctx, http.ServerContextKey, &http.Server{})
	r := httptest.NewRequestWithContext(ctx, op.Method, variable.ReplaceAllString(op.Path, "nothing"), http.NoBody)
	r.RemoteAddr = from
	r.Host = "localhost"
	r.Header.Set("Orrery-Caller", forgedAdmin) // only members may send these
	r.Header.Set("Orrery-Who", "boss")
	r.Header.Set("Orrery-Caller", `{"Way":"configuration","Rights":{"*":5}}`)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer := &first{header: http.Header{}, begun: cancel}
	func() {
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
		}()
		m.api.ServeHTTP(answer, r)
	}()
	return answer.status
}

// first is a response writer that records only the status.
type first struct {
	header http.Header
	status int
	begun  func()
}

func (f *first) Header() http.Header { return f.header }
func (f *first) WriteHeader(status int) {
	if f.status == 0 {
		f.status = status
		f.begun()
	}
}
func (f *first) Write(b []byte) (int, error) {
	f.WriteHeader(http.StatusOK)
	return len(b), nil
}

// An operation that is public is listed here, and one that changes something needs more than the role read.
func TestEachOperationNeedsARole(t *testing.T) {
	open := []string{
		"POST /v1/session", "DELETE /v1/session", "GET /", "GET /health", "GET /health/live", "GET /health/ready",
		"GET /openapi.json", "GET /ui/",
		"GET /definitions.schema.json", "GET /v1/login", "POST /v1/login", "GET /v1/callback",
		"POST /v1/tokens:exchange",
	}
	reads := []string{
		"POST /v1/jobs:plan", "POST /v1/calendars:convert", "POST /v1/rehearsal", "POST /v1/session",
		"DELETE /v1/session", "POST /v1/login", "POST /v1/tokens:exchange",
	}
	for _, op := range httpapi.Operations() {
		name := op.Method + " " + op.Path
		if strings.HasPrefix(op.Path, "/ping/") {
			continue
		}
		if op.Public != slices.Contains(open, name) {
			t.Errorf("%s needs %s: is that meant?", name, op.Role)
		}
		changes := op.Method != http.MethodGet && !slices.Contains(reads, name)
		if changes && op.Role <= access.RoleRead {
			t.Errorf("%s needs %s: a write needs more", name, op.Role)
		}
	}
}
