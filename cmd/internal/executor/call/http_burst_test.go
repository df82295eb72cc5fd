package call

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestAReleasedConnectionStaysOpenUntilAnEmptyResponseIsHandedOver(t *testing.T) {
	transport := &preparedTransport{shared: &http.Transport{}, prepared: map[origin]*connections{}}
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	request, _ := http.NewRequest(http.MethodGet, server.URL, nil)
	to := originOf(request.URL)
	transport.connect(to, 1, time.Now().Add(time.Hour))
	conn, until := transport.prepared[to].all[0], transport.prepared[to].until

	whenIdle := make(chan error, 2)
	response, err := transport.RoundTrip(request.WithContext(httptrace.WithClientTrace(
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

func TestAnIdleTimeoutUnderAnEmptyResponseDoesNotFailTheCall(t *testing.T) {
	for name, body := range map[string]string{"without a body": "", "with one": "a query"} {
		t.Run(name, func(t *testing.T) {
			var calls atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if got, _ := io.ReadAll(r.Body); string(got) != body {
					t.Errorf("the body is %q, want %q", got, body)
				}
				if calls.Add(1) > 1 {
					w.Header().Set("Connection", "close") // so that it cannot happen twice
				}
			}))
			defer server.Close()
			transport := &preparedTransport{shared: &http.Transport{IdleConnTimeout: time.Nanosecond}}
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
				PutIdleConn: func(error) { <-t.Context().Done() }, // the response is never handed over
			})
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, strings.NewReader(body))
			response, err := transport.RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
		})
	}
}
