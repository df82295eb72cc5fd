package httppool

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"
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
var ErrLost = errors.New("the server closed a reused connection without a response, and may have carried out the " +
	`call; the header "Connection: close" gives each call its own connection`)

// Send is like [http.RoundTripper]. It reports a repeat also with an error. A request with a body needs GetBody, and
// one with the header "Connection: close" shares no connection. The response's body must be closed.
func (p *Pool) Send(r *http.Request) (*http.Response, Repeat, error) {
	switch { // a redirect can lead anywhere
	case r.URL.Scheme != "http" && r.URL.Scheme != "https":
		return nil, NotRepeated, fmt.Errorf("unsupported protocol scheme %q", r.URL.Scheme)
	case r.URL.Host == "":
		return nil, NotRepeated, errors.New("the URL has no host")
	}
	s := p.serverOf(r)
	alone := httpguts.HeaderValuesContainsToken(r.Header["Connection"], "close")
	u, ok := s.take(alone)
	if !ok {
		var err error
		if u, err = s.open(r.Context(), alone); err != nil {
			return nil, NotRepeated, err
		}
	}
	switch first := s.send(r, u); first.fate {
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

// repeat sends a request that has been written once.
func (s *server) repeat(r *http.Request, why Repeat) (*http.Response, Repeat, error) {
	second := s.sendAlone(r)
	switch {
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
	if r.Body != nil && r.Body != http.NoBody {
		body, err := r.GetBody()
		if err != nil {
			return try{fate: unsent, err: err}
		}
		again.Body = body
	}
	u, err := s.open(r.Context(), true)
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
	lost            // see ErrLost; it has no other try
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
	u.socket.guarded.Store(u.reused && !u.multiplexed && !s.safe)
	response, err := u.RoundTrip(r)
	if err == nil {
		idle := idleAfter(response.Header.Get("Keep-Alive"), s.maxIdle())
		response.Body = &body{ReadCloser: response.Body, server: s, conn: u.conn, idle: idle}
		return try{response: response}
	}
	failed := try{err: err}
	if r.Context().Err() == nil && !p.answered.Load() {
		failed = s.diagnose(err, u, p.written.Load())
	}
	s.fail(u.conn, failed.fate == lost)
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
	case !written || u.socket.guarded.Load():
		return try{fate: unsent, err: err}
	case reset.Code == http2.ErrCodeRefusedStream || err.Error() == goAwayPhrase: // RFC 9113, section 8.7
		return try{fate: refused, err: resend.ErrNoResponse}
	case reset.Code == http2.ErrCodeProtocol && s.safe:
		return try{fate: unanswered, err: resend.ErrNoResponse}
	case reset.Code == http2.ErrCodeProtocol:
		return try{err: resend.ErrNoResponse}
	case isReset:
		return try{err: err}
	case u.waited && s.safe:
		return try{fate: unanswered, err: err}
	case u.reused:
		return try{fate: lost, err: ErrLost}
	}
	return try{err: err}
}

// idleAfter returns how long a connection may wait, up to limit, after a Keep-Alive header such as "timeout=5, max=99".
func idleAfter(keepAlive string, limit time.Duration) time.Duration {
	for hint := range strings.SplitSeq(strings.ToLower(keepAlive), ",") {
		name, value, ok := strings.Cut(strings.TrimSpace(hint), "=")
		if !ok {
			continue
		}
		n, err := strconv.ParseUint(value, 10, 16)
		switch {
		case err != nil:
		case name == "timeout":
			limit = min(limit, time.Duration(n)*time.Second/4) // the same margin as unsafeIdle
		case name == "max" && n <= 1: // servers differ in whether it counts the current request
			return 0
		}
	}
	return limit
}

// body releases its connection when it is closed.
type body struct {
	io.ReadCloser
	server *server
	conn   *conn
	idle   time.Duration
	closed atomic.Bool
}

func (b *body) Close() error {
	err := b.ReadCloser.Close()
	if !b.closed.Swap(true) {
		b.server.release(b.conn, b.idle)
	}
	return err
}
