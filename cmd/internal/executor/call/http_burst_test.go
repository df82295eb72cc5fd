package call

import (
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend"
)

func TestAReleasedConnectionStaysOpenUntilAnEmptyResponseIsHandedOver(t *testing.T) {
	transport := &preparedTransport{shared: resend.New(&http.Transport{}), prepared: map[origin]*connections{}}
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	request, _ := http.NewRequest(http.MethodGet, server.URL, nil)
	to := originOf(request.URL)
	transport.connect(to, 1, time.Now().Add(time.Hour))
	conn, until := transport.prepared[to].all[0], transport.prepared[to].until

	whenIdle := make(chan error, 2)
	response, _, err := transport.send(request.WithContext(httptrace.WithClientTrace(
		t.Context(),
		&httptrace.ClientTrace{
			GotFirstResponseByte: func() { transport.release(to, until) },
			PutIdleConn: func(refused error) { // just before the response is handed over
				if refused == nil {
					whenIdle <- conn.Err()
				}
			},
		},
	)))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if len(whenIdle) > 0 && <-whenIdle != nil {
		t.Error("it was closed under its call")
	}
	if conn.InFlight() == 0 && conn.Err() == nil {
		t.Error("it stays open after its call")
	}
}
