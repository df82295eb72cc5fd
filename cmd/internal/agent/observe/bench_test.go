package observe

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// BenchmarkScrape is one page of metrics of a server with ten thousand jobs.
func BenchmarkScrape(b *testing.B) {
	o := New(slog.New(slog.DiscardHandler))
	states := make([]*orrerypb.JobState, 10_000)
	for i := range states {
		states[i] = &orrerypb.JobState{
			Name:          fmt.Sprintf("team-%d.report-%06d", i%50, i),
			SuccessCount:  7,
			LastSuccessNs: 1e18,
			LastErrorNs:   1e18,
			LastDecidedNs: 1e18,
			NextNs:        1e18 + 6e10,
		}
	}
	g := withJobs{
		o.Metrics.registry,
		len(states),
		func(int) ([]*orrerypb.JobState, int, bool) { return states, len(states), true },
	}
	b.ReportAllocs()
	h := promhttp.HandlerFor(g, promhttp.HandlerOpts{})
	for b.Loop() {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
		if w.Code != 200 {
			b.Fatal(w.Body)
		}
	}
}
