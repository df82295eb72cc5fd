package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// alone is a backend without a state.
type alone struct{ Backend }

func (alone) Self() gateway.Self         { return gateway.Self{Name: "a"} }
func (alone) Leader() string             { return "a" }
func (alone) Ready() error               { return nil }
func (alone) Standing() gateway.Standing { return gateway.Standing{Leader: "a", CaughtUp: true} }
func (alone) Members() []api.Member      { return nil }
func (alone) Ask(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
	return &orrerypb.Response{}, nil
}

// dial connects to a server in the synctest bubble.
func dial(t *testing.T, h http.Handler) net.Conn { return dialWith(t, h, false) }

func dialWith(t *testing.T, h http.Handler, http2 bool) net.Conn {
	ours, theirs := net.Pipe()
	server := Server(h)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(!http2)
	server.Protocols.SetUnencryptedHTTP2(http2)
	once := make(chan net.Conn, 1)
	once <- theirs
	go server.Serve(onePipe{once})
	t.Cleanup(func() { ours.Close(); close(once); server.Close() })
	return ours
}

type onePipe struct{ conns chan net.Conn }

func (l onePipe) Accept() (net.Conn, error) {
	if conn, more := <-l.conns; more {
		return conn, nil
	}
	return nil, net.ErrClosed
}
func (onePipe) Close() error   { return nil }
func (onePipe) Addr() net.Addr { return &net.UnixAddr{} }

// upload sends an invalid job of the given size in chunks, and returns the response.
func upload(t *testing.T, length, piece int, every time.Duration) (answer string) {
	synctest.Test(t, func(t *testing.T) {
		conn := dial(t, New(alone{}, Options{}))
		over := make(chan struct{})
		defer func() { conn.Close(); <-over }()
		go func() {
			defer close(over)
			fmt.Fprintf(conn, "POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", length)
			for sent := 0; sent < length; sent += piece {
				if _, err := io.WriteString(conn, strings.Repeat("x", min(piece, length-sent))); err != nil {
					return
				}
				time.Sleep(every)
			}
		}()
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			answer = err.Error()
			return
		}
		body, _ := io.ReadAll(response.Body)
		answer = response.Status + ": " + string(body)
	})
	return answer
}

// An upload may be slow, but must not stall.
func TestSlowUploads(t *testing.T) {
	answer := upload(t, 100_000, 2000, 20*time.Second)
	if !strings.Contains(answer, "line 1, column 1: expected a job or a list of jobs") {
		t.Errorf("a thousand seconds: %s", answer)
	}
	for _, piece := range []int{1, 50_000} {
		answer := upload(t, 100_000, piece, 29*time.Second*time.Duration(min(piece, 2)))
		if !strings.Contains(answer, "fewer than 1024 bytes arrived in 30s") {
			t.Errorf("%d bytes, and then nothing: %s", piece, answer)
		}
	}
}

// slowRestorer takes as long as the restore of a large state.
type slowRestorer struct{ alone }

func (slowRestorer) PlanRestore(ctx context.Context, r io.Reader, _ api.RestoreOptions) (restore.Result, error) {
	_, err := io.Copy(io.Discard, r)
	time.Sleep(3 * writeTimeout)
	return restore.Result{}, errors.Join(err, ctx.Err())
}

func TestARestoreMayTakeMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := dial(t, New(slowRestorer{}, Options{}))
		fmt.Fprint(conn, "POST /v1/snapshot:plan HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\nstate")
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Errorf("%v, %v", response, err)
		}
	})
}

// An oversized upload gets its error, however slowly it arrives.
func TestRefusedUploads(t *testing.T) {
	answer := upload(t, 2<<20, 512<<10, 2*time.Second)
	if !strings.HasPrefix(answer, "413 ") || !strings.Contains(answer, "exceeds the maximum of 1048576 bytes") {
		t.Error(answer)
	}
}

func TestFullMembersRefuse(t *testing.T) {
	a := New(alone{}, Options{})
	ask := func(method, path string, length int64) string {
		r := httptest.NewRequest(method, path, http.NoBody)
		r.Host = "localhost"
		r.ContentLength = length
		w := httptest.NewRecorder()
		a.ServeHTTP(w, r)
		return fmt.Sprint(w.Code, " ", w.Header().Get("Retry-After"), " ", w.Body)
	}
	for range maxLists {
		a.longLists.take(anonymous)
	}
	got := ask("POST", "/v1/jobs:plan", 2<<20)
	if !strings.HasPrefix(got, "429 5 ") || !strings.Contains(got, "2 long lists of jobs are being processed") {
		t.Error(got)
	}
	if got := ask("POST", "/v1/jobs:apply", -1); !strings.HasPrefix(got, "429 5 ") {
		t.Errorf("without a Content-Length: %s", got)
	}
	for range maxRequests {
		a.requests.take(anonymous)
	}
	if got := ask("GET", "/v1/jobs", 0); !strings.HasPrefix(got, "429 5 ") ||
		!strings.Contains(got, "a is already serving 4000 requests") {
		t.Error(got)
	}
	if got := ask("GET", "/health/live", 0); !strings.HasPrefix(got, "200") {
		t.Errorf("liveness: %s", got)
	}
}

func TestConnectionsAreCounted(t *testing.T) {
	count := limitConnections(2)
	open := func() net.Conn {
		ours, theirs := net.Pipe()
		t.Cleanup(func() { ours.Close(); theirs.Close() })
		count(ours, http.StateNew)
		return ours
	}
	closed := func(conn net.Conn) bool { return conn.SetDeadline(time.Time{}) != nil }
	first := open()
	second := open()
	third := open()
	if closed(first) || closed(second) || !closed(third) {
		t.Error("of three connections the third is too many")
	}
	count(third, http.StateClosed)
	count(second, http.StateClosed)
	if closed(open()) {
		t.Error("a connection was closed although a slot was free")
	}
}

// The tables are bounded, whether their clients are busy, idle or authenticated.
func TestTablesOfClientsAreBounded(t *testing.T) {
	for busy, left := range map[int]int{0: 1, 1: 2, maxClients: 1} { // busy clients are evicted last
		rates, g := newRates(0, 1), newGuesses() // without a refill, busy clients stay busy
		for n := range maxClients + 1 {
			client := fmt.Sprintf("192.0.%d.%d", n>>8, n&0xff)
			l := rates.limiter(client)
			if n < busy {
				l.Allow()
			}
			g.record(&http.Request{RemoteAddr: client + ":1"}, auth.HashToken("right"), true)
		}
		if len(rates.clients) != left || len(g.valid) != 1 {
			t.Errorf("of %d clients, %d of them busy, %d and %d are known, want %d and the last one",
				maxClients+1, busy, len(rates.clients), len(g.valid), left)
		}
	}
}

// Only a currently valid token bypasses the throttle.
func TestARevokedTokenIsAGuess(t *testing.T) {
	g, r := newGuesses(), httptest.NewRequest("GET", "/", nil)
	token := auth.HashToken("x")
	for _, right := range []bool{true, false, true} {
		g.record(r, token, right)
		if g.has(tokenUse{sourceOf(r), token}) != right {
			t.Errorf("a token is known as right although it was %t", right)
		}
	}
}

// Each compressor takes memory, so beyond the limit responses are sent uncompressed.
func TestCompressorsAreLimited(t *testing.T) {
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Accept-Encoding", "gzip")
	ask := func() string {
		recorder := httptest.NewRecorder()
		c := &call{w: newResponseWriter(recorder, r), r: r}
		defer c.w.release()
		_ = c.json(200, strings.Repeat("x", maxUncompressed))
		c.w.end()
		return recorder.Header().Get("Content-Encoding")
	}
	taken := 0
	for ; compressors.TryAcquire(1); taken++ {
	}
	if got := ask(); got != "" {
		t.Errorf("beside %d others one is sent as %q", taken, got)
	}
	for range taken {
		compressors.Release(1)
	}
	if got := ask(); got != "gzip" {
		t.Errorf("alone it is sent as %q", got)
	}
}
