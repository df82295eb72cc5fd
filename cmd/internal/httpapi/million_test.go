package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/storetest"
)

// BenchmarkAMillionJobs measures reads on a member with a million daily jobs. wait-ms is the longest that a short
// request to the Store took meanwhile.
func BenchmarkAMillionJobs(b *testing.B) {
	state, err := storetest.Daily(1_000_000, time.Now())
	if err != nil {
		b.Fatal(err)
	}
	w := newWorldOn(b, state)
	for _, bench := range []struct{ name, path string }{
		{"search for a name", "/v1/jobs?search=report-12345&_end=50"},
		{"search for a command", "/v1/jobs?search=--team+7+--format&_end=50"},
		{"a page by last run", "/v1/jobs?_sort=last_run&_order=DESC&_end=50"},
		{"a page by owner", "/v1/jobs?_sort=owner&_end=50"},
		{"the last page by name", "/v1/jobs?_start=999950&_end=1000000"},
		{"upcoming", "/v1/upcoming"},
		{"all jobs", "/v1/jobs"},
	} {
		b.Run(bench.name, func(b *testing.B) {
			longestWait := w.a.probeStore(b.Context())
			for b.Loop() {
				answer := &discarding{httptest.NewRecorder()}
				w.a.api.ServeHTTP(answer, httptest.NewRequest("GET", "http://127.0.0.1"+bench.path, nil))
				if answer.Code != http.StatusOK {
					b.Fatal(answer.Code)
				}
			}
			b.ReportMetric(longestWait().Seconds()*1000, "wait-ms")
		})
	}
}

// discarding is a response without its body.
type discarding struct{ *httptest.ResponseRecorder }

func (*discarding) Write(p []byte) (int, error) { return len(p), nil }

// probeStore asks the Store a hundred times a second, until stop is called.
func (m *member) probeStore(ctx context.Context) (stop func() (longest time.Duration)) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan time.Duration)
	go func() {
		const every = 10 * time.Millisecond
		var longest time.Duration
		for ctx.Err() == nil {
			due := time.Now().Add(every)
			time.Sleep(every)
			_, _ = m.Host.Ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
			longest = max(longest, time.Since(due))
		}
		result <- longest
	}()
	return func() time.Duration { cancel(); return <-result }
}
