package httppool

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/idna"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/tlssession"
)

// dialer opens the connections to one server.
type dialer struct {
	to   target
	full *http.Transport // makes a full handshake

	mu       sync.Mutex
	resuming *http.Transport // has the sessions
	renewAt  time.Time
}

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
	return &dialer{to: to, full: t}
}

// dial opens a connection, and resumes a TLS session if it can.
func (d *dialer) dial(ctx context.Context, now time.Time) (c *conn, err error) {
	c = &conn{retireAt: now.Add(maxAge)}
	rejected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		TLSHandshakeDone: func(state tls.ConnectionState, err error) {
			c.isHTTP2 = state.NegotiatedProtocol == http2.NextProtoTLS
			rejected = err != nil && !os.IsTimeout(err)
		},
	})
	resuming := d.withSessions(now)
	_, hasSession := resuming.TLSClientConfig.ClientSessionCache.Get(d.to.host)
	c.ClientConn, err = resuming.NewClientConn(ctx, d.to.scheme, d.to.address())
	if rejected && hasSession { // some servers issue sessions, and abort a handshake that offers one
		c.ClientConn, err = d.full.NewClientConn(ctx, d.to.scheme, d.to.address())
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
		d.renewAt = now.Add(tlssession.MaxAge)
	}
	return d.resuming
}
