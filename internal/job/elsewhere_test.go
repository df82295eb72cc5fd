package job

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestJobsElsewhereRefuseWhatHasNoEffect(t *testing.T) {
	for want, edit := range map[string]func(*Job){
		"": func(j *Job) {
			j.StartDeadline = time.Minute
			j.Deadline = time.Hour
			j.FinishBy = "07:00"
			j.History = 5
		},
		"tags:":     func(j *Job) { j.Tags = map[string]string{"role": "db"} },
		"retry:":    func(j *Job) { j.Retry.Max = 1 },
		"overlap:":  func(j *Job) { j.Overlap = OverlapSkip },
		"misfire:":  func(j *Job) { j.Misfire = schedule.MisfireAll },
		"timeout:":  func(j *Job) { j.Timeout = time.Hour },
		"needs:":    func(j *Job) { j.Needs = []Need{{Job: "other"}} },
		"schedule:": func(j *Job) { j.Schedule = "@reboot" },
	} {
		for _, cfg := range []ClusterConfig{{}, {Compat: schedule.CompatDkron}} {
			j := Job{Name: "a", Schedule: "@daily", Executor: option.ExecutorElsewhere}
			edit(&j)
			err := j.Validate(cfg)
			if (err == nil) != (want == "") || (err != nil && !strings.HasPrefix(err.Error(), want)) {
				t.Errorf("%q: %v", want, err)
			}
		}
	}
	err := (Job{Executor: option.ExecutorElsewhere, ExecutorConfig: map[string]string{"uuid": "1234"}}).CheckOptions()
	if err == nil {
		t.Error("a short uuid is accepted")
	}
}

func TestAnEarlyStartClaimsTheNearerDueTime(t *testing.T) {
	due := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		schedule string
		early    time.Duration
		want     bool
	}{
		{"0 0 3 * * *", time.Minute, true}, {"0 0 3 * * *", 61 * time.Second, false}, {"0 0 3 * * *", 0, false},
		{"0 * * * * *", 29 * time.Second, true}, {"0 * * * * *", 30 * time.Second, false},
	} {
		s, err := schedule.Parse(Job{Schedule: c.schedule}.ScheduleSpec(ClusterConfig{Zone: "UTC"}, time.Time{}))
		if err != nil || s.ClaimsEarly(due, due.Add(-c.early)) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
