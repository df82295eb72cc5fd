package httpapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/browsertest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Two clusters share a host and port, each under its own path of a generic proxy.
func TestSessionsInABrowser_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	browser := browsertest.Start(t)
	mux := http.NewServeMux()
	for _, prefix := range []string{"/ops/one", "/ops/two"} {
		w := newWorld(t, withTokens, withKey, withPages)
		mux.Handle(prefix+"/", http.StripPrefix(prefix, proxyTo(t, w.b.outer.URL)))
	}
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)

	b := browsertest.Open(t, browser, proxy.URL+"/ops/one/", proxy.URL+"/ops/")
	b.Expect("") // the pages themselves are tested elsewhere
	b.Wait(`location.pathname === "/ops/one/ui/" && document.readyState === "complete"`)
	ask := func(method, path, body string) string {
		return browsertest.JS[string](b, fmt.Sprintf(
			`fetch("/ops/" + %q, {method: %q, body: %s}).then(async (r) => r.status + " " + await r.text())`,
			path, method, body,
		))
	}
	want := func(got, part string) {
		t.Helper()
		if !strings.Contains(got, part) {
			t.Errorf("%s\nwant …%s…", got, part)
		}
	}
	login := func(token string) string { return fmt.Sprintf("JSON.stringify({token: %q})", token) }
	want(ask("GET", "one/v1/session", "undefined"), "401")
	want(ask("POST", "one/v1/session", login(secret+"run")), `200 {"name":"runner"`)
	want(ask("GET", "one/v1/session", "undefined"), `200 {"name":"runner"`)
	want(ask("GET", "one/v1/jobs/none/next", "undefined"), "404")
	want(ask("POST", "one/v1/jobs/none", "undefined"), "404")
	if seen := browsertest.JS[string](b, "document.cookie"); seen != "" {
		t.Errorf("a script reads the cookie: %s", seen)
	}
	want(ask("GET", "two/v1/session", "undefined"), "401 no token") // it does not get the other cluster's cookie
	want(ask("POST", "two/v1/session", login(secret+"read")), `200 {"name":"reader"`)
	want(ask("GET", "one/v1/session", "undefined"), `200 {"name":"runner"`)

	foreign := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
	}))
	t.Cleanup(foreign.Close)
	elsewhere := browsertest.Open(t, browser, strings.Replace(foreign.URL, "127.0.0.1", "localhost", 1), "http://")
	elsewhere.Expect("")
	for _, mode := range []string{"cors", "no-cors"} {
		got := browsertest.JS[string](elsewhere, fmt.Sprintf(`fetch("%s/ops/one/v1/jobs", {mode: %q, credentials: "include"}).then((r) => "read " + r.type, () => "refused")`,
			proxy.URL, mode))
		if got != "refused" {
			t.Errorf("a page of another site, %s: %s", mode, got)
		}
	}

	want(ask("DELETE", "one/v1/session", "undefined"), "204")
	want(ask("GET", "one/v1/session", "undefined"), "401 no token")
	want(ask("GET", "two/v1/session", "undefined"), `200 {"name":"reader"`)
}

func proxyTo(t *testing.T, address string) http.Handler {
	to, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(to)
		r.Out.Host = r.In.Host
	}}
}
