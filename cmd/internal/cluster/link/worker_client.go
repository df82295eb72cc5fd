package link

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"time"
)

// newClient returns a client for HTTP/1.1 that follows no redirect, which could take the key elsewhere.
func newClient(w *Worker) *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     freshTransport{w},
	}
}

// freshTransport gives each request its own connection, so a balancer can choose another member. It verifies each with
// the current roots, and records when its certificates expire.
type freshTransport struct{ worker *Worker }

func (f freshTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := f.worker
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, dialTimeout) // the end of a request does not end its dial
			defer cancel()
			return w.cfg.Network.Dial(ctx, address)
		},
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: w.readRoots()},
		TLSHandshakeTimeout: dialTimeout,
		Proxy:               f.proxy, OnProxyConnectResponse: checkTunnel,
		DisableKeepAlives: true, MaxResponseHeaderBytes: maxHTTPHeaders,
	}
	response, err := transport.RoundTrip(r)
	if err == nil && response.TLS != nil {
		w.setExpiry(firstExpiry(response.TLS.VerifiedChains, time.Now()))
	}
	return response, err
}

// proxy returns the proxy for a request, or nil.
func (f freshTransport) proxy(r *http.Request) (*url.URL, error) {
	if f.worker.cfg.Proxy == nil {
		return nil, nil
	}
	u, err := f.worker.cfg.Proxy(r)
	if err != nil {
		return nil, refuse(reasonProxy, "%v", err)
	}
	return u, nil
}
