package httppool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"

	"golang.org/x/net/http2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
)

// ErrLost means that a reused connection closed before the response to an unsafe request, such as a POST. The server
// may have carried out the request.
var ErrLost = errors.New("the server closed a reused connection without a response, and may have carried out the call")

var errRefused = errors.New("the server refused the call, and has not begun it")

// Send is like [http.RoundTripper]. It reports a repeat also with an error. A body without GetBody has one try. With
// the header "Connection: close" a request shares no connection, and with keepAlive an unsafe one also
// shares over HTTP/1. The response's body must be closed.
func (p *Pool) Send(r *http.Request, keepAlive bool) (*http.Response, resend.Repeat, error) {
	switch { // a redirect can lead anywhere
	case r.URL.Scheme != "http" && r.URL.Scheme != "https":
		return nil, resend.NotRepeated, fmt.Errorf("unsupported protocol scheme %q", r.URL.Scheme)
	case r.URL.Host == "":
		return nil, resend.NotRepeated, errors.New("the URL has no host")
	}
	s := p.serverOf(r)
	return resend.Send(r, resend.Tries{
		First:          func(r *http.Request) resend.Try { return s.firstTry(r, sharingOf(r, keepAlive)) },
		Second:         s.secondTry,
		MayArriveTwice: s.safe,
	})
}

func (s *server) firstTry(r *http.Request, share sharing) resend.Try {
	u, err := s.acquire(r.Context(), share)
	if err != nil {
		return resend.Try{Fate: resend.Unconnected, Err: err}
	}
	return s.send(r, u)
}

func (s *server) secondTry(r *http.Request) resend.Try {
	u, err := s.open(r.Context(), never)
	if err != nil {
		return resend.Try{Fate: resend.Unconnected, Err: err}
	}
	return s.send(r, u)
}

type beforeSendKey struct{}

// BeforeSend returns a context whose requests call permit when they have a connection, just before each write of the
// request. If permit fails, the request is not written, and [Pool.Send] returns that error.
func BeforeSend(ctx context.Context, permit func() error) context.Context {
	return context.WithValue(ctx, beforeSendKey{}, permit)
}

// progress is how far a request has come.
type progress struct {
	written  atomic.Bool // its headers are complete, if only in a buffer
	answered atomic.Bool // a response has begun
}

// send writes a request once at most. It releases the connection, or leaves that to the response's body.
func (s *server) send(r *http.Request, u use) resend.Try {
	if permit, ok := r.Context().Value(beforeSendKey{}).(func() error); ok {
		if err := permit(); err != nil {
			s.release(u.conn, false)
			return resend.Try{Err: err}
		}
	}
	var p progress
	r = r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		WroteHeaders:         func() { p.written.Store(true) },
		GotFirstResponseByte: func() { p.answered.Store(true) },
	}))
	r.Close = u.last
	response, err := u.RoundTrip(r)
	if err == nil {
		// After an error status, a server may close the connection without notice. Do not reuse the connection for an
		// unsafe request, such as a POST, which could not be sent again.
		if !s.safe && response.StatusCode >= http.StatusBadRequest {
			u.last = true
		}
		if u.isHTTP2 || !r.Close { // over HTTP/1 with r.Close set, net/http closes the connection itself
			response.Body = &body{ReadCloser: response.Body, server: s, use: u}
		}
		return resend.Try{Response: response}
	}
	failed := resend.Try{Err: err}
	if r.Context().Err() == nil && !p.answered.Load() {
		failed = s.diagnose(err, u, p.written.Load())
	}
	s.release(u.conn, false)
	return failed
}

// goAwayPhrase is the error for a stream above the last one that a GOAWAY accepts. net/http does not export it.
const goAwayPhrase = "http2: Transport received Server's graceful shutdown GOAWAY"

// diagnose explains why no response has begun.
func (s *server) diagnose(err error, u use, written bool) resend.Try {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op // without the wrapping of net/http
	}
	reset, isReset := errors.AsType[http2.StreamError](err)
	switch {
	case !written:
		return resend.Try{Fate: resend.Unsent, Err: err}
	case reset.Code == http2.ErrCodeRefusedStream || err.Error() == goAwayPhrase: // RFC 9113, section 8.7
		return resend.Try{Fate: resend.Refused, Err: errRefused}
	case reset.Code == http2.ErrCodeProtocol:
		return resend.Try{Fate: resend.Unanswered, Err: resend.ErrNoResponse}
	case isReset:
		return resend.Try{Err: err}
	case u.reused && !s.safe:
		return resend.Try{Fate: resend.Unanswered, Err: lostError(u.conn)}
	case u.waited:
		return resend.Try{Fate: resend.Unanswered, Err: err}
	}
	return resend.Try{Err: err}
}

// lostError wraps ErrLost with advice on how the job can avoid reused connections.
func lostError(c *conn) error {
	if c.isHTTP2 {
		return fmt.Errorf(`%w; with the header "Connection: close", each call has its own connection`, ErrLost)
	}
	return fmt.Errorf("%w; without keepAlive, each call has its own connection", ErrLost)
}

// body is a response body whose Close returns the connection to the pool. The connection is reused only if the response
// was read completely: after a timeout, the connection may be dead or still busy.
type body struct {
	io.ReadCloser
	server   *server
	use      use
	complete atomic.Bool
	closed   atomic.Bool
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.complete.Store(true)
	}
	return n, err
}

func (b *body) Close() error {
	err := b.ReadCloser.Close()
	if !b.closed.Swap(true) {
		b.server.release(b.use.conn, b.complete.Load() && !b.use.last)
	}
	return err
}
