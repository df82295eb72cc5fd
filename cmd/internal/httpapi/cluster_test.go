package httpapi_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func afterPatience() <-chan time.Time { return time.After(patience) }

func TestTheCluster(t *testing.T) {
	w := newWorld(t)
	w.a.ask("GET", "/v1", "").want(200, `"agent":{"name":"a","version":"1.2.3"}`)
	if r := w.a.ask("GET", "/v1/members", "").want(200, `"statusText":"failed"`); r.header.Get("X-Total-Count") != "3" {
		t.Errorf("%v", r.header)
	}
	w.b.ask("GET", "/v1/leader", "").want(200, `"Name":"a"`)
	w.a.ask("GET", "/v1/isleader", "").want(200, `"I am a leader"`)
	w.b.ask("GET", "/v1/isleader", "").want(404, `"I am a follower"`)
	w.a.ask("GET", "/v1/raft/peers", "").want(200, `"leader":true`)
	w.b.ask("GET", "/v1/raft/peers", "").want(200, `"leader":true`)
	w.b.ask("DELETE", "/v1/raft/peers/c", "").want(200, "")
	w.a.wantCalled("a: remove peer c")
	w.b.ask("POST", "/v1/raft/transfer-leader", "").want(200, "")
	w.a.wantCalled("a: transfer")
	w.b.ask("POST", "/v1/leave", "").want(200, `["a"]`)
	w.a.wantCalled("b: leave false")
	w.b.ask("POST", "/v1/leave?now", "").want(200, `["a"]`)
	w.a.wantCalled("b: leave true")
	w.b.ask("POST", "/v1/join", "").want(200, "b is joining")
	w.a.wantCalled("b: join")
	w.b.ask("DELETE", "/v1/members/gone", "").want(200, `"Name":"gone"`) // a server: only the leader can remove it
	w.a.wantCalled("a: remove peer gone")
	w.a.wantCalled("a: remove gone")
	w.b.ask("DELETE", "/v1/members/logged", "").want(200, `"Name":"logged"`) // known only to raft
	w.a.wantCalled("a: remove peer logged")
	w.a.ask("POST", "/v1/members/b/drain", "").want(200, "no new work") // the member stores the setting itself
	w.a.wantCalled("b: drain true")
	w.b.ask("DELETE", "/v1/members/b/drain", "").want(200, "work again")
	w.a.wantCalled("b: drain false")
	w.a.ask("POST", "/v1/members/gone/drain", "").want(409, "not alive")
	w.a.ask("DELETE", "/v1/members/b", "").want(409, `member "b" is alive`)
	w.a.ask("DELETE", "/v1/members/x", "").want(404, "")
	r := w.b.ask("GET", "/v1/snapshot", "").want(200, "")
	if r.body != "the state" || r.header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("%q, %v", r.body, r.header)
	}
	w.b.ask("POST", "/v1/snapshot", strings.Repeat("s", 2<<20)).want(200, "restored") // longer than other bodies may be
	w.a.wantCalled("a: restore " + strings.Repeat("s", 2<<20))
	w.a.ask("POST", "/v1/snapshot:plan", "bill").
		want(200, `"jobs":1,"runs":1,"missed":[{"job":"bill","open":1,"runs":1}]`)
	w.a.ask("POST", "/v1/snapshot?run_missed=true", "it").want(200, "restored")
	w.a.wantCalled("a: restore it and run what was missed")
}

func TestSettings(t *testing.T) {
	w := newWorld(t)
	w.a.ask("GET", "/v1/cluster/config", "").want(200, `"lost_after":"30s"`)
	w.a.ask("PUT", "/v1/cluster/config", `{"zone":"Europe/Berlin","lost_after":"40s","notify_after":"failure"}`).
		want(200, `"zone":"Europe/Berlin"`)
	got := as[api.ClusterConfig](w.a.ask("GET", "/v1/cluster/config", ""))
	if got.LostAfter != api.Duration(40*time.Second) || got.Zone != "Europe/Berlin" ||
		got.NotifyAfter != "failure" || got.HeartbeatEvery != api.Duration(time.Second) {
		t.Errorf("%+v", got)
	}
	w.a.ask("PUT", "/v1/cluster/config", `{"lost_after":"1s"}`).want(400, "lost_after")
	w.a.ask("PUT", "/v1/cluster/config", `{"notify_after":"maybe"}`).want(400, `notify.after "maybe"`)
}

func TestStats(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true")).want(201, "")
	eventually(t, "a day counts", func() bool {
		w.a.ask("POST", "/v1/jobs/a?wait=30s", "").want(200, "")
		stats := as[api.Stats](w.a.ask("GET", "/v1/stats?days=2", "").want(200, "")).Stats
		if len(stats) != 2 || !stats[0].Date.Before(stats[1].Date) {
			t.Fatalf("%+v", stats)
		}
		return stats[1].SuccessCount > 0 || stats[0].SuccessCount > 0
	})
	if stats := as[api.Stats](w.a.ask("GET", "/v1/stats", "")).Stats; len(stats) != 30 {
		t.Errorf("%d days", len(stats))
	}
	w.a.ask("GET", "/v1/stats?days=366", "").want(400, "expected a number from 0 to 365")
}

func TestHealth(t *testing.T) {
	w := newWorld(t)
	w.a.ask("GET", "/health", "").want(200, `{"status":"healthy","leader":true}`)
	w.b.ask("GET", "/health/ready", "").want(200, `{"status":"healthy","leader":false}`)
	w.a.ready = errors.New("no leader is known")
	w.a.ask("GET", "/health", "").want(503, `"reason":"no leader is known"`)
	w.a.ask("GET", "/health/live", "").want(200, "")
}

// unrecorded is a backend without a recording.
type unrecorded struct{ *member }

func (u unrecorded) Recording() (api.Recording, error) { return api.Recording{Member: u.name}, nil }

func TestNoRecording(t *testing.T) {
	r := httptest.NewRecorder()
	httpapi.New(unrecorded{newWorld(t).a}, httpapi.Options{}).
		ServeHTTP(r, httptest.NewRequest("GET", "http://127.0.0.1/v1/members/a/recording/file", nil))
	reply{t: t, status: r.Code, body: r.Body.String()}.want(404, "a has no recording: recording is 0")
}

// broken is a backend whose disk fails midway.
type broken struct{ *member }

func (broken) Backup(_ context.Context, to io.Writer) error {
	io.WriteString(to, "half")
	return errors.New("the disk is broken")
}
func (b broken) SaveRecording(ctx context.Context, to io.Writer, _ bool) error {
	return b.Backup(ctx, to)
}

// These responses have no Content-Length, so the connection must be aborted.
func TestFailedDownloadIsAborted(t *testing.T) {
	server := httptest.NewServer(httpapi.New(broken{newWorld(t).a}, httpapi.Options{}))
	defer server.Close()
	for _, path := range []string{"/v1/snapshot", "/v1/members/a/recording/file"} {
		response, err := server.Client().Get(server.URL + path)
		if err == nil {
			var text []byte
			text, err = io.ReadAll(response.Body)
			response.Body.Close()
			if err == nil {
				t.Errorf("%s: %s, %q", path, response.Status, text)
			}
		}
	}
}

// Metrics need the role read, unless the options make them public.
func TestMetrics(t *testing.T) {
	for open, want := range map[bool]int{false: 401, true: 200} {
		w := newWorld(t, withTokens, func(o *httpapi.Options) {
			o.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "up 1") })
			o.OpenMetrics = open
		})
		w.a.ask("GET", "/metrics", "").want(want, "")
		w.a.ask("GET", "/metrics", "", with("read")).want(200, "up 1")
		w.a.ask("GET", "/debug/vars", "").want(401, "")
	}
}

// forgedAdmin describes an admin as a member does that forwards a request.
const forgedAdmin = `{"Way":"configuration","Rights":{"*":5}}`

// A forwarded request is never forwarded again.
func TestRequestsAreForwardedOnce(t *testing.T) {
	w := newWorld(t)
	response, err := http.Get(w.b.inner.URL + "/v1/jobs")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusForbidden { // no caller headers
		t.Errorf("%s: %s", response.Status, text)
	}
	asked, _ := http.NewRequest("POST", w.b.inner.URL+"/v1/raft/transfer-leader", nil)
	asked.Header.Set("Orrery-Caller", forgedAdmin)
	if response, err = http.DefaultClient.Do(asked); err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusServiceUnavailable ||
		!strings.Contains(string(text), "forwarded to b, but b is not the leader") {
		t.Errorf("%s: %s", response.Status, text)
	}
	// Without a leader, any alive server responds; without one, the request fails.
	alive := func(name string, server bool) api.Member {
		return api.Member{Name: name, Status: api.MemberAlive, Server: server}
	}
	gone := alive("gone", true)
	gone.Status = api.MemberFailed
	for want, members := range map[string][]api.Member{
		"the state":                      {gone, alive("b", false), alive("a", true)},
		"no other member can answer now": {gone, alive("b", false)},
	} {
		if r := (elsewhere{w.b, "", members}).get("/v1/snapshot"); !strings.Contains(r.body, want) {
			t.Errorf("%d %s, want %s", r.status, r.body, want)
		}
	}
	// A write may have arrived.
	for request, want := range map[string]int{
		"POST /v1/raft/transfer-leader": http.StatusGatewayTimeout,
		"GET /v1/raft/peers":            http.StatusServiceUnavailable,
	} {
		method, path, _ := strings.Cut(request, " ")
		r := httptest.NewRecorder()
		httpapi.New(elsewhere{w.b, "nobody", nil}, httpapi.Options{}).
			ServeHTTP(r, httptest.NewRequest(method, "http://127.0.0.1"+path, nil))
		reply{t: t, status: r.Code, body: r.Body.String()}.want(want, "forwarding to nobody failed: no such member")
	}
	if r := (elsewhere{w.b, "", nil}).get("/v1/leader"); r.status != http.StatusNotFound {
		t.Errorf("%d %s", r.status, r.body)
	}
}

func TestPaths(t *testing.T) {
	w := newWorld(t)
	for path, want := range map[string]string{"/v1/jobs/": "/v1/jobs", "/v1/jobs/a/?pretty": "/v1/jobs/a?pretty"} {
		if r := w.a.ask("GET", path, "").want(301, ""); r.header.Get("Location") != want {
			t.Errorf("%s: to %s", path, r.header.Get("Location"))
		}
	}
	w.a.ask("POST", "/v1/jobs/", "{}").want(307, "")
	w.a.ask("HEAD", "/v1/jobs/", "").want(301, "")
	if r := w.a.ask("GET", "/v1/nothing", "").want(404, ""); r.header.Get("X-Whom") != "a" {
		t.Error("no X-Whom")
	}
	if r := w.a.ask("PUT", "/v1/jobs", "{}").want(405, ""); !strings.Contains(r.header.Get("Allow"), "PATCH") {
		t.Errorf("%v", r.header)
	}
	w.a.ask("GET", "/v1/", "").want(200, `"agent":{"name":"a"`)
	for _, path := range []string{"/", "/ui/", "/ui/jobs"} {
		r := w.a.ask("GET", path, "").want(200, `<a href="/v1/jobs?pretty">`)
		if r.header.Get("Content-Type") != "text/html; charset=utf-8" || !strings.Contains(r.body, "Orrery on a<") {
			t.Errorf("%s: %v %s", path, r.header, r.body)
		}
	}
	w.a.ask("GET", "/nothing", "").want(404, "")
	w.a.ask("GET", "/metrics", "").want(404, "")
	w.a.ask("GET", "/debug/pprof/", "").want(200, "goroutine")
}

const secret = "a long secret"

func withTokens(o *httpapi.Options) {
	for _, line := range []string{
		auth.TokenLine("reader", "read", secret+"read"), auth.TokenLine("runner", "read+run", secret+"run"),
		auth.TokenLine("writer", "write", secret+"write"), auth.TokenLine("boss", "admin", secret+"admin"),
	} {
		t, err := auth.ParseToken(line)
		if err != nil {
			panic(err)
		}
		o.Tokens = append(o.Tokens, t)
	}
}

func TestTokens(t *testing.T) {
	log := &witness.Log{}
	w := newWorld(t, withTokens, func(o *httpapi.Options) { o.Log = slog.New(slog.NewTextHandler(log, nil)) })
	with := func(token string) string { return "Authorization: Bearer " + secret + token }
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), with("write"), "Idempotency-Key: k").want(201, "")
	for token, allowed := range map[string][]int{ // GET, run, put, snapshot
		"read":  {200, 403, 403, 403},
		"run":   {200, 200, 403, 403},
		"write": {200, 200, 201, 403},
		"admin": {200, 200, 201, 200},
		"other": {401, 401, 401, 401},
	} {
		for i, r := range []reply{
			w.a.ask("GET", "/v1/jobs", "", with(token)), w.a.ask("POST", "/v1/jobs/a/run", "", with(token)),
			w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), with(token)), w.a.ask("GET", "/v1/snapshot", "", with(token)),
		} {
			if r.status != allowed[i] {
				t.Errorf("%s, request %d: %d %s", token, i, r.status, r.body)
			}
		}
	}
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), with("read")).
		want(403, `needs the role write in some scope; "reader" has read in *`)
	if r := w.a.ask("GET", "/v1/jobs", "").want(401, "no token"); r.header.Get("WWW-Authenticate") != "Bearer" {
		t.Errorf("%v", r.header)
	}
	for _, open := range []string{"/health", "/health/live", "/openapi.json", "/definitions.schema.json"} {
		w.a.ask("GET", open, "").want(200, "")
	}
	w.a.ask("GET", "/metrics", "").want(401, "")
	// Caller headers are trusted only between members.
	w.a.ask("GET", "/v1/jobs", "", "Orrery-Caller: "+forgedAdmin, "Orrery-Who: boss").want(401, "")
	w.b.ask("POST", "/v1/raft/transfer-leader", "", with("write")).want(403, "")
	w.b.ask("POST", "/v1/raft/transfer-leader", "", with("admin")).want(200, "")
	w.b.ask("GET", "/v1/raft/peers", "", with("read")).want(200, "")

	w.a.api.Auth.SetTokens(nil)
	w.a.ask("GET", "/v1/jobs", "").want(200, "")
	eventually(t, "the audit line is logged", func() bool {
		text := log.String()
		return strings.Contains(text, "audit.who=writer") &&
			strings.Contains(text, "audit.status=201") && strings.Contains(text, "audit.request_id=k") &&
			strings.Contains(text, "audit.who=reader audit.from=127.0.0.1")
	})
	if strings.Contains(log.String(), secret) {
		t.Errorf("a secret: %s", log.String())
	}
}

func asPassword(name, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
}

// Dkron's clients and browsers use basic authentication.
func TestTokensAsPasswords(t *testing.T) {
	w := newWorld(t, withTokens)
	as := asPassword
	w.a.ask("GET", "/v1/jobs", "", as("anybody", secret+"read")).want(200, "[]")
	w.a.ask("GET", "/v1/jobs", "", as(secret+"read", "")).want(200, "[]")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), as("anybody", secret+"read")).want(403, "needs the role write")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), as("anybody", secret+"write")).want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), as("anybody", "wrong")).want(401, "does not know the token")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), as("anybody", secret+"write"), "Origin: https://evil.example").
		want(403, "another origin")
	w.a.ask(
		"POST",
		"/v1/jobs", jobJSON("a", "true"), "Authorization: Bearer "+secret+"write",
		"Origin: https://good.example",
	).want(201, "")
	for accept, want := range map[string]int{"text/html,*/*": 2, "application/json": 1} {
		r := w.a.ask("GET", "/v1/jobs", "", "Accept: "+accept).want(401, "no token")
		if len(r.header.Values("WWW-Authenticate")) != want {
			t.Errorf("%s: %q", accept, r.header.Values("WWW-Authenticate"))
		}
	}
}

func TestVariables(t *testing.T) {
	w := newWorld(t)
	var v struct {
		Cmdline          []string
		Node             string
		SchedulerStarted int `json:"scheduler_started"`
		Memstats         struct{ Alloc uint64 }
	}
	if err := json.Unmarshal([]byte(w.a.ask("GET", "/debug/vars", "").want(200, "").body), &v); err != nil {
		t.Fatal(err)
	}
	if len(v.Cmdline) != 1 || v.Node != "a" || v.SchedulerStarted != 1 || v.Memstats.Alloc == 0 {
		t.Errorf("%+v", v) // a command line may hold secrets
	}
	w.b.ask("GET", "/debug/vars", "").want(200, `"scheduler_started":0`)
}

func TestInvalidTokenLines(t *testing.T) {
	hash := strings.Repeat("ab", 32)
	for _, line := range []string{
		"", "a", "a:read", ":read:" + hash, "a:god:" + hash, "a:read:", "a:read:" + hash[2:],
		"a:read:" + hash + ":x", "a::" + hash, auth.TokenLine("a", "read", ""),
	} {
		if _, err := auth.ParseToken(line); check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func TestExposure(t *testing.T) {
	for addr, loopback := range map[string]bool{
		"127.0.0.1:8080": true,
		"localhost:8080": true,
		"[::1]:8080":     true,
		":8080":          false,
		"0.0.0.0:8080":   false,
		"[::]:8080":      false,
		"10.0.0.1:8080":  false,
		"example.org:80": false,
		"":               false,
	} {
		if err := auth.CheckExposure(addr, 0, false, false); (err == nil) != loopback {
			t.Errorf("%q: %v", addr, err)
		}
		for _, err := range []error{
			auth.CheckExposure(addr, 1, false, false),
			auth.CheckExposure(addr, 0, true, false),
			auth.CheckExposure(addr, 0, false, true),
		} {
			if err != nil {
				t.Errorf("%q: %v", addr, err)
			}
		}
	}
}

// A web page must not be able to use a local browser against the API.
func TestCrossSiteRequestsAreRejected(t *testing.T) {
	w := newWorld(t)
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), "Origin: https://evil.example").want(403, "another origin")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), "Sec-Fetch-Site: cross-site").want(403, "another origin")
	r, _ := http.NewRequest("GET", w.a.outer.URL+"/v1/jobs", nil)
	r.Host = "rebound.example:8080"
	w.a.send(r).want(403, `http-hosts: [rebound.example]`)
	if r := w.a.ask(
		"GET", "/v1/jobs", "", "Origin: https://evil.example",
	); r.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("%v", r.header)
	}
}

func TestCORS(t *testing.T) {
	w := newWorld(t, func(o *httpapi.Options) { o.CORSOrigins = []string{"https://ui.example"} })
	r := w.a.ask("OPTIONS", "/v1/jobs", "", "Origin: https://ui.example", "Access-Control-Request-Method: POST").
		want(204, "")
	if r.header.Get("Access-Control-Allow-Origin") != "https://ui.example" ||
		!strings.Contains(r.header.Get("Access-Control-Allow-Methods"), "POST") {
		t.Errorf("%v", r.header)
	}
	w.a.ask("OPTIONS", "/v1/jobs", "", "Origin: https://ui.example").want(405, "") // a simple request has no preflight
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), "Origin: https://ui.example").want(201, "")
	w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), "Origin: https://evil.example").want(403, "")
	all := newWorld(t, withTokens, func(o *httpapi.Options) { o.CORSOrigins = []string{"*"} })
	for origin, want := range map[string]string{"": "", "https://any.example": "https://any.example"} {
		r := all.a.ask("GET", "/v1/jobs", "", with("read"), "Origin: "+origin).want(200, "")
		got, exists := r.header["Access-Control-Allow-Origin"]
		if exists != (want != "") || strings.Join(got, "") != want ||
			!strings.Contains(strings.Join(r.header["Vary"], ","), "Origin") {
			t.Errorf("for a page of %q: %v", origin, r.header)
		}
	}
}

// A huge body is rejected, with or without a Content-Length.
func TestAGigabyteIsNotRead(t *testing.T) {
	w := newWorld(t)
	for _, length := range []int64{1 << 30, -1} {
		body := &endless{}
		r, _ := http.NewRequest("POST", w.a.outer.URL+"/v1/jobs", body)
		r.ContentLength = length
		response, err := noRedirects.Do(r)
		if err != nil { // it was still writing when the connection was closed
			t.Logf("length %d: %v", length, err)
		} else {
			if response.StatusCode != http.StatusRequestEntityTooLarge {
				t.Errorf("length %d: %s", length, response.Status)
			}
			response.Body.Close()
		}
		if body.given.Load() > 64<<20 {
			t.Errorf("length %d: %d bytes were taken", length, body.given.Load())
		}
	}
	w.a.ask("GET", "/v1/jobs", "").want(200, "[]")
}

type endless struct{ given atomic.Int64 }

func (e *endless) Read(p []byte) (int, error) {
	e.given.Add(int64(len(p)))
	for i := range p {
		p[i] = ' '
	}
	return len(p), nil
}

func TestRates(t *testing.T) {
	w := newWorld(t, func(o *httpapi.Options) { o.Rate = 1 })
	var refused reply
	eventually(t, "a client exceeds its rate", func() bool {
		refused = w.a.ask("GET", "/v1/jobs", "")
		return refused.status == 429
	})
	if refused.want(429, "exceeds 1 requests per second").header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	w.a.ask("GET", "/health", "").want(200, "")
}

// Oversized headers are rejected, and the server keeps running.
func TestHeadersAreBounded(t *testing.T) {
	w := newWorld(t)
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.a.outer.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	go fmt.Fprintf(conn, "GET /v1/jobs HTTP/1.1\r\nHost: localhost\r\nX: %s\r\n\r\n", strings.Repeat("x", 1<<20))
	line := make([]byte, 12)
	if _, err := io.ReadFull(conn, line); err == nil && string(line) != "HTTP/1.1 431" {
		t.Errorf("%s", line)
	}
	w.a.ask("GET", "/v1/jobs", "").want(200, "")
}

// Any member serves the recording of any other, only to admins, and masked by default.
func TestRecordingsAreSavedFromAnyMember(t *testing.T) {
	w := newWorld(t)
	w.a.ask("GET", "/v1/members/b/recording", "").want(200, `"member":"b"`)
	for path, want := range map[string]string{
		"file":       "recording of b, masked true",
		"file?plain": "recording of b, masked false",
	} {
		for _, m := range []*member{w.a, w.b} {
			if r := m.ask("GET", "/v1/members/b/recording/"+path, "").want(200, ""); r.body != want {
				t.Errorf("%s sends %q, want %q", m.name, r.body, want)
			}
		}
	}
	w.a.ask("GET", "/v1/members/nobody/recording", "").want(404, "no member")
	w.a.ask("GET", "/v1/members/gone/recording", "").want(503, `member "gone" is not alive`)
}
