package api

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Over the years there are more schedules than jobs, so the cache must be bounded.
func TestDescriptionCacheIsBounded(t *testing.T) {
	s := descriptionCache{known: map[orrery.ScheduleSpec]dueTimesText{}}
	for n := range maxCachedDescriptions {
		s.known[orrery.ScheduleSpec{Anchor: int64(n)}] = dueTimesText{}
	}
	got := s.describe(orrery.Job{Schedule: "@daily"}, orrery.ClusterConfig{}, time.Time{})
	if got.whole == "" || len(s.known) != 1 {
		t.Errorf("%q, and %d are known", got, len(s.known))
	}
}

func TestDescribeSchedule(t *testing.T) {
	created := time.Date(2027, 1, 29, 17, 0, 0, 0, time.UTC)
	needs := func(all ...orrery.Need) orrery.Job { return orrery.Job{Needs: all} }
	for want, job := range map[string]orrery.Job{
		"at 02:30 on weekdays, Europe/Berlin":                {Schedule: "30 2 * * 1-5", Timezone: "Europe/Berlin"},
		"at 02:30 on weekdays, Asia/Tokyo":                   {Schedule: "TZ=Asia/Tokyo 30 2 * * 1-5"},
		"at 02:30 on weekdays, UTC":                          {Schedule: "30 2 * * 1-5", Timezone: "UTC"},
		"at 02:30 on weekdays, the cluster's zone":           {Schedule: "30 2 * * 1-5"},
		"every 90 seconds":                                   {Schedule: "@every 90s"},
		"every 2 weeks from Friday 2027-01-29 at 17:00, UTC": {Schedule: "@every 2w"},
		"never by itself":                                    {Schedule: "@manually"},
		"after a":                                            needs(orrery.Need{Job: "a"}),
		"after a and b has failed and c has ended": needs(
			orrery.Need{Job: "a"},
			orrery.Need{Job: "b", On: orrery.NeedFailure},
			orrery.Need{Job: "c", On: orrery.NeedAlways},
		),
		"every hour; after a or b was lost": {
			Schedule: "@hourly",
			Join:     orrery.JoinAny,
			Needs:    []orrery.Need{{Job: "a"}, {Job: "b", On: orrery.NeedLost}},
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
