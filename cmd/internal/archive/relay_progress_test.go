package archive_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// sink is a bucket that forgets what it gets, and whose objects are 4 MiB of zeros.
type sink struct {
	archive.Bucket
	err error // of Put
}

func (s *sink) Put(context.Context, string, io.ReadSeeker) error { return s.err }

func (s *sink) Get(ctx context.Context, _ string) (io.ReadCloser, error) {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		_, _ = w.Write(make([]byte, 4<<20))
		w.Close()
	}()
	return r, nil
}

// slowConn takes a time for each KiB.
type slowConn struct {
	net.Conn
	perKiB time.Duration
}

func (c slowConn) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(len(p)) * c.perKiB >> 10)
	return c.Conn.Write(p)
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(time.Duration(n) * c.perKiB >> 10)
	return n, err
}

// overLine returns the archive as a caller sees it behind a slow line.
func overLine(t *testing.T, s *archive.RelayServer, caller string, perKiB time.Duration) archive.Bucket {
	const address = "127.0.0.1:1"
	network, p := networktest.NewMemory(), anything
	p.MaxSize = 4 << 20
	p.Untrusted = caller
	l, err := network.Listen(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(serving(s, p))}
	go server.Serve(l)
	t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Hour) // the line runs empty
	})
	client := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, err := network.Dial(ctx, address)
		return slowConn{c, perKiB}, err
	}}
	return archive.NewRelay(archive.RelayConfig{
		Servers:      func() []string { return []string{"s1"} },
		RoundTripper: func(string) http.RoundTripper { return client },
	})
}

func TestATransferLastsWhileItMoves(t *testing.T) {
	for name, c := range map[string]struct {
		perKiB time.Duration
		want   check.Code
		within time.Duration
	}{
		"512 kbit/s":   {16 * time.Millisecond, "", 70 * time.Second},
		"64 kbit/s":    {128 * time.Millisecond, "", 10 * time.Minute},
		"a trickle":    {time.Second, check.Unavailable, 16 * time.Minute},
		"a standstill": {5 * time.Second, check.Unavailable, 2 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, began := overLine(t, relayServer(&sink{}), "w1", c.perKiB), time.Now()
			check := func(verb string, err error) {
				if check.CodeOf(err) != c.want || time.Since(began) > c.within {
					t.Errorf("%s: %s: %v after %v", name, verb, err, time.Since(began))
				}
				began = time.Now()
			}
			check("write", b.Put(t.Context(), "a", bytes.NewReader(make([]byte, 4<<20))))
			_, err := archive.Read(t.Context(), b, "a", 4<<20)
			check("read", err)
		})
	}
}

func TestFiftySlowLinesHoldUpNoOtherWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := relayServer(&sink{}), time.Now()
		var writes sync.WaitGroup
		for i := range 50 {
			b := overLine(t, s, fmt.Sprint("w", i), 128*time.Millisecond)
			writes.Go(func() { _ = b.Put(t.Context(), "a", bytes.NewReader(make([]byte, 128<<10))) })
		}
		time.Sleep(time.Second)
		put(t, overLine(t, s, "fast", 0), "a", "text")
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("a write on a fast line ended after %v", took)
		}
		writes.Wait()
	})
}
