//go:build unix

package demo

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
)

// header marks the responses of a demo. The pages show their banner if they see it.
const header = "X-Orrery-Demo"

// failoverTimeout is how long a request to kill the leader waits for the next one, which takes about a second.
const failoverTimeout = 30 * time.Second

// newFront returns the server at the demo's address. Callers without credentials act as the admin. Its requests end
// with ctx.
func newFront(ctx context.Context, c *cluster) *http.Server {
	quiet := log.New(io.Discard, "", 0) // browsers abort requests all the time
	members := &httputil.ReverseProxy{
		// The Host header stays, because the members check it.
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", c.serving.Load().http
			if r.In.Header.Get("Authorization") == "" && !auth.HasProof(r.In.Header) {
				r.Out.Header.Set("Authorization", "Bearer "+c.token)
			}
		},
		Transport:     &http.Transport{DialContext: c.dialAny, DisableCompression: true},
		FlushInterval: -1,
		ErrorLog:      quiet,
	}
	kill := killHandler(c)
	return &http.Server{
		Handler: withoutForeignPages(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(header, "true")
			if r.URL.Path == "/demo/kill-leader" {
				kill.ServeHTTP(w, r)
			} else {
				members.ServeHTTP(w, r)
			}
		}),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          quiet,
	}
}

// withoutForeignPages refuses what other sites make a browser send. The members cannot, as they see a valid token.
func withoutForeignPages(next http.HandlerFunc) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if _, err := netip.ParseAddr(host); err != nil && host != "localhost" { // a name that resolves to loopback
			http.Error(w, "expected the host 127.0.0.1 or localhost", http.StatusForbidden)
			return
		}
		next(w, r)
	}))
}

// dialAny connects to the address, or else to the first member that is up.
func (c *cluster) dialAny(ctx context.Context, network, address string) (net.Conn, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, network, address)
	for i := 0; err != nil && i < len(c.members); i++ {
		conn, err = d.DialContext(ctx, network, c.members[i].http)
	}
	return conn, err
}

func killHandler(c *cluster) http.HandlerFunc {
	var oneAtATime sync.Mutex // two kills would cost the quorum
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			w.Header().Set("Allow", http.MethodPost)
			http.Error(w, "expected POST", http.StatusMethodNotAllowed)
			return
		}
		oneAtATime.Lock()
		defer oneAtATime.Unlock()
		ctx, cancel := context.WithTimeout(r.Context(), failoverTimeout)
		defer cancel()
		outcome, err := c.killLeader(ctx)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		c.say("%s", outcome)
		fmt.Fprintln(w, outcome)
	}
}
