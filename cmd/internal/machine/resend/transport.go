package resend

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
)

// Transport sends requests. One that was never written moves to another connection as often as needed. One that was
// is sent once more at most, on a new connection, if it may have failed only because its connection was not new.
// It is safe for concurrent use.
type Transport struct {
	// Pool has the shared connections. Use it to open and close connections, but not to send.
	Pool *http.Transport

	fresh *http.Transport // opens a connection for each request
}

// New returns a Transport with the settings of pool, which it modifies and keeps.
func New(pool *http.Transport) *Transport {
	proxy := pool.Proxy
	pool.Proxy = func(r *http.Request) (*url.URL, error) { // net/http asks before each try, except within HTTP/2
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

// Send is like [http.RoundTripper]. repeated reports whether the server may have got the request twice, also with an
// error. The request's context must be cancelled after use, and a body needs GetBody to be sent again.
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
	written atomic.Bool // its headers are complete, if only in a buffer: a server may act on it
	stopped atomic.Bool // net/http was about to write it again
	cancel  context.CancelFunc
}

// guardKey finds the guard in the context of its request.
type guardKey struct{}

func try(through *http.Transport, r *http.Request) Try {
	g := &guard{}
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), guardKey{}, g))
	g.cancel = cancel
	response, err := through.RoundTrip(r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		// HTTP/2 calls this before each of its own tries, and looks at the context before it writes.
		GotConn:      func(httptrace.GotConnInfo) { g.stopIfWritten() },
		WroteHeaders: func() { g.written.Store(true) },
	})))
	switch {
	case err == nil:
		return Try{Response: response}
	case g.stopped.Load():
		return Try{Fate: Unanswered, Err: ErrNoResponse}
	case closedAsIdle(err):
		return Try{Fate: Unanswered, Err: err}
	case !g.written.Load(): // net/http has already tried other connections
		return Try{Fate: Unconnected, Err: err}
	}
	return Try{Err: err}
}

// stopIfWritten ends the try if its request has been written, and reports that.
func (g *guard) stopIfWritten() bool {
	if !g.written.Load() {
		return false
	}
	g.stopped.Store(true)
	g.cancel()
	return true
}

// closedAsIdle reports whether [http.Transport] has lost a response without a body: it counts the connection as idle
// before it hands that over, and its timer can close it in between.
func closedAsIdle(err error) bool {
	const idlePhrase = "http: idle connection timeout" // net/http does not export this error
	return strings.HasSuffix(err.Error(), idlePhrase)
}
