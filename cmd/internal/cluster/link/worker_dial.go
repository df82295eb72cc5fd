package link

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/coder/websocket"
)

const (
	// dialTimeout covers a proxy, TLS and relayTimeout.
	dialTimeout = 8 * time.Second

	// maxAnswer is far above the size of a view.
	maxAnswer = 64 << 10
)

// Reasons that a worker finds itself.
const (
	reasonUnreachable Reason = "unreachable"
	reasonProxy       Reason = "proxy"
	reasonTLS         Reason = "tls"
	reasonNotServed   Reason = "not-served"
)

// isMistake reports whether someone has to change a configuration.
func (r *refusal) isMistake() bool {
	return r.reason == ReasonDenied || r.reason == reasonProxy || r.reason == reasonTLS || r.reason == reasonNotServed
}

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

func (w *Worker) hello() hello {
	w.mu.Lock()
	defer w.mu.Unlock()
	return hello{Name: w.cfg.Name, Admission: w.admission, Incarnation: w.cfg.Incarnation, Process: w.process}
}

func (w *Worker) credentials() http.Header {
	return http.Header{"Authorization": {"Bearer " + string(w.cfg.Key)}, headerHello: {string(marshal(w.hello()))}}
}

// request returns the body of a successful response from [Path].
func (w *Worker) request(method string, header http.Header, body []byte) ([]byte, *refusal) {
	ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, w.cfg.URL.JoinPath(Path).String(), bytes.NewReader(body))
	if err != nil {
		return nil, refuse(ReasonDenied, "%v", err)
	}
	r.Header = header
	response, err := w.client.Do(r)
	if err != nil {
		return nil, diagnoseError(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, diagnoseResponse(response)
	}
	if body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer)); err != nil {
		return nil, diagnoseError(err)
	}
	return body, nil
}

// dialled is a WebSocket that a server has accepted.
type dialled struct {
	ws      *websocket.Conn
	relayed bool
}

// dial opens a WebSocket to a server.
func (w *Worker) dial(server string) (*dialled, *refusal) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
	defer cancel()
	address := w.cfg.URL.JoinPath(Path).String() + "?server=" + url.QueryEscape(server)
	ws, response, err := websocket.Dial(ctx, address, &websocket.DialOptions{
		HTTPClient:   w.client,
		HTTPHeader:   w.credentials(),
		Subprotocols: []string{protocol},
	})
	switch {
	case err == nil:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.fastestDial = min(w.fastestDial, time.Since(began))
		return &dialled{ws, response.Header.Get(headerRelayed) != ""}, nil
	case response == nil:
		return nil, diagnoseError(err)
	}
	refused := diagnoseResponse(response)
	if refused.reason == reasonNotServed { // the same path has named the server
		refused = refuse(
			reasonNoUpgrade,
			"a proxy refuses WebSockets with %s: allow them for %s, with the headers Upgrade and Connection",
			oneLine(response.Status),
			Path,
		)
	}
	return nil, refused
}

// checkTunnel explains a forward proxy's answer to CONNECT. It does not show the proxy's password.
func checkTunnel(_ context.Context, proxy *url.URL, r *http.Request, response *http.Response) error {
	status := oneLine(response.Status)
	switch {
	case response.StatusCode == http.StatusOK:
		return nil
	case response.StatusCode == http.StatusProxyAuthRequired:
		return refuse(reasonProxy, "the proxy %s answers %s: set HTTPS_PROXY to %s://USER:PASSWORD@%[1]s",
			proxy.Host, status, proxy.Scheme)
	case isTemporary(response.StatusCode):
		return refuse(reasonUnreachable, "the proxy %s answers %s: check that it can reach %s",
			proxy.Host, status, r.Host)
	default:
		return refuse(reasonProxy, "the proxy %s refuses CONNECT with %s: allow %s there, or list the host in NO_PROXY",
			proxy.Host, status, r.Host)
	}
}

func isTemporary(status int) bool {
	return (status >= 500 && status != http.StatusNotImplemented) ||
		status == http.StatusTooManyRequests ||
		status == http.StatusRequestTimeout
}

// diagnoseError explains why a request got no response.
func diagnoseError(err error) *refusal {
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // without the URL
	}
	cause := oneLine(err.Error())
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.SystemRootsError)):
		return refuse(reasonTLS, "its certificate is signed by an unknown authority: set connect-ca-file to a file with the certificate of that CA")
	case errors.As(err, new(x509.HostnameError)):
		return refuse(reasonTLS, "%s: use a name of that certificate in connect, or add this one to it", cause)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return refuse(reasonTLS, "%s: renew the certificate, or correct the clock of this machine", cause)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return refuse(
			reasonTLS,
			"this port does not serve HTTPS: set tls-http-cert-file on the members, or use a proxy that ends TLS",
		)
	case errors.Is(err, context.DeadlineExceeded):
		return refuse(
			reasonUnreachable, "no answer within %v: check the firewall, and whether this network needs HTTPS_PROXY",
			dialTimeout,
		)
	default:
		return refuse(reasonUnreachable, "%s: check the address, and that the cluster is running", cause)
	}
}

// diagnoseResponse explains a response that is not a success.
func diagnoseResponse(r *http.Response) *refusal {
	switch reason, status := Reason(r.Header.Get(HeaderRefusal)), oneLine(r.Status); {
	case reason != "":
		body, _ := io.ReadAll(io.LimitReader(r.Body, maxAnswer))           // a part is better than nothing
		latest, _ := strconv.ParseUint(r.Header.Get(headerLatest), 10, 64) // most have none
		return &refusal{reason, oneLine(string(body)), latest}
	case isTemporary(r.StatusCode):
		return refuse(reasonUnreachable, "it answers %s: check that the cluster behind this address is running", status)
	case r.Header.Get("Location") != "":
		return refuse(reasonNotServed, "it redirects to %.100q, where the worker does not send its key: set connect to the final URL, or exempt %s from the proxy's login",
			r.Header.Get("Location"), Path)
	case r.StatusCode == http.StatusNotFound:
		return refuse(
			reasonNotServed,
			"it does not serve %s: upgrade all members to a release with remote workers, or correct the URL",
			Path,
		)
	default:
		return refuse(
			reasonNotServed,
			"it answers %s, which is not from Orrery: correct the URL, or make the proxy pass %s on, without a login",
			status,
			Path,
		)
	}
}
