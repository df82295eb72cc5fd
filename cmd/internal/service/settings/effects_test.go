package settings

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAnotherZoneNamesTheJobsThatMove(t *testing.T) {
	utc, berlin := job.ClusterConfig{Zone: "UTC"}, job.ClusterConfig{Zone: "Europe/Berlin"}
	now := time.Date(2027, 1, 2, 3, 31, 0, 0, time.UTC)
	jobs := []job.Job{
		{Name: "soon", Schedule: "55 3 * * *"},
		{Name: "night", Schedule: "0 1-6 * * *"},
		{Name: "hourly", Schedule: "0 * * * *"},
		{Name: "own", Schedule: "55 3 * * *", Timezone: "UTC"},
		{Name: "off", Schedule: "55 3 * * *", Disabled: true},
	}
	var there, back moves
	for _, job := range jobs {
		change{utc, berlin, now}.examine(job, now, &there)
	}
	change{berlin, utc, now}.examine(jobs[0], now, &back)
	got := append(there.lines(), back.lines()...)
	want := []string{
		"this changes the due times of 2 jobs:",
		"  soon: at 2027-01-03 02:55:00Z instead of 2027-01-02 03:55:00Z; it loses its execution for 2027-01-02, unless that has run",
		"  night: at 2027-01-03 00:00:00Z instead of 2027-01-02 06:00:00Z",
		"this changes the due times of 1 job:",
		"  soon: at 2027-01-02 04:55:00 CET instead of 2027-01-03 03:55:00 CET; that time is skipped if the job has run for 2027-01-02",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
