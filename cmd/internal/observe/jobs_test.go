package observe

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Per-job counters outlive the process, so they carry their own creation time. It is unknown for jobs
// that the first release created.
func TestCountersHaveACreationTime(t *testing.T) {
	states := []*orrerypb.JobState{{Name: "old", ErrorCount: 3}, {Name: "new", ErrorCount: 1, CountsSinceNs: 1_700_000_000_000_000_001}}
	families, err := withJobs{prometheus.NewRegistry(), 2, func(int) ([]*orrerypb.JobState, int, bool) { return states, 2, true }}.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetType() != dto.MetricType_COUNTER {
			continue
		}
		for i, want := range []int64{0, 1_700_000_000_000_000_001} {
			if since := f.Metric[i].GetCounter().GetCreatedTimestamp(); since == nil || since.AsTime().UnixNano() != want {
				t.Errorf("%s counts since %v, want %d", f.GetName(), since, want)
			}
		}
	}
}
