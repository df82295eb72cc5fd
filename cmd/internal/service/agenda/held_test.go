package agenda

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

func TestTheLastPauseCountsTheRunsThatItReleases(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2026, 1, 5, n, 0, 0, 0, time.UTC) }
	def := orrery.Job{Name: "report", Schedule: "@hourly"}
	schedule, err := orrery.ParseSchedule(orrery.ScheduleSpec{Text: def.Schedule})
	if err != nil {
		t.Fatal(err)
	}
	job := Job{name: def.Name, head: hour(1), timing: &timing{sharedSchedule: &sharedSchedule{schedule: schedule}}}
	job.policy = def.MisfirePolicy(orrery.ClusterConfig{})
	var k gateway.Catalog
	k.Pauses = endingAt(orrery.Pause{Name: "first", Missed: orrery.MissedAll}, hour(1), hour(5))
	last := orrery.Pause{Name: "last", Missed: orrery.MissedSkip}
	if held := HeldBy(t.Context(), k, []Job{job}, last, hour(4), hour(6)); held.Due != 5 || held.Runs != 3 {
		t.Errorf("got %+v, want 3 runs of 5 due times", held)
	}
}
