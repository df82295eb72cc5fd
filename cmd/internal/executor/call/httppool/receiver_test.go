package httppool

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
)

// receiver is an HTTPS server that counts, with a pool whose clock moves only by pass.
type receiver struct {
	*httptest.Server
	t    *testing.T
	pool *Pool

	connection string // that header of its posts
	keepAlive  bool

	passed                  atomic.Int64
	opened, closed, arrived atomic.Int32
}

// newReceiver starts a receiver that echoes, except at /die, /reject and /stall. Options change it before that.
func newReceiver(t *testing.T, options ...func(*receiver)) *receiver {
	s := &receiver{t: t, pool: New(&tls.Config{InsecureSkipVerify: true})}
	began := time.Now()
	s.pool.now = func() time.Time { return began.Add(time.Duration(s.passed.Load())) }
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.arrived.Add(1)
		switch r.URL.Path {
		case "/die":
			panic(http.ErrAbortHandler)
		case "/reject":
			w.WriteHeader(http.StatusBadRequest)
		case "/stall":
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
		_, _ = w.Write(body)
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			s.opened.Add(1)
		case http.StateClosed:
			s.closed.Add(1)
		}
	}
	for _, option := range options {
		option(s)
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	t.Cleanup(s.CloseClientConnections)
	return s
}

func withHTTP1(*receiver)   {}
func withHTTP2(s *receiver) { s.EnableHTTP2 = true }

func withKeepAlive(s *receiver) { s.keepAlive = true }

var protocols = map[string]func(*receiver){"HTTP/1": withHTTP1, "HTTP/2": withHTTP2}

// withFrames answers the first request of each connection of HTTP/2, and leaves the others to misbehave.
func withFrames(misbehave func(c net.Conn, frames *http2.Framer, stream uint32)) func(*receiver) {
	return func(s *receiver) {
		serve := func(_ *http.Server, c *tls.Conn, _ http.Handler) {
			_, _ = io.CopyN(io.Discard, c, int64(len(http2.ClientPreface)))
			frames := http2.NewFramer(c, c)
			_ = frames.WriteSettings()
			for frame, err := frames.ReadFrame(); err == nil; frame, err = frames.ReadFrame() {
				if part, ok := frame.(interface{ StreamEnded() bool }); !ok || !part.StreamEnded() {
					continue
				}
				s.arrived.Add(1)
				if stream := frame.Header().StreamID; stream > 1 {
					misbehave(c, frames, stream)
					continue
				}
				const status200 = 0x88
				_ = frames.WriteHeaders(http2.HeadersFrameParam{
					StreamID: 1, BlockFragment: []byte{status200}, EndHeaders: true, EndStream: true,
				})
			}
		}
		s.EnableHTTP2 = true
		s.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){http2.NextProtoTLS: serve}
	}
}

func (s *receiver) pass(d time.Duration) { s.passed.Add(int64(d)) }

// post returns a request with a header for which net/http would repeat it.
func (s *receiver) post(path, body string) *http.Request {
	r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.URL+path, strings.NewReader(body))
	r.Header.Set("Idempotency-Key", "7")
	if s.connection != "" {
		r.Header.Set("Connection", s.connection)
	}
	return r
}

// result is what became of a request.
type result struct {
	opened, arrived int32
	resumed         bool
	body            string
	repeat          resend.Repeat
	err             error
}

func (s *receiver) send(r *http.Request) result {
	opened, arrived := s.opened.Load(), s.arrived.Load()
	response, repeat, err := s.pool.Send(r, s.keepAlive)
	got := result{opened: s.opened.Load() - opened, arrived: s.arrived.Load() - arrived, repeat: repeat, err: err}
	if err == nil {
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		got.body = string(body)
		got.resumed = response.TLS != nil && response.TLS.DidResume
	}
	return got
}

// call sends a POST that must succeed.
func (s *receiver) call() result {
	s.t.Helper()
	got := s.send(s.post("/", "b"))
	if got.err != nil || got.arrived != 1 || got.repeat != resend.NotRepeated {
		s.t.Fatalf("%+v", got)
	}
	return got
}

// stall sends a request whose response begins, and does not end until its body is closed.
func (s *receiver) stall(method string) io.Closer {
	s.t.Helper()
	r := s.post("/stall", "")
	r.Method = method
	response, _, err := s.pool.Send(r, s.keepAlive)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.Body
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("never: " + what)
		}
	}
}
