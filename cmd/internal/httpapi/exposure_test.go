package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

func behindProxies(o *httpapi.Options) {
	o.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.1.0.0/24")}
}

func TestTheAuditLogNamesTheClientBehindAProxy(t *testing.T) {
	w := raisedWorld(t, withTokens, behindProxies)
	from := func(header string) string {
		w.a.ask("POST", "/v1/jobs", jobJSON("a", "true"), with("write"), "X-Forwarded-For: "+header).want(201, "")
		return as[[]api.AuditRow](w.a.ask("GET", "/v1/audit?_end=1", "", with("admin")).want(200, ""))[0].From
	}
	for header, want := range map[string]string{
		"203.0.113.7":             "203.0.113.7 via 127.0.0.1",
		"203.0.113.7, 10.1.0.9":   "203.0.113.7 via 127.0.0.1",
		"10.1.0.3, 203.0.113.7":   "203.0.113.7 via 127.0.0.1, which claims 10.1.0.3",
		"[2001:db8::1]:4711":      "2001:db8::1 via 127.0.0.1",
		"203.0.113.7, <b>x</b>":   "127.0.0.1",
		"fe80::1%<b>, 192.0.2.44": "192.0.2.44 via 127.0.0.1, which claims fe80::1",
	} {
		if got := from(header); got != want {
			t.Errorf("%s: from %q, want %q", header, got, want)
		}
	}
	w.a.api.Auth.SetTrustedProxies(nil)
	if got := from("203.0.113.7"); got != "127.0.0.1, which claims 203.0.113.7" {
		t.Errorf("through an untrusted proxy: from %q", got)
	}
}

func TestWrongTokensLockOutOnlyTheirClient(t *testing.T) {
	w := newWorld(t, withTokens, behindProxies)
	const guesser = "X-Forwarded-For: 203.0.113.7"
	w.a.ask("GET", "/v1/jobs", "", with("wrong"), guesser).want(401, "")
	statuses, cancel := w.a.flood(40, "GET /v1/jobs", with("wrong"), guesser)
	defer cancel()
	awaitStatus(t, statuses, http.StatusTooManyRequests)
	w.a.ask("GET", "/v1/jobs", "", with("read"), guesser).want(429, "203.0.113.7")
	w.a.ask("GET", "/v1/jobs", "", with("read"), "X-Forwarded-For: 203.0.113.8").want(200, "")
}

func TestOneTokenCannotTakeAllRequests(t *testing.T) {
	w := newWorld(t, withTokens)
	statuses, cancel := w.a.flood(1000, "GET /v1/events", with("read"))
	for range 1000 {
		if status := <-statuses; status != http.StatusOK {
			t.Fatalf("a stream within the share is answered %d", status)
		}
	}
	w.a.ask("GET", "/v1/jobs", "", with("read")).want(429, "reader already has 1000 open requests")
	w.a.ask("GET", "/v1/jobs", "", with("run")).want(200, "")
	cancel()
	w.a.ask("GET", "/v1/jobs", "", with("read")).want(200, "")
}

// flood sends concurrent requests without a network, and reports each status as soon as it is known. cancel ends them.
func (m *member) flood(n int, request string, headers ...string) (statuses chan int, cancel func()) {
	ctx, stop := context.WithCancel(m.t.Context())
	statuses = make(chan int, n)
	method, path, _ := strings.Cut(request, " ")
	var all sync.WaitGroup
	for range n {
		r := httptest.NewRequestWithContext(ctx, method, path, nil)
		r.RemoteAddr = "127.0.0.1:1"
		for _, h := range headers {
			name, value, _ := strings.Cut(h, ": ")
			r.Header.Add(name, value)
		}
		all.Go(func() { m.api.ServeHTTP(statusReporter{httptest.NewRecorder(), statuses}, r) })
	}
	return statuses, func() { stop(); all.Wait() }
}

// awaitStatus waits until one request of a flood gets a status.
func awaitStatus(t *testing.T, statuses chan int, want int) {
	t.Helper()
	for range cap(statuses) {
		if <-statuses == want {
			return
		}
	}
	t.Fatalf("none of %d requests is answered %d", cap(statuses), want)
}

type statusReporter struct {
	*httptest.ResponseRecorder
	to chan int
}

func (s statusReporter) WriteHeader(status int) { s.to <- status }

func TestStrangersLearnNothingOfMembers(t *testing.T) {
	w := newWorld(t, withTokens)
	m := w.member("db-host", true, []func(*httpapi.Options){withTokens})
	m.ready = errors.New("db-host waits for 10.0.0.2")
	for _, path := range []string{"/", "/health", "/health/live", "/health/ready", "/v1/jobs", "/v1/session", "/none"} {
		for _, headers := range [][]string{nil, {with("wrong")}} {
			if r := m.ask("GET", path, "", headers...); strings.Contains(fmt.Sprint(r.header, r.body), "db-host") {
				t.Errorf("%s tells a stranger %v %s", path, r.header, r.body)
			}
		}
	}
	m.ask("GET", "/health", "", with("wrong")).want(503, "send an API token")
	for _, r := range []reply{
		m.ask("GET", "/health", "", with("read")).want(503, "10.0.0.2"),
		m.ask("GET", "/v1/jobs", "", with("read")),
	} {
		if r.header.Get("X-Whom") != "db-host" {
			t.Errorf("a reader gets %v", r.header)
		}
	}
}

func TestTwoLinesForOneTokenAreRefused(t *testing.T) {
	line := func(name, scope, token string) auth.Token {
		parsed, _ := auth.ParseToken(auth.TokenLine(name, scope, token))
		return parsed
	}
	for other, ok := range map[auth.Token]bool{
		line("a", "read", "x"):  true,
		line("a", "admin", "y"): true,
		line("a", "admin", "x"): false,
		line("b", "read", "x"):  false,
	} {
		if err := auth.CheckTokens([]auth.Token{line("a", "read", "x"), other}); (err == nil) != ok {
			t.Errorf("with %s (%s): %v", other.Name, other.Role, err)
		}
	}
}
