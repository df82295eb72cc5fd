package link

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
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
