package agenda

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestTheLastPauseCountsTheRunsThatItReleases(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2026, 1, 5, n, 0, 0, 0, time.UTC) }
	def := job.Job{Name: "report", Schedule: "@hourly"}
	schedule, err := schedule.Parse(schedule.Spec{Text: def.Schedule})
	if err != nil {
		t.Fatal(err)
	}
	j := Job{name: def.Name, head: hour(1), timing: &timing{sharedSchedule: &sharedSchedule{schedule: schedule}}}
	j.policy = def.MisfirePolicy(job.ClusterConfig{})
	var k gateway.Catalog
	k.Pauses = endingAt(pause.Pause{Name: "first", Missed: pause.MissedAll}, hour(1), hour(5))
	last := pause.Pause{Name: "last", Missed: pause.MissedSkip}
	if held := HeldBy(t.Context(), k, []Job{j}, last, hour(4), hour(6)); held.Due != 5 || held.Runs != 3 {
		t.Errorf("got %+v, want 3 runs of 5 due times", held)
	}
}
