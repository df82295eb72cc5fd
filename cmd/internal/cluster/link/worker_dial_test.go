package link

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

func TestANewWorkerEndsWithTheCauseAndTheCure(t *testing.T) {
	roots := x509.NewCertPool()
	serve := func(scheme string, status int, location string) *url.URL {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", location)
			http.Error(w, "<html>\n</html>", status)
		}))
		t.Cleanup(s.Close)
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		if scheme == "https" {
			s.StartTLS()
			roots.AddCert(s.Certificate())
		} else {
			s.Start()
		}
		return &url.URL{Scheme: "https", Host: s.Listener.Addr().String()}
	}
	proxy := func(status int) func(*http.Request) (*url.URL, error) {
		return http.ProxyURL(&url.URL{
			Scheme: "http",
			User:   url.UserPassword("me", "hunter2"),
			Host:   serve("http", status, "").Host,
		})
	}
	older := serve("https", 404, "")
	for want, cfg := range map[string]WorkerConfig{
		"correct the URL":                   {URL: older, Roots: roots},
		"unknown authority: set connect-ca": {URL: older, Roots: x509.NewCertPool()},
		"does not serve HTTPS":              {URL: serve("http", 200, "")},
		"set connect to the final URL":      {URL: serve("https", 307, older.String()), Roots: roots},
		"without a login page":              {URL: serve("https", 200, ""), Roots: roots},
		"make the proxy pass":               {URL: serve("https", 401, ""), Roots: roots},
		"refuses CONNECT with 403":          {URL: older, Proxy: proxy(403)},
		"correct the user and the password": {URL: older, Proxy: proxy(407)},
	} {
		cfg.Network, cfg.Log = network.System(), slog.New(slog.DiscardHandler)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		text := fmt.Sprint(NewWorker(cfg).Run(ctx))
		cancel()
		if !strings.Contains(text, want) || strings.Contains(text, "\n") || strings.Contains(text, "hunter2") {
			t.Errorf("%q, want one line with %q", text, want)
		}
	}
}

func TestAProxysDemandToLogInIsExplained(t *testing.T) {
	for want, offered := range map[string][]string{
		"set connect-proxy to http://USER@proxy:3128": {"NTLM", `Basic realm="corp"`},
		`it asks for "Negotiate, NTLM"`:               {"Negotiate", "NTLM"},
	} {
		response := &http.Response{Header: http.Header{"Proxy-Authenticate": offered}}
		if got := loginAdvice(&url.URL{Scheme: "http", Host: "proxy:3128"}, response); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAProxyWithoutWebSocketsIsReportedOnce(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		inWorld(t, func(w *world) {
			w.address = "127.0.0.1:3"
			w.listen(w.address, func(out http.ResponseWriter, r *http.Request) {
				if refuses && asksForUpgrade(r) {
					out.WriteHeader(http.StatusForbidden)
					return
				}
				r.Header.Del("Upgrade")
				map[bool]*Hub{false: w.s1, true: w.s2}[ServerOf(r) == "s2"].ServeHTTP(out, r)
			})
			a := w.start(1, &path{})
			time.Sleep(time.Minute)
			log := a.log.String()
			if strings.Count(log, "\n") != 1 || !strings.Contains(log, "headers Upgrade and Connection") {
				w.Errorf("want one line about WebSockets:\n%s", log)
			}
		})
	}
}
