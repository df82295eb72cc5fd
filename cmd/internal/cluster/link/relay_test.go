package link

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// upgrade is both sides of a relayed request. Package http has read a byte of the worker's before it gives up front.
type upgrade struct {
	http.ResponseWriter
	front, back net.Conn
}

func (u upgrade) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusSwitchingProtocols, Body: u.back}, nil
}

func (u upgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	early := bufio.NewReader(strings.NewReader("h"))
	_, err := early.Peek(1)
	return u.front, bufio.NewReadWriter(early, nil), err
}

func TestARelayLosesNothingOfAQuickWorker(t *testing.T) {
	worker, front := net.Pipe()
	back, server := net.Pipe()
	u := upgrade{httptest.NewRecorder(), front, back}
	go new(Relay).forward(u, httptest.NewRequest(http.MethodGet, Path, nil), u)
	go func() { _, _ = io.WriteString(worker, "ello"); worker.Close() }()
	if got, _ := io.ReadAll(server); string(got) != "hello" {
		t.Errorf("the server got %q", got)
	}
}

func TestARelayOpensFewConnectionsToAServerAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var relay Relay
		var dials atomic.Int64
		silent := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			time.Sleep(time.Second)
			own, server := net.Pipe()
			go io.Copy(io.Discard, server)
			return own, nil
		}}
		for _, server := range []string{"s2", "s3"} {
			for range 3 * maxDials {
				r := httptest.NewRequest(http.MethodGet, Path+"?server="+server, nil)
				go relay.forward(httptest.NewRecorder(), r, silent)
			}
		}
		for second := range 3 {
			synctest.Wait()
			if got := dials.Swap(0); got != 2*maxDials {
				t.Errorf("%d dials after %d s, want %d to each server", got, second, maxDials)
			}
			time.Sleep(time.Second)
		}
		time.Sleep(relayTimeout)
	})
}
