package httppool

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/idna"
)

// maxSessionAge is how long TLS sessions are resumed. Each one leads to the next, so without a limit neither side would
// notice that the other's certificate was replaced or revoked.
const maxSessionAge = 10 * time.Minute

// dialer opens the connections to one server.
type dialer struct {
	to   target
	full *http.Transport // makes a full handshake

	mu       sync.Mutex
	resuming *http.Transport // has the sessions
	renewAt  time.Time
}

// socketKey finds the socket of a connection in the context of its dial.
type socketKey struct{}

func newDialer(settings *http.Transport, to target) *dialer {
	// Unlike RoundTrip, NewClientConn does not encode international names, and hides the port from NO_PROXY.
	if ascii, err := idna.Lookup.ToASCII(to.host); err == nil {
		to.host = ascii
	}
	t := settings.Clone()
	if settings.Proxy != nil {
		t.Proxy = func(*http.Request) (*url.URL, error) {
			return settings.Proxy(&http.Request{URL: &url.URL{Scheme: to.scheme, Host: to.address()}})
		}
	}
	dial := settings.DialContext
	if dial == nil { // on WebAssembly
		dial = new(net.Dialer).DialContext
	}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		opened, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		s := ctx.Value(socketKey{}).(*socket)
		s.Conn = opened
		return s, nil
	}
	return &dialer{to: to, full: t}
}

// dial opens a connection, and resumes a TLS session if it can.
func (d *dialer) dial(ctx context.Context, now time.Time) (c *conn, err error) {
	c = &conn{retireAt: now.Add(maxAge)}
	rejected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		TLSHandshakeDone: func(state tls.ConnectionState, err error) {
			c.multiplexed = state.NegotiatedProtocol == http2.NextProtoTLS
			rejected = err != nil && !os.IsTimeout(err)
		},
	})
	open := func(t *http.Transport) (*http.ClientConn, error) {
		c.socket = &socket{}
		return t.NewClientConn(context.WithValue(ctx, socketKey{}, c.socket), d.to.scheme, d.to.address())
	}
	resuming := d.withSessions(now)
	_, hasSession := resuming.TLSClientConfig.ClientSessionCache.Get(d.to.host)
	c.ClientConn, err = open(resuming)
	if rejected && hasSession { // some servers issue sessions, and abort a handshake that offers one
		c.ClientConn, err = open(d.full)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// withSessions returns the transport that resumes sessions.
func (d *dialer) withSessions(now time.Time) *http.Transport {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.After(d.renewAt) {
		d.resuming = d.full.Clone()
		d.resuming.TLSClientConfig.ClientSessionCache = tls.NewLRUClientSessionCache(2) // the server and a proxy
		d.renewAt = now.Add(maxSessionAge)
	}
	return d.resuming
}
