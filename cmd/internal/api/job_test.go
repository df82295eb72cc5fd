package api

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Over the years there are more schedules than jobs, so the cache must be bounded.
func TestDescriptionCacheIsBounded(t *testing.T) {
	s := descriptionCache{known: map[schedule.Spec]dueTimesText{}}
	for n := range maxCachedDescriptions {
		s.known[schedule.Spec{Anchor: int64(n)}] = dueTimesText{}
	}
	got := s.describe(job.Job{Schedule: "@daily"}, job.ClusterConfig{}, time.Time{})
	if got.whole == "" || len(s.known) != 1 {
		t.Errorf("%q, and %d are known", got, len(s.known))
	}
}

func TestDescribeSchedule(t *testing.T) {
	created := time.Date(2027, 1, 29, 17, 0, 0, 0, time.UTC)
	needs := func(all ...job.Need) job.Job { return job.Job{Needs: all} }
	for want, job := range map[string]job.Job{
		"at 02:30 on weekdays, Europe/Berlin":                {Schedule: "30 2 * * 1-5", Timezone: "Europe/Berlin"},
		"at 02:30 on weekdays, Asia/Tokyo":                   {Schedule: "TZ=Asia/Tokyo 30 2 * * 1-5"},
		"at 02:30 on weekdays, UTC":                          {Schedule: "30 2 * * 1-5", Timezone: "UTC"},
		"at 02:30 on weekdays, the cluster's zone":           {Schedule: "30 2 * * 1-5"},
		"every 90 seconds":                                   {Schedule: "@every 90s"},
		"every 2 weeks from Friday 2027-01-29 at 17:00, UTC": {Schedule: "@every 2w"},
		"never by itself":                                    {Schedule: "@manually"},
		"after a":                                            needs(job.Need{Job: "a"}),
		"after a and b has failed and c has ended": needs(
			job.Need{Job: "a"},
			job.Need{Job: "b", On: job.NeedFailure},
			job.Need{Job: "c", On: job.NeedAlways},
		),
		"every hour; after a or b was lost": {
			Schedule: "@hourly",
			Join:     job.JoinAny,
			Needs:    []job.Need{{Job: "a"}, {Job: "b", On: job.NeedLost}},
		},
	} {
		view := &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(job), CreatedNs: wire.Nanos(created)}}
		for range 2 { // parsed, then cached
			if got := FromView(view).ScheduleText; got != want {
				t.Errorf("%q after %v is %q; want %q", job.Schedule, job.Needs, got, want)
			}
		}
	}
}
