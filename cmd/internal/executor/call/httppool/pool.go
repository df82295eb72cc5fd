// Package httppool sends the requests of jobs, and decides which connection each one takes.
//
// The package uses [http.Transport] only to dial, because the Transport's own pool repeats any request with an
// Idempotency-Key, cannot connect in advance, and keeps a busy connection forever. Requests are sent on an
// [http.ClientConn], which never repeats a request.
//
// A connection carries one request at a time, also over HTTP/2. A server may answer one bad request by closing the
// connection, as nginx does for a long header, and that must not fail the calls of other jobs.
//
// [resend.Send] tries a request at most twice. The first try may reuse a connection, and the second try opens a new
// connection. An unsafe request, such as a POST, gets a second try only if the first cannot have had an effect. So an
// unsafe request fails if the server closes the connection while the request is on its way. HTTP/1 servers close idle
// connections without saying which requests they have read, so an unsafe request reuses an HTTP/1 connection only with
// the option keepAlive.
package httppool

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
)

// maxServers bounds the servers that a Pool remembers. Each takes a few KiB, mostly for its TLS session.
const maxServers = 1024

// Pool has the connections and TLS sessions of one TLS configuration. It is safe for concurrent use. It needs no
// closing: idle connections end by themselves.
type Pool struct {
	settings *http.Transport // the template that each server's dialer clones
	now      func() time.Time
	after    func(time.Duration) <-chan time.Time

	mu      sync.Mutex
	servers map[target]*server
}

// target identifies the requests that may share a connection.
type target struct {
	scheme, host, port string
	safe               bool // the requests only read: GET, HEAD or OPTIONS
}

func (t target) address() string { return net.JoinHostPort(t.host, t.port) }

// sharing says when a request may reuse a connection, and leave the connection open for later requests: never, only
// over HTTP/2, or always. It is not part of the pool's key, the target type, because connections are also opened in
// advance, when the headers and options of the coming requests are not known.
type sharing int

const (
	never sharing = iota
	overHTTP2
	always
)

func sharingOf(r *http.Request, keepAlive bool) sharing {
	switch {
	case httpguts.HeaderValuesContainsToken(r.Header["Connection"], "close"):
		return never
	case IsSafe(r.Method) || keepAlive:
		return always
	}
	return overHTTP2
}

func (s sharing) allows(c *conn) bool { return s == always || (s == overHTTP2 && c.isHTTP2) }

// New returns a Pool with the proxy and timeouts of [http.DefaultTransport]. It keeps config, which must not be nil.
func New(config *tls.Config) *Pool {
	settings := http.DefaultTransport.(*http.Transport).Clone()
	settings.TLSClientConfig = config
	return &Pool{settings: settings, now: time.Now, after: time.After, servers: map[target]*server{}}
}

// IsSafe reports whether a method only reads.
func IsSafe(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// Port returns the port of an http or https URL, or the scheme's default port if the URL names none.
func Port(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "https":
		return "443"
	}
	return "80"
}

func (p *Pool) serverOf(r *http.Request) *server {
	to := target{scheme: r.URL.Scheme, host: r.URL.Hostname(), port: Port(r.URL), safe: IsSafe(r.Method)}
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[to]; s != nil {
		return s
	}
	for other := range p.servers {
		if len(p.servers) < maxServers {
			break
		}
		delete(p.servers, other)
	}
	s := &server{
		safe: to.safe, dialer: newDialer(p.settings, to), now: p.now, after: p.after,
		dialing: make(chan struct{}, maxTurns), handOver: make(chan use),
	}
	s.expectsHTTP2.Store(to.scheme == "https")
	p.servers[to] = s
	return s
}
