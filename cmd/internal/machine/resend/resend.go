// Package resend decides when an HTTP request is sent again, instead of net/http.
//
// If a reused connection breaks, [http.Transport] repeats a GET, and any request with an Idempotency-Key, on each of
// its idle connections in turn. Over HTTP/2 it repeats any method, also after PROTOCOL_ERROR, which does not say that
// the request had no effect. It has no option against either, and reports neither.
package resend

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
)

// ErrNoResponse means that the server may have carried out a request, but has closed its connection or reset its
// stream.
var ErrNoResponse = errors.New("the server closed the connection without a response")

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
		if t, ok := r.Context().Value(tryKey{}).(*try); ok && t.stopIfWritten() {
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
	first := send(t.Pool, r)
	if first.err == nil {
		return first.response, false, nil
	}
	stale := first.stopped.Load() || closedAsIdle(first.err)
	if !stale {
		return nil, false, first.err
	}
	again := rewound(r)
	if again == nil {
		return nil, false, first.err
	}
	second := send(t.fresh, again)
	if second.err != nil && !second.written.Load() { // its error alone would suggest that nothing has arrived
		return nil, false, fmt.Errorf("%w, and then: %w", ErrNoResponse, second.err)
	}
	return second.response, true, second.err
}

// SendOnce is like [Transport.Send], but never repeats a request that was written.
func (t *Transport) SendOnce(r *http.Request) (*http.Response, error) {
	only := send(t.Pool, r)
	return only.response, only.err
}

// try is one use of net/http, in which a request is written once at most.
type try struct {
	written atomic.Bool // its headers are complete, if only in a buffer: a server may act on it
	stopped atomic.Bool // net/http was about to write it again
	cancel  context.CancelFunc

	response *http.Response
	err      error
}

// tryKey finds the try in the context of its request.
type tryKey struct{}

func send(through http.RoundTripper, r *http.Request) *try {
	t := &try{}
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), tryKey{}, t))
	t.cancel = cancel
	t.response, t.err = through.RoundTrip(r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		// HTTP/2 calls this before each of its own tries, and looks at the context before it writes.
		GotConn:      func(httptrace.GotConnInfo) { t.stopIfWritten() },
		WroteHeaders: func() { t.written.Store(true) },
	})))
	if t.err != nil && t.stopped.Load() {
		t.err = ErrNoResponse
	}
	return t
}

// stopIfWritten ends the try if its request has been written, and reports that.
func (t *try) stopIfWritten() bool {
	if !t.written.Load() {
		return false
	}
	t.stopped.Store(true)
	t.cancel()
	return true
}

// rewound returns a request for sending it again, or nil if it was cancelled or its body cannot be read twice.
func rewound(r *http.Request) *http.Request {
	switch {
	case r.Context().Err() != nil:
		return nil
	case r.Body == nil || r.Body == http.NoBody:
		return r
	case r.GetBody == nil:
		return nil
	}
	body, err := r.GetBody()
	if err != nil {
		return nil
	}
	again := *r
	again.Body = body
	return &again
}

// closedAsIdle reports whether [http.Transport] has lost a response without a body: it counts the connection as idle
// before it hands that over, and its timer can close it in between.
func closedAsIdle(err error) bool {
	const idlePhrase = "http: idle connection timeout" // net/http does not export this error
	return strings.HasSuffix(err.Error(), idlePhrase)
}
