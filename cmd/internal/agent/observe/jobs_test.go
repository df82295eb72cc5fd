package observe

import (
	"math"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Per-job counters outlive the process, so they carry their own creation time. It is unknown for jobs
// that the first release created.
func TestCountersHaveACreationTime(t *testing.T) {
	states := []*orrerypb.JobState{
		{Name: "old", ErrorCount: 3},
		{Name: "new", ErrorCount: 1, CountsSinceNs: 1_700_000_000_000_000_001},
	}
	families, err := withJobs{
		prometheus.NewRegistry(), 2, func(int) ([]*orrerypb.JobState, int, bool) { return states, 2, true },
	}.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetType() != dto.MetricType_COUNTER {
			continue
		}
		for i, want := range []int64{0, 1_700_000_000_000_000_001} {
			since := f.Metric[i].GetCounter().GetCreatedTimestamp()
			if since == nil || since.AsTime().UnixNano() != want {
				t.Errorf("%s counts since %v, want %d", f.GetName(), since, want)
			}
		}
	}
}

// The alerts about late and skipped runs must not fire for a job that a pause holds, or that waits for others.
func TestHeldJobsDoNotLookLate(t *testing.T) {
	for name, c := range map[string]struct {
		state      *orrerypb.JobState
		last, next float64 // 0: absent
	}{
		"due":             {&orrerypb.JobState{LastDecidedNs: 1e9, NextNs: 2e9}, 1, 2},
		"paused":          {&orrerypb.JobState{LastDecidedNs: 1e9, NextNs: 2e9, PausedUntilNs: 9e9}, 1, 9},
		"paused for good": {&orrerypb.JobState{LastDecidedNs: 1e9, NextNs: 2e9, PausedUntilNs: math.MaxInt64}, 1, 0},
		"waiting":         {&orrerypb.JobState{LastDecidedNs: 1e9, NextNs: 2e9, Awaiting: 1}, 0, 2},
	} {
		got := map[string]float64{}
		for _, s := range eachJob {
			if value, has := s.value(c.state); has {
				got[s.name] = value
			}
		}
		last, next := got["orrery_job_last_due_timestamp_seconds"], got["orrery_job_next_due_timestamp_seconds"]
		if last != c.last || next != c.next {
			t.Errorf("%s: last due %v and next due %v, want %v and %v", name, last, next, c.last, c.next)
		}
	}
}
