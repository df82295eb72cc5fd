package httppool

import (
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

// Repeat says why a request was written a second time.
type Repeat int

// The reasons for a repeat.
const (
	NotRepeated Repeat = iota
	Refused            // an HTTP/2 server said that it had not begun the request
	Unanswered         // a safe request got no response, and may have arrived twice
)

// ErrLost means that a shared connection ended under an unsafe request.
var ErrLost = errors.New("the server closed a reused connection without a response, and may have carried out the call")

var errRefused = errors.New("the server refused the call, and has not begun it")

// Send is like [http.RoundTripper]. It reports a repeat also with an error. A body without GetBody has one try. With
// the header "Connection: close" a request shares no connection, and with keepAlive an unsafe one also
// shares over HTTP/1. The response's body must be closed.
func (p *Pool) Send(r *http.Request, keepAlive bool) (*http.Response, Repeat, error) {
	switch { // a redirect can lead anywhere
	case r.URL.Scheme != "http" && r.URL.Scheme != "https":
		return nil, NotRepeated, fmt.Errorf("unsupported protocol scheme %q", r.URL.Scheme)
	case r.URL.Host == "":
		return nil, NotRepeated, errors.New("the URL has no host")
	}
	s := p.serverOf(r)
	u, err := s.acquire(r.Context(), sharingOf(r, keepAlive))
	if err != nil {
		return nil, NotRepeated, err
	}
	first := s.send(r, u)
	if hasBody(r) && r.GetBody == nil {
		first.fate = final
	}
	switch first.fate {
	case unsent:
		second := s.sendAlone(r)
		return second.response, NotRepeated, second.err
	case refused:
		return s.repeat(r, Refused)
	case unanswered:
		return s.repeat(r, Unanswered)
	default:
		return first.response, NotRepeated, first.err
	}
}

func hasBody(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody }

// repeat sends a request that has been written once.
func (s *server) repeat(r *http.Request, why Repeat) (*http.Response, Repeat, error) {
	second := s.sendAlone(r)
	switch {
	case second.fate == refused && why == Unanswered: // the first may have arrived
		return nil, why, resend.ErrNoResponse
	case second.fate != unsent:
		return second.response, why, second.err
	case why == Unanswered: // the second error alone would suggest that nothing has arrived
		return nil, NotRepeated, fmt.Errorf("%w, and then: %w", resend.ErrNoResponse, second.err)
	}
	return nil, NotRepeated, second.err
}

// sendAlone is the second try of a request.
func (s *server) sendAlone(r *http.Request) try {
	again := *r
	if hasBody(r) {
		body, err := r.GetBody()
		if err != nil {
			return try{fate: unsent, err: err}
		}
		again.Body = body
	}
	u, err := s.open(r.Context(), never, nil)
	if err != nil {
		return try{fate: unsent, err: err}
	}
	return s.send(&again, u)
}

// try is the result of a request on one connection.
type try struct {
	fate     fate
	response *http.Response
	err      error
}

// fate says whether a request may have another try, and why.
type fate int

const (
	final      fate = iota
	unsent          // no server can have seen it
	refused         // see Refused
	unanswered      // see Unanswered
)

// progress is how far a request has come.
type progress struct {
	written  atomic.Bool // its headers are complete, if only in a buffer
	answered atomic.Bool // a response has begun
}

// send writes a request once at most. It releases the connection, or leaves that to the response's body.
func (s *server) send(r *http.Request, u use) try {
	var p progress
	r = r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		WroteHeaders:         func() { p.written.Store(true) },
		GotFirstResponseByte: func() { p.answered.Store(true) },
	}))
	r.Close = u.last
	response, err := u.RoundTrip(r)
	if err == nil {
		if u.multiplexed || !r.Close { // or else net/http closes the connection
			response.Body = &body{ReadCloser: response.Body, server: s, use: u}
		}
		return try{response: response}
	}
	failed := try{err: err}
	if r.Context().Err() == nil && !p.answered.Load() {
		failed = s.diagnose(err, u, p.written.Load())
	}
	s.release(u.conn, true)
	return failed
}

// goAwayPhrase is the error for a stream above the last one that a GOAWAY accepts. net/http does not export it.
const goAwayPhrase = "http2: Transport received Server's graceful shutdown GOAWAY"

// diagnose explains why no response has begun.
func (s *server) diagnose(err error, u use, written bool) try {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op // without the wrapping of net/http
	}
	reset, isReset := errors.AsType[http2.StreamError](err)
	switch {
	case !written:
		return try{fate: unsent, err: err}
	case reset.Code == http2.ErrCodeRefusedStream || err.Error() == goAwayPhrase: // RFC 9113, section 8.7
		return try{fate: refused, err: errRefused}
	case reset.Code == http2.ErrCodeProtocol && s.safe:
		return try{fate: unanswered, err: resend.ErrNoResponse}
	case reset.Code == http2.ErrCodeProtocol:
		return try{err: resend.ErrNoResponse}
	case isReset:
		return try{err: err}
	case u.waited && s.safe:
		return try{fate: unanswered, err: err}
	case u.reused && u.multiplexed:
		return try{err: fmt.Errorf(`%w; with the header "Connection: close", each call has its own connection`, ErrLost)}
	case u.reused:
		return try{err: fmt.Errorf("%w; without keepAlive, each call has its own connection", ErrLost)}
	}
	return try{err: err}
}

// body releases its connection when it is closed.
type body struct {
	io.ReadCloser
	server *server
	use    use
	closed atomic.Bool
}

func (b *body) Close() error {
	err := b.ReadCloser.Close()
	if !b.closed.Swap(true) {
		b.server.release(b.use.conn, b.use.last)
	}
	return err
}
