package job

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// noon is the reference time of the tests.
var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

func TestMisfirePolicy(t *testing.T) {
	cfg := ClusterConfig{MisfireAfter: time.Minute}
	got := validJob().MisfirePolicy(cfg)
	want := schedule.MisfirePolicy{Policy: schedule.MisfireOnce, After: time.Minute, Window: 24 * time.Hour, Max: 100}
	if got != want {
		t.Errorf("by default %+v; want %+v", got, want)
	}
	j := validJob()
	j.Misfire = schedule.MisfireAll
	j.MisfireWindow = time.Hour
	j.MisfireMax = 7
	if got, want := j.MisfirePolicy(ClusterConfig{}), (schedule.MisfirePolicy{
		Policy: schedule.MisfireAll,
		After:  10 * time.Second,
		Window: time.Hour,
		Max:    7,
	}); got != want {
		t.Errorf("as given %+v; want %+v", got, want)
	}
}

func TestScheduleSpec(t *testing.T) {
	created := noon.Add(123456789).In(time.FixedZone("elsewhere", 3600))
	cfg := ClusterConfig{Zone: "Europe/Berlin"}
	plain := schedule.Spec{
		Text:   "0 30 2 * * *",
		Zone:   "Europe/Berlin",
		Name:   "backup",
		Anchor: noon.UnixNano(),
		Stored: true,
	}
	tests := map[string]struct {
		edit func(j *Job, want *schedule.Spec)
	}{
		"the anchor is the second of creation": {func(j *Job, want *schedule.Spec) {}},
		"the anchor is the start, exactly": {func(j *Job, want *schedule.Spec) {
			j.StartsAt = noon.Add(time.Hour + 1)
			want.StartsAt = noon.UnixNano() + 3600e9 + 1
			want.Anchor = want.StartsAt
		}},
		"the end": {func(j *Job, want *schedule.Spec) {
			j.ExpiresAt = noon.Add(1)
			want.ExpiresAt = noon.UnixNano() + 1
		}},
		"an end after the horizon's": {func(j *Job, want *schedule.Spec) {
			j.ExpiresAt = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
			want.ExpiresAt = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()
		}},
		"the job's zone": {func(j *Job, want *schedule.Spec) {
			j.Timezone = "UTC"
			want.Zone = "UTC"
		}},
		"a zone in the text": {func(j *Job, want *schedule.Spec) {
			j.Schedule = "CRON_TZ=Asia/Tokyo @daily"
			want.Text = "CRON_TZ=Asia/Tokyo @daily"
			want.Zone = ""
		}},
		"DST rules": {func(j *Job, want *schedule.Spec) {
			j.DST, want.DST = schedule.DST{
				Gap:    schedule.GapSkip,
				Repeat: schedule.RepeatBoth,
			}, schedule.DST{Gap: schedule.GapSkip, Repeat: schedule.RepeatBoth}
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			j, want := validJob(), plain
			test.edit(&j, &want)
			if got := j.ScheduleSpec(cfg, created); got != want {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			if got := j.WithDefaults(cfg).ScheduleSpec(ClusterConfig{}, created); got != want {
				t.Errorf("with defaults, whatever the cluster's are now:\ngot  %+v\nwant %+v", got, want)
			}
		})
	}
}

// TestEveryBeginsAfterCreation: the anchor of a new job is not due.
func TestEveryBeginsAfterCreation(t *testing.T) {
	j := validJob()
	j.Schedule = "@every 1m"
	created := noon.Add(999_999_999)
	s, err := schedule.Parse(j.ScheduleSpec(ClusterConfig{}, created))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.Next(created), noon.Add(time.Minute); !got.Equal(want) {
		t.Errorf("first due %s, want %s", got, want)
	}
}

func TestSameSchedule(t *testing.T) {
	tests := map[string]struct {
		edit func(*Job)
		same bool
	}{
		"what to run": {
			func(j *Job) { j.ExecutorConfig = map[string]string{"command": "true"} }, true,
		},
		"disabling": {func(j *Job) { j.Disabled = true }, true},
		"the same start in other words": {
			func(j *Job) { j.StartsAt = j.StartsAt.In(time.FixedZone("elsewhere", 3600)) }, true,
		},
		"the schedule":                 {func(j *Job) { j.Schedule = "0 31 2 * * *" }, false},
		"the zone":                     {func(j *Job) { j.Timezone = "UTC" }, false},
		"a gap":                        {func(j *Job) { j.DST.Gap = schedule.GapSkip }, false},
		"the start":                    {func(j *Job) { j.StartsAt = j.StartsAt.Add(1) }, false},
		"no start":                     {func(j *Job) { j.StartsAt = time.Time{} }, false},
		"the end":                      {func(j *Job) { j.ExpiresAt = noon }, false},
		"the name, from which ~ draws": {func(j *Job) { j.Name = "other" }, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			before := validJob()
			before.StartsAt = noon
			after := before
			test.edit(&after)
			if before.SameSchedule(after) != test.same || after.SameSchedule(before) != test.same {
				t.Errorf("same schedule: %t and %t; want %t both ways",
					before.SameSchedule(after), after.SameSchedule(before), test.same)
			}
		})
	}
}

func TestCount(t *testing.T) {
	tests := map[string]struct {
		tags  map[string]string
		all   bool // targets
		count int
		dkron int // the count under Dkron's placement
	}{
		"no tags are one member":           {nil, false, 1, 0},
		"a tag without a number is one":    {map[string]string{"role": "web"}, false, 1, 0},
		"a tag's number":                   {map[string]string{"role": "web:3"}, false, 3, 3},
		"one that was asked for stays one": {map[string]string{"role": "web:1"}, false, 1, 1},
		"the smallest number counts": {
			map[string]string{"role": "web:3", "zone": "a:2", "disk": "ssd"}, false, 2, 2,
		},
		"all":                               {nil, true, 0, 0},
		"a port is not of the number":       {map[string]string{"addr": "10.0.0.1:6868"}, false, 1, 0},
		"a non-number is part of the value": {map[string]string{"addr": "a:b"}, false, 1, 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			j := Job{Tags: test.tags}
			if test.all {
				j.Targets = placement.TargetsAll
			}
			count := j.Placement(ClusterConfig{}).Count()
			dkron := j.Placement(ClusterConfig{DkronPlacement: true}).Count()
			if count != test.count || dkron != test.dkron {
				t.Errorf("count %d, as Dkron %d; want %d and %d", count, dkron, test.count, test.dkron)
			}
		})
	}
}

func TestPlacementOfJob(t *testing.T) {
	j := Job{Tags: map[string]string{"role": "web"}, Targets: placement.TargetsAll, Executor: "http"}
	p := j.Placement(ClusterConfig{})
	if p.Targets != placement.TargetsAll || p.Executor != "http" || p.Tags["role"] != "web" {
		t.Errorf("got %+v", p)
	}
}
