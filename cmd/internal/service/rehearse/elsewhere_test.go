package rehearse

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestJobsElsewhereTakeNoSlotAndStartTheirChains(t *testing.T) {
	r := hours(2, 1, 1,
		shellJob("backup", "0 13 * * *", 20*time.Minute, func(j *job.Job) { j.Executor = option.ExecutorElsewhere }),
		shellJob("here", "0 13 * * *", 10*time.Minute),
		shellJob("report", "", time.Minute, func(j *job.Job) { j.Needs = []job.Need{{Job: "backup"}} }))
	r.Resources = []placement.Resource{{Name: "db", Capacity: 1}} // so pings must name a revision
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
