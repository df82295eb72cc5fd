//go:build linux

package bench

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

func testReceiver(t *testing.T, call Call) *receiver {
	t.Helper()
	r, err := New(Options{Sink: "127.0.0.1:0", Call: call, Dir: t.TempDir()}).listen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	return r
}

func TestEachKindOfCallIsReceived(t *testing.T) {
	for call, want := range map[Call]struct {
		protocol string
		accepted accepted
	}{
		HTTPGet:   {"HTTP/1.1", accepted{3, 0, 0}},
		HTTPSPost: {"HTTP/1.1", accepted{3, 1, 2}},
		H2Post:    {"HTTP/2.0", accepted{3, 1, 2}},
	} {
		t.Run(string(call), func(t *testing.T) {
			r := testReceiver(t, call)
			s, _ := r.open()
			transport := r.transport()
			for range 3 {
				conn, err := transport.NewClientConn(t.Context(), r.scheme, r.listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				response, err := conn.RoundTrip(call.request(t.Context(), s.url))
				conn.Close()
				if err != nil || response.Proto != want.protocol {
					t.Fatalf("%v, %v, want %s", response, err, want.protocol)
				}
			}
			if got := r.accepted(); got != want.accepted {
				t.Errorf("accepted %+v, want %+v", got, want.accepted)
			}
			if lateness, err := bareBurst(t.Context(), r, 5); err != nil || len(lateness) != 5 {
				t.Errorf("the bare loop: %v, %v", lateness, err)
			}
		})
	}
}

// Two clusters have jobs with the same names and due times.
func TestSinksShareAPortButNoCalls(t *testing.T) {
	r := testReceiver(t, HTTPGet)
	first, _ := r.open()
	second, _ := r.open()
	released, release := r.open()
	release()
	for s, want := range map[*sink]int{first: 1, second: 1, released: 0} {
		request := httptest.NewRequest("GET", s.url, nil)
		request.Header.Set("X-Orrery-Due", "2030-01-01T00:00:00Z")
		r.ServeHTTP(httptest.NewRecorder(), request)
		if got := len(s.arrivals()); got != want || s.doubled() != 0 {
			t.Errorf("%s has %d calls and %d doubled, want %d and 0", s.url, got, s.doubled(), want)
		}
	}
}

// The API refuses the jobs, so each measurement ends as soon as its load has a sink.
func TestAFixedPortServesOneMeasurementAfterAnother(t *testing.T) {
	refusing := httptest.NewServer(http.NotFoundHandler())
	defer refusing.Close()
	b := New(Options{Addr: refusing.URL, Sink: networktest.Address(t), Clients: 1, Rates: []int{2}, Say: t.Logf})
	for _, name := range []string{"burst", "executions", "burst"} {
		_, err := b.Run(t.Context(), measurement(t, name))
		if _, refused := errors.AsType[statusError](err); !refused || errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
