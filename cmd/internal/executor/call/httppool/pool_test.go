package httppool

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/tlssession"
)

func TestWhenAPostReusesAConnection(t *testing.T) {
	for _, c := range []struct {
		protocol, connection string
		keepAlive            bool
		idle                 time.Duration
		opened               int32
	}{
		{"HTTP/1", "", false, 0, 1},
		{"HTTP/1", "Close", true, 0, 1},
		{"HTTP/1", "", true, unsafeIdle - 1, 0},
		{"HTTP/1", "", true, unsafeIdle, 1},
		{"HTTP/2", "", false, unsafeIdle - 1, 0},
		{"HTTP/2", "", false, unsafeIdle, 1},
		{"HTTP/2", "Close", true, 0, 1},
		{"HTTP/2", "Keep-Alive", false, 0, 0},
		{"HTTP/1", "Keep-Alive", false, 0, 1}, // as copied from a browser
	} {
		s := newReceiver(t, protocols[c.protocol], withKeepAlive)
		s.call() // of another job
		s.connection = c.connection
		s.keepAlive = c.keepAlive
		s.call()
		s.pass(c.idle)
		if got := s.call(); got.opened != c.opened || got.body != "b" {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestPostsResumeSessionsOnTheirOwnConnections(t *testing.T) {
	s := newReceiver(t)
	for i := range 100 {
		if got := s.call(); got.opened != 1 || got.resumed != (i > 0) {
			t.Fatalf("call %d: %+v", i, got)
		}
	}
	s.pass(tlssession.MaxAge + 1)
	if s.call().resumed {
		t.Error("the certificates are never checked again")
	}
}

func TestAServerThatAbortsResumptionGetsAFullHandshake(t *testing.T) {
	s := newReceiver(t, func(s *receiver) {
		s.TLS = &tls.Config{UnwrapSession: func([]byte, tls.ConnectionState) (*tls.SessionState, error) {
			return nil, errors.New("broken")
		}}
	})
	s.call()
	s.call()
}

func TestABusyConnectionIsReplaced(t *testing.T) {
	s := newReceiver(t, withHTTP2)
	const pause = unsafeIdle / 2
	for range maxAge/pause + 1 {
		s.call()
		s.pass(pause)
	}
	if s.opened.Load() != 2 {
		t.Errorf("%d connections, want 2", s.opened.Load())
	}
}

func TestALostPostIsNotRepeated(t *testing.T) {
	for _, body := range []string{"", "b"} {
		s := newReceiver(t, withKeepAlive)
		s.call()
		if got := s.send(s.post("/die", body)); got.arrived != 1 || !errors.Is(got.err, ErrLost) {
			t.Errorf("with %q: %+v", body, got)
		}
	}
}

func TestABodyThatCannotBeReadAgainHasOneTry(t *testing.T) {
	s := newReceiver(t)
	for _, path := range []string{"/", "/die"} {
		r := s.post(path, "b")
		r.Method = http.MethodGet
		r.GetBody = nil
		if got := s.send(r); got.arrived != 1 {
			t.Errorf("%s: %+v", path, got)
		}
	}
}

func TestAConnectionCarriesOneCallAtATime(t *testing.T) {
	const calls = 3
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		s := newReceiver(t, withHTTP2)
		for range calls {
			defer s.stall(method).Close()
		}
		if s.opened.Load() != calls {
			t.Errorf("%s: %d connections, want %d", method, s.opened.Load(), calls)
		}
	}
}

func TestWhatEndsTheWaitForATurnToDial(t *testing.T) {
	for name, c := range map[string]struct {
		wait   time.Duration
		opened int32
	}{
		"a connection becomes idle": {wait: time.Hour, opened: 1},
		"the time is up":            {wait: 0, opened: 2},
	} {
		s := newReceiver(t, withHTTP2)
		s.pool.after = func(time.Duration) <-chan time.Time { return time.After(c.wait) }
		to := s.pool.serverOf(s.post("/", ""))
		busy, err := to.open(t.Context(), always)
		if err != nil {
			t.Fatal(err)
		}
		for range maxTurns { // these dials hang
			to.dialing <- struct{}{}
		}
		done := make(chan result, 1)
		go func() { done <- s.send(s.post("/", "b")) }()
		if c.wait > 0 {
			eventually(t, "the call takes the connection", func() bool { return to.offer(busy.conn, true) })
		}
		if got := <-done; got.err != nil || s.opened.Load() != c.opened {
			t.Errorf("%s: %d connections, want %d: %+v", name, s.opened.Load(), c.opened, got)
		}
	}
}

func TestAPostDoesNotInheritTheConnectionOfAFailedCall(t *testing.T) {
	for name, fail := range map[string]func(*receiver){
		"unanswered": func(s *receiver) { s.send(s.post("/die", "b")) },
		"rejected":   func(s *receiver) { s.send(s.post("/reject", "b")) },
		"abandoned":  func(s *receiver) { s.stall(http.MethodPost).Close() },
	} {
		for protocol, option := range protocols {
			s := newReceiver(t, option, withKeepAlive)
			fail(s)
			if got := s.call(); got.opened != 1 {
				t.Errorf("%s over %s: %+v", name, protocol, got)
			}
		}
	}
}

func TestAPostAvoidsAnIdleConnectionThatTheServerHasClosed(t *testing.T) {
	for _, option := range protocols {
		s := newReceiver(t, option, withKeepAlive)
		s.call()
		idle := s.pool.serverOf(s.post("/", "")).reusable[0]
		s.CloseClientConnections()
		eventually(t, "the close has arrived", func() bool { return idle.Err() != nil })
		s.call()
	}
}

func TestABurstWithKeepAliveUsesItsConnections(t *testing.T) {
	for protocol, option := range protocols {
		s := newReceiver(t, option)
		s.pool.Prepare(s.post("/", ""), 2, time.Now().Add(time.Hour))
		withKeepAlive(s)
		for range 4 {
			if got := s.call(); got.opened != 0 {
				t.Errorf("%s: %+v", protocol, got)
			}
		}
	}
}

func TestARefusedPostIsNotCalledUnanswered(t *testing.T) {
	s := newReceiver(t, withFrames(func(_ net.Conn, f *http2.Framer, stream uint32) {
		_ = f.WriteRSTStream(stream, http2.ErrCodeRefusedStream)
	}))
	s.call()
	r := s.post("/", "b")
	r.GetBody = nil // so this is its last try
	if got := s.send(r); got.err != errRefused {
		t.Errorf("%+v", got)
	}
}

func TestOnlyAPostThatHTTP2HasRefusedIsSentAgain(t *testing.T) {
	reset := func(code http2.ErrCode) func(net.Conn, *http2.Framer, uint32) {
		return func(_ net.Conn, f *http2.Framer, stream uint32) { _ = f.WriteRSTStream(stream, code) }
	}
	goAway := func(last uint32) func(net.Conn, *http2.Framer, uint32) {
		return func(c net.Conn, f *http2.Framer, _ uint32) {
			_ = f.WriteGoAway(last, http2.ErrCodeNo, nil)
			_ = c.(*tls.Conn).CloseWrite()
		}
	}
	for name, c := range map[string]struct {
		misbehave func(net.Conn, *http2.Framer, uint32)
		arrived   int32
	}{
		"REFUSED_STREAM":   {reset(http2.ErrCodeRefusedStream), 2},
		"PROTOCOL_ERROR":   {reset(http2.ErrCodeProtocol), 1},
		"INTERNAL_ERROR":   {reset(http2.ErrCodeInternal), 1},
		"GOAWAY before it": {goAway(1), 2},
		"GOAWAY after it":  {goAway(3), 1},
		"closed":           {func(c net.Conn, _ *http2.Framer, _ uint32) { c.Close() }, 1},
	} {
		for _, body := range []string{"", "b"} {
			s := newReceiver(t, withFrames(c.misbehave))
			s.call()
			got, again := s.send(s.post("/", body)), c.arrived == 2
			if got.arrived != c.arrived || (got.err == nil) != again || (got.repeat == resend.AfterRefusal) != again {
				t.Errorf("%s with %q: %+v", name, body, got)
			}
		}
	}
}

func TestARequestOnAClosedConnectionIsUnsent(t *testing.T) {
	for protocol, option := range protocols {
		s := newReceiver(t, option, withKeepAlive)
		s.call()
		r := s.post("/", "b")
		to := s.pool.serverOf(r)
		u, _ := to.take(always)
		u.Close()
		if got := to.send(r, u); got.Fate != resend.Unsent {
			t.Errorf("%s: %+v", protocol, got)
		}
	}
}

func TestConcurrentPostsArriveOnceAndLeaveNoConnection(t *testing.T) {
	const callers, calls = 8, 100
	for protocol, option := range map[string]func(*receiver){
		"HTTP/1": withHTTP1, "HTTP/2": withHTTP2, "keep-alive": withKeepAlive,
	} {
		s := newReceiver(t, option, func(s *receiver) { s.Config.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: 3} })
		s.pool.now = time.Now
		var all sync.WaitGroup
		for range callers {
			all.Go(func() {
				for i := range calls {
					if got := s.send(s.post("/", strconv.Itoa(i))); got.body != strconv.Itoa(i) {
						t.Errorf("%s: %+v", protocol, got)
					}
				}
			})
		}
		all.Wait()
		if s.arrived.Load() != callers*calls {
			t.Errorf("%s: %d arrived", protocol, s.arrived.Load())
		}
		eventually(t, "all are closed", func() bool { return s.closed.Load() == s.opened.Load() })
	}
}

func TestABurstOverHTTP2OpensOnlyTheMissingConnections(t *testing.T) {
	const calls = 4
	s := newReceiver(t, withHTTP2)
	s.call()
	s.pool.Prepare(s.post("/", ""), calls, time.Now().Add(maxAge/2))
	prepared := s.opened.Load()
	s.pass(unsafeIdle)
	for range calls {
		defer s.stall(http.MethodPost).Close()
	}
	if prepared != calls || s.opened.Load() != calls {
		t.Errorf("%d connections before the burst and %d in it, want %d", prepared, s.opened.Load(), calls)
	}
}

func TestAnExpiredConnectionStaysOpenUntilAnEmptyResponseIsHandedOver(t *testing.T) {
	s := newReceiver(t, withKeepAlive)
	s.call()
	r := s.post("/", "")
	to := s.pool.serverOf(r)
	c := to.reusable[0]
	got := s.send(r.WithContext(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		PutIdleConn: func(error) { // just before the response is handed over
			s.pass(unsafeIdle)
			to.expire(c)
		},
	})))
	if got.err != nil || s.call().opened != 0 {
		t.Errorf("it was closed under its call: %+v", got)
	}
}

func TestTheProxyAndTheDialerGetTheEncodedHostWithItsPort(t *testing.T) {
	for host, want := range map[string]string{"bücher.invalid:81": "xn--bcher-kva.invalid:81", "[::1]": "[::1]:80"} {
		p := New(&tls.Config{})
		var asked, dialed string
		p.settings.Proxy = func(r *http.Request) (*url.URL, error) {
			asked = r.URL.Host
			return nil, nil
		}
		p.settings.DialContext = func(_ context.Context, _, address string) (net.Conn, error) {
			dialed = address
			return nil, net.ErrClosed
		}
		_, _, _ = p.Send(&http.Request{URL: &url.URL{Scheme: "http", Host: host}}, false)
		if asked != want || dialed != want {
			t.Errorf("%s and %s, want %s", asked, dialed, want)
		}
	}
}
