//go:build linux

package web_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// line is a proxy before a member that measures a visit in round trips, whatever the machine's
// load. A round trip is a set of requests. The line answers none of them before all have arrived, so they
// cannot depend on each other, and it holds back all others, so the page has to do without them.
type line struct {
	url string

	mu      sync.Mutex
	trips   []*trip
	opened  chan struct{} // closed while all requests pass
	instead http.HandlerFunc
}

type trip struct {
	requests []string // each is a path, and the beginning of a query
	arrived  map[int]bool
	complete chan struct{}
}

func newLine(t *testing.T, m *member) *line {
	target, err := url.Parse(m.url)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = log.New(io.Discard, "", 0) // pages abort requests
	l := &line{opened: make(chan struct{})}
	close(l.opened)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-l.admit(r):
		case <-r.Context().Done():
			return
		}
		l.mu.Lock()
		instead := l.instead
		l.mu.Unlock()
		if instead != nil && r.URL.Path == "/ui/" {
			instead(w, r)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	l.url = server.URL + "/"
	return l
}

// admit returns what a request has to wait for.
func (l *line) admit(r *http.Request) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, trip := range l.trips {
		i := slices.IndexFunc(trip.requests, func(want string) bool {
			path, query, _ := strings.Cut(want, "?")
			return r.URL.Path == path && strings.HasPrefix(r.URL.RawQuery, query)
		})
		if i < 0 {
			continue
		}
		first := !trip.arrived[i] // a repetition may come from a tab that is being closed
		trip.arrived[i] = true
		if first && len(trip.arrived) == len(trip.requests) {
			close(trip.complete)
		}
		return trip.complete
	}
	if strings.HasSuffix(r.URL.Path, ".svg") { // nothing waits for the icon, but it would occupy connections
		now := make(chan struct{})
		close(now)
		return now
	}
	return l.opened
}

// only holds back all requests but those of the round trips, until open is called.
func (l *line) only(trips ...[]string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opened = make(chan struct{})
	for _, requests := range trips {
		l.trips = append(l.trips, &trip{requests: requests, arrived: map[int]bool{}, complete: make(chan struct{})})
	}
}

// open lets all requests pass again.
func (l *line) open() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.opened)
	l.trips = nil
}

// serveMainPage answers requests for the main page in place of the member.
func (l *line) serveMainPage(instead http.HandlerFunc) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.instead = instead
}
