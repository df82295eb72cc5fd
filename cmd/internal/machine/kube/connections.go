package kube

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
)

const (
	pingAfter   = 15 * time.Second // of silence, and again for the answer: a dead connection fails one call at most
	idleTimeout = 90 * time.Second // as in net/http
	maxIdle     = 32               // only matters behind a proxy without HTTP/2

	// streamBuffer is how many unread bytes a stream holds. With the default of 4 MiB, 256 logs that are read slowly
	// would take 1 GiB, and block their connection.
	streamBuffer = 256 << 10
)

// connections are the connections to one server. When one has all the streams that the server allows, another is
// opened.
type connections struct {
	tls   *tls.Config
	proxy func(*http.Request) (*url.URL, error) // nil: none

	mu        sync.Mutex
	pair      keyPair           // that transport presents
	transport *resend.Transport // nil before the first request
}

// send sends a request on a connection that has presented pair.
func (c *connections) send(r *http.Request, pair keyPair) (*http.Response, error) {
	transport, err := c.presenting(pair)
	if err != nil {
		return nil, err
	}
	if r.Method != http.MethodGet {
		return transport.SendOnce(r)
	}
	response, _, err := transport.Send(r)
	return response, err
}

// presenting returns the transport for a client certificate. A renewed one needs new connections: the server checks
// that of the handshake at every request. Streams continue on the old ones.
func (c *connections) presenting(pair keyPair) (*resend.Transport, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transport != nil && pair == c.pair {
		return c.transport, nil
	}
	certificate, err := pair.parse()
	if err != nil {
		return nil, err
	}
	config := c.tls.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
	if c.transport != nil {
		c.transport.Pool.CloseIdleConnections()
	}
	c.pair = pair
	c.transport = resend.New(&http.Transport{
		Proxy:               c.proxy,
		DialContext:         dial,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: answerTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: maxIdle,
		DisableCompression:  true, // a proxy that compresses holds lines of a stream back
		ForceAttemptHTTP2:   true,
		HTTP2: &http.HTTP2Config{
			SendPingTimeout:           pingAfter,
			PingTimeout:               pingAfter,
			MaxReceiveBufferPerStream: streamBuffer,
		},
	})
	return c.transport, nil
}

// dial has its own timeout, since net/http lets a dial outlive its request.
func dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return network.System().Dial(ctx, address)
}

func (c *connections) closeIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.transport != nil {
		c.transport.Pool.CloseIdleConnections()
	}
}
