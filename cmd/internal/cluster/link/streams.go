package link

import (
	"context"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/time/rate"
)

const (
	// Concurrent requests on a link; further ones wait. Each may buffer 256 KiB.
	maxRequestsToWorker = 48 // mostly people who follow output
	maxRequestsToServer = 4  // output for the archive

	// streamsPerSecond bounds the streams that linger on a server. A worker reuses its streams, for up to streamIdle.
	streamsPerSecond = 4
	streamIdle       = 2 * time.Second

	requestTimeout = 30 * time.Second // for the headers of the next request on a stream
	maxHTTPHeaders = 64 << 10         // twice what the API accepts
)

// streams carries HTTP in both directions of a link. Each has a session only while it is used: most links are idle,
// and would spend most of their memory on them.
type streams struct {
	link    *conn
	client  *http.Transport
	handler http.Handler
	accepts int        // requests that this end serves at once
	rate    rate.Limit // of the other end's new streams
	pacer   *pacer     // nil on a server

	// Only the link's reader uses these.
	incoming     *session // nil: none
	lastIncoming uint64

	mu           sync.Mutex
	outgoing     *session // nil: none
	lastOutgoing uint64
	open         int // streams of outgoing
}

func newStreams(c *conn, handler http.Handler, onServer bool) *streams {
	s := &streams{link: c, handler: handler, accepts: maxRequestsToWorker, rate: rate.Inf}
	s.client = &http.Transport{
		DialContext:            s.dial,
		MaxConnsPerHost:        maxRequestsToServer,
		MaxIdleConnsPerHost:    maxRequestsToServer,
		IdleConnTimeout:        streamIdle,
		MaxResponseHeaderBytes: maxHTTPHeaders,
		DisableCompression:     true,
	}
	if onServer {
		s.accepts = maxRequestsToServer
		s.rate = streamsPerSecond
		// It keeps no stream, as it may ask each of the workers. With DisableKeepAlives, the worker would close first,
		// and a slow reader lose the end after lingerFor.
		s.client.MaxConnsPerHost = maxRequestsToWorker
		s.client.MaxIdleConnsPerHost = -1
	}
	return s
}

// RoundTrip sends a request over the link. It ignores the scheme and host of the URL.
func (s *streams) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme = "http"
	r.URL.Host = "link"
	r.Host = ""
	return s.client.RoundTrip(r)
}

func (s *streams) dial(context.Context, string, string) (net.Conn, error) {
	session := s.acquire()
	raw, err := session.Open()
	if err != nil {
		s.release()
		return nil, err
	}
	opened := session.wrap(raw)
	context.AfterFunc(opened.ctx, s.release)
	return opened, nil
}

// acquire returns the outgoing session, which lasts until each call was followed by one of release.
func (s *streams) acquire() *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open++
	if s.open == 1 {
		s.lastOutgoing++
		s.outgoing = newSession(s.link, kindRequests, s.lastOutgoing)
	}
	return s.outgoing
}

func (s *streams) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	if s.open == 0 {
		s.outgoing.end()
		s.outgoing = nil
		s.link.push(laneStreams, kindRequests, binary.BigEndian.AppendUint64(nil, s.lastOutgoing))
	}
}

// receive passes a frame of kindRequests or kindResponses to its session, unless that has ended.
func (s *streams) receive(k kind, content []byte) error {
	number, frame, err := splitSessionFrame(content)
	if err != nil {
		return err
	}
	s.mu.Lock()
	to := s.outgoing
	s.mu.Unlock()
	if k == kindRequests {
		s.followIncoming(number, len(frame) == 0)
		to = s.incoming
	}
	if to != nil && to.number == number && len(frame) > 0 {
		_, _ = to.input.Write(frame) // if the session has failed, so have its requests
	}
	return nil
}

// followIncoming starts and ends the incoming session as the other end does.
func (s *streams) followIncoming(number uint64, ends bool) {
	isNew := number > s.lastIncoming
	if s.incoming != nil && (isNew || ends) {
		s.incoming.end()
		s.incoming = nil
	}
	s.lastIncoming = max(s.lastIncoming, number)
	if isNew && !ends {
		s.link.budget.spend(s.link.ctx, costSession)
		s.incoming = newSession(s.link, kindResponses, number)
		go s.serve(s.incoming)
	}
}

// serve handles the requests of a session until it ends.
func (s *streams) serve(in *session) {
	defer in.end()
	server := &http.Server{
		Handler:           s.handler,
		MaxHeaderBytes:    maxHTTPHeaders,
		ReadHeaderTimeout: requestTimeout,
		IdleTimeout:       requestTimeout,
		BaseContext:       func(net.Listener) context.Context { return in.ctx },
		ErrorLog:          log.New(io.Discard, "", 0),
	}
	context.AfterFunc(in.ctx, func() { _ = server.Close() })
	_ = server.Serve(netutil.LimitListener(listener{in, rate.NewLimiter(s.rate, 2*s.accepts)}, s.accepts))
}

// roundTripper sends requests over the link that it returns.
type roundTripper func() (*conn, error)

func (find roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	c, err := find()
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	return c.streams.RoundTrip(r)
}
