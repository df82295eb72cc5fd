package link

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
)

// newClient returns a client for HTTP/1.1 that follows no redirect, which could take the key elsewhere. Each request
// has its own connection, so a balancer can choose another member.
func newClient(cfg WorkerConfig) *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, dialTimeout) // the end of a request does not end its dial
				defer cancel()
				return cfg.Network.Dial(ctx, address)
			},
			TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: cfg.Roots},
			TLSHandshakeTimeout: dialTimeout,
			Proxy:               cfg.Proxy, OnProxyConnectResponse: checkTunnel,
			DisableKeepAlives: true, MaxResponseHeaderBytes: maxHTTPHeaders,
		},
	}
}
