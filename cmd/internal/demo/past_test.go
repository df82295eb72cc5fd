//go:build unix

package demo

import (
	"bytes"
	"maps"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store"
)

func TestItIsAlwaysDayInTheCompany(t *testing.T) {
	for now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); now.Year() == 2027; now = now.Add(time.Hour) {
		local, err := companyTime(now)
		if err != nil || local.Hour() < dayBegins || local.Hour() >= dayEnds {
			t.Fatalf("at %v it is %v (%v)", now, local, err)
		}
	}
}

func TestEveryWeekEndsWithALateReport(t *testing.T) {
	for name, at := range map[string]string{
		"as the day begins":      "2027-01-04T06:00:00Z",
		"at night in Berlin":     "2027-01-02T01:30:00Z",
		"on the day of DST":      "2027-03-28T20:59:59Z",
		"while the payroll runs": "2027-06-30T06:02:00Z",
	} {
		t.Run(name, func(t *testing.T) {
			now, _ := time.Parse(time.RFC3339, at)
			state := stateAt(t, now)
			jobs, err := gateway.OfState(t.Context(), state).AllJobs()
			if err != nil || len(jobs) != len(durations) {
				t.Fatalf("%d of %d jobs have a past (%v)", len(jobs), len(durations), err)
			}
			failures := map[string]uint64{}
			for _, view := range jobs {
				job := view.GetState()
				if job.GetErrorCount() > 0 {
					failures[job.GetName()] = job.GetErrorCount()
				}
				if job.GetName() == "office-backup" && job.GetSuccessCount() != nights {
					t.Errorf("want a ping for each night: %v", job)
				}
				if job.GetName() == "morning-report" && (job.GetLate() == nil || job.GetSuccessCount() != nights-1) {
					t.Errorf("want a report that is late, after %d successes: %v", nights-1, job)
				}
			}
			if want := map[string]uint64{"match-payments": 1, "restock-stores": 1}; !maps.Equal(failures, want) {
				t.Errorf("the failures are %v, want %v", failures, want)
			}
			usual := job.ClusterConfig{}.WithDefaults().LostAfter
			if state.Config().LostAfter != usual || state.Meta().GetFormerUntilNs() > now.UnixNano() {
				t.Errorf("the simulation's long leases are still in force: %v", state.Meta())
			}
		})
	}
}

// stateAt returns what a demo restores that is started at a time.
func stateAt(t *testing.T, now time.Time) *store.State {
	t.Helper()
	now, err := companyTime(now)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := past{now: now, dir: t.TempDir()}.snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { state.Close() })
	if err := state.Restore(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	return state
}
