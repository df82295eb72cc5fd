// Package resendtest has servers that count how often a request arrives which they never answer.
package resendtest

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
)

// Crowd is how many requests to /crowd are answered together, which leaves their client as many idle connections.
const Crowd = 12

// Server is an HTTP server. Close is called at the end of the test.
type Server struct {
	*httptest.Server

	// Dropped counts the requests that got no response.
	Dropped atomic.Int32

	mu      sync.Mutex
	waiting int
	full    chan struct{}
}

// New starts a server of HTTP/1. It reads a request to /die and closes the connection, as a script that crashes does.
// /stale does so only on a connection that has been used. /crowd waits for a [Crowd], and other paths answer at once.
// A response contains the body of its request.
func New(t testing.TB) *Server {
	s := &Server{full: make(chan struct{})}
	var used sync.Map
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, stale := used.Swap(r.RemoteAddr, true)
		switch {
		case r.URL.Path == "/die" || (r.URL.Path == "/stale" && stale):
			s.Dropped.Add(1)
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/crowd":
			select {
			case <-s.join():
			case <-t.Context().Done():
			}
		}
		_, _ = w.Write(body)
	}))
	t.Cleanup(s.Close)
	return s
}

// join returns a channel that is closed when the caller's crowd is complete.
func (s *Server) join() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	full := s.full
	s.waiting++
	if s.waiting%Crowd == 0 {
		close(full)
		s.full = make(chan struct{})
	}
	return full
}

// NewResetting starts a server of HTTP/2 over TLS that reads each request, and resets its stream with a code.
func NewResetting(t testing.TB, code http2.ErrCode) *Server {
	s := &Server{Server: httptest.NewUnstartedServer(nil)}
	s.EnableHTTP2 = true
	s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		http2.NextProtoTLS: func(_ *http.Server, conn *tls.Conn, _ http.Handler) { s.Reset(conn, code) },
	}
	s.StartTLS()
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s
}

// Reset serves a connection of HTTP/2 as described at [NewResetting], until it ends.
func (s *Server) Reset(conn io.ReadWriter, code http2.ErrCode) {
	if _, err := io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface))); err != nil {
		return
	}
	frames := http2.NewFramer(conn, conn)
	_ = frames.WriteSettings()
	for {
		frame, err := frames.ReadFrame()
		if err != nil {
			return
		}
		switch frame := frame.(type) {
		case *http2.SettingsFrame:
			if !frame.IsAck() {
				_ = frames.WriteSettingsAck()
			}
		case interface{ StreamEnded() bool }:
			if frame.StreamEnded() {
				s.Dropped.Add(1)
				_ = frames.WriteRSTStream(frame.(http2.Frame).Header().StreamID, code)
			}
		}
	}
}
