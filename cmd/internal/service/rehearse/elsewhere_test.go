package rehearse

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

func TestJobsElsewhereTakeNoSlotAndStartTheirChains(t *testing.T) {
	r := hours(2, 1, 1,
		job("backup", "0 13 * * *", 20*time.Minute, func(j *orrery.Job) { j.Executor = orrery.ExecutorElsewhere }),
		job("here", "0 13 * * *", 10*time.Minute),
		job("report", "", time.Minute, func(j *orrery.Job) { j.Needs = []orrery.Need{{Job: "backup"}} }))
	r.Resources = []orrery.Resource{{Name: "db", Capacity: 1}} // so pings must name a revision
	var reportStarted time.Time
	r.Watch = func(run RunResult) {
		if run.Job == "report" {
			reportStarted = run.Started
		}
	}
	report, err := r.Run(1, nil)
	if err != nil || report.Sentence() != "All 3 runs start within 1m." ||
		reportStarted.Sub(noon).Round(time.Minute) != 80*time.Minute {
		t.Errorf("%v, %s The report starts at %v", err, report.Sentence(), reportStarted)
	}
}
