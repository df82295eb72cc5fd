package resend

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http2"
)

// Transport sends HTTP requests over pooled connections, and writes each request at most twice. Until a request has
// been written, any number of connections may be tried. A written request is repeated, on a new connection, only if a
// stale pooled connection may have caused its failure. Transport is safe for concurrent use.
type Transport struct {
	// Pool has the shared connections. Use it to open and close connections, but not to send.
	Pool *http.Transport

	fresh *http.Transport // opens a connection for each request
}

// New returns a Transport that sends through the given [http.Transport], whose Proxy function it replaces by a wrapper.
func New(pool *http.Transport) *Transport {
	proxy := pool.Proxy
	// net/http calls Proxy before each of its own retries, except within HTTP/2, so this hook can stop a retry.
	pool.Proxy = func(r *http.Request) (*url.URL, error) {
		if g, ok := r.Context().Value(guardKey{}).(*guard); ok && g.stopIfWritten() {
			return nil, ErrNoResponse
		}
		if proxy == nil {
			return nil, nil
		}
		return proxy(r)
	}
	fresh := pool.Clone()
	fresh.DisableKeepAlives = true
	return &Transport{Pool: pool, fresh: fresh}
}

// Send sends r as an [http.RoundTripper] would. The boolean result reports whether the server may have received r
// twice, and is valid even with an error. The caller must cancel r's context after use. A request with a body is
// repeated only if it has GetBody.
func (t *Transport) Send(r *http.Request) (response *http.Response, repeated bool, err error) {
	response, repeat, err := Send(r, Tries{
		First:          func(r *http.Request) Try { return try(t.Pool, r) },
		Second:         func(r *http.Request) Try { return try(t.fresh, r) },
		MayArriveTwice: true,
	})
	return response, repeat != NotRepeated, err
}

// SendOnce is like [Transport.Send], but never repeats a request that was written.
func (t *Transport) SendOnce(r *http.Request) (*http.Response, error) {
	only := try(t.Pool, r)
	return only.Response, only.Err
}

// guard keeps net/http from writing a request twice in one try.
type guard struct {
	written atomic.Bool // the headers were written, if only to a buffer, so the server may act on the request
	stopped atomic.Bool // the guard has stopped net/http from writing the request again
	cancel  context.CancelFunc
}

// guardKey is the context key under which a request carries its guard.
type guardKey struct{}

func try(through *http.Transport, r *http.Request) Try {
	g := &guard{}
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), guardKey{}, g))
	g.cancel = cancel
	response, err := through.RoundTrip(r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		// The HTTP/2 client calls GotConn before each of its own retries, and checks the context before it writes. So
		// cancelling the context here prevents a second write.
		GotConn:      func(httptrace.GotConnInfo) { g.stopIfWritten() },
		WroteHeaders: func() { g.written.Store(true) },
	})))
	switch {
	case err == nil:
		return Try{Response: response}
	case g.stopped.Load(), isProtocolReset(err):
		return Try{Fate: Unanswered, Err: ErrNoResponse}
	case closedAsIdle(err):
		return Try{Fate: Unanswered, Err: err}
	case !g.written.Load(): // net/http has already tried other connections
		return Try{Fate: Unconnected, Err: err}
	}
	return Try{Err: err}
}

// stopIfWritten cancels the request if it has already been written, and reports whether it was cancelled.
func (g *guard) stopIfWritten() bool {
	if !g.written.Load() {
		return false
	}
	g.stopped.Store(true)
	g.cancel()
	return true
}

// isProtocolReset reports whether an HTTP/2 stream was reset with PROTOCOL_ERROR. The request may have had an effect,
// and a new connection may bring a response.
func isProtocolReset(err error) bool {
	reset, ok := errors.AsType[http2.StreamError](err)
	return ok && reset.Code == http2.ErrCodeProtocol
}

// closedAsIdle reports whether err comes from a race in [http.Transport]. For a response without a body, net/http marks
// the connection as idle before it delivers the response. If the idle timer fires in between, the response is lost.
func closedAsIdle(err error) bool {
	const idlePhrase = "http: idle connection timeout" // net/http does not export this error
	return strings.HasSuffix(err.Error(), idlePhrase)
}
