package rehearse

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func waitsFor(name string) func(*job.Job) {
	return func(j *job.Job) { j.WaitFor = []job.Need{{Job: name}} }
}

func finishBy(clock string) func(*job.Job) { return func(j *job.Job) { j.FinishBy = clock } }

func TestPausesWaitsAndPromisesAreReported(t *testing.T) {
	hourly := shellJob("hourly", "0 * * * *", time.Minute)
	in := func(hours float64) time.Time { return noon.Add(time.Duration(hours * float64(time.Hour))) }
	for name, c := range map[string]struct {
		jobs     []Job
		pause    pause.Pause
		backfill string
		want     string
		trouble  int
	}{
		"skipping is planned": {
			jobs:  []Job{hourly},
			pause: pause.Pause{From: in(0.5), Until: in(2.5), Missed: pause.MissedSkip},
			want:  "All 4 runs start within 1m. Pauses skip 2 due times.",
		},
		"catching up is not late": {
			jobs:  []Job{hourly},
			pause: pause.Pause{From: in(0.5), Until: in(1.5)},
			want:  "All 6 runs start within 1m.",
		},
		"a resumed pause is over": {
			jobs:  []Job{hourly},
			pause: pause.Pause{From: in(-9), Resumed: in(-8), Missed: pause.MissedSkip},
			want:  "All 6 runs start within 1m.",
		},
		"resumed within the day": {
			jobs:  []Job{hourly},
			pause: pause.Pause{From: in(0.5), Resumed: in(1.5), Missed: pause.MissedSkip},
			want:  "All 5 runs start within 1m. Pauses skip 1 due time.",
		},
		"owed from before the day": {
			jobs:    []Job{shellJob("early", "0 3 * * *", time.Hour), shellJob("next", "40 12 * * *", time.Minute)},
			pause:   pause.Pause{From: in(-10), Until: in(0.5)},
			trouble: 1,
			want:    "1 of 1 run starts more than 1m late. All members are full from 12:40 to 13:30.",
		},
		"waiting is not late": {
			jobs: []Job{
				shellJob("import", "0 13 * * *", time.Hour),
				shellJob("report", "0 12 * * *", time.Minute, waitsFor("import")),
			},
			want: "All 2 runs start within 1m.",
		},
		"the import ran before the day": {
			jobs: []Job{
				shellJob("import", "0 1 * * *", time.Minute),
				shellJob("report", "0 13 * * *", time.Minute, waitsFor("import"), finishBy("14:00")),
			},
			want: "All 1 runs start within 1m.",
		},
		"waiting in vain": {
			jobs: []Job{
				shellJob("import", "@manually", time.Minute),
				shellJob("report", "0 13 * * *", time.Minute, waitsFor("import"), func(j *job.Job) {
					j.StartDeadline = time.Hour
				}),
			},
			want:    "1 of 1 run never starts.",
			trouble: 1,
		},
		"overdue": {
			jobs:    []Job{shellJob("report", "0 13 * * *", 2*time.Hour, finishBy("14:00"))},
			want:    "1 of 1 run misses its finish_by.",
			trouble: 1,
		},
		"a chain in time": {
			jobs: []Job{
				shellJob("import", "0 13 * * *", time.Minute),
				shellJob("report", "", time.Minute, finishBy("13:05"), func(j *job.Job) {
					j.Needs = []job.Need{{Job: "import"}}
				}),
			},
			want: "All 2 runs start within 1m.",
		},
		"a backfill": {
			jobs:     []Job{shellJob("daily", "0 17 * * *", 10*time.Minute)},
			backfill: "daily 2026-02-01..2026-02-06",
			want:     "All 1 runs start within 1m. The backfill ends at 13:00, after 6 runs.",
		},
		"a long backfill": {
			jobs:     []Job{shellJob("daily", "0 19 * * *", time.Hour)},
			backfill: "daily 2026-02-01..2026-02-28",
			want:     "All 0 runs start within 1m. The backfill does not end in this period.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := hours(6, 1, 1, c.jobs...)
			for i := range r.Jobs {
				r.Jobs[i].Created = noon.AddDate(-1, 0, 0) // as in a cluster
			}
			c.pause.Name = "p"
			if !c.pause.From.IsZero() {
				r.Pauses = []pause.Pause{c.pause}
			}
			if backfill, err := ParseBackfill(c.backfill); err == nil {
				r.Backfills = append(r.Backfills, backfill)
			}
			if report, _ := rehearsed(t, r, 1); report.Sentence() != c.want || report.Trouble() != c.trouble {
				t.Errorf("%d troubled: %s\nwant %d: %s", report.Trouble(), report.Sentence(), c.trouble, c.want)
			}
		})
	}
}

// A rehearsal reaches its worker process as JSON, with thin jobs.
func TestCalendarsAndScopesSurviveJSON(t *testing.T) {
	off := shellJob("off", "0 * * * *", time.Minute, func(j *job.Job) { j.Days.Except = []string{"holidays"} })
	shop := shellJob("shop", "0 * * * *", time.Minute, func(j *job.Job) {
		j.Metadata = map[string]string{job.ScopeKey: "shop", "token": "s3cret"}
	})
	shop.Job = Thin(shop.Job)
	r := hours(3, 1, 1, off, shop)
	r.Config.Calendars = schedule.NewCalendars(schedule.Calendar{Name: "holidays", Dates: []string{"03-03"}})
	r.Pauses = []pause.Pause{{Name: "p", Scope: "shop", Until: noon.Add(90 * time.Minute), Missed: pause.MissedSkip}}
	text, err := json.Marshal(r)
	var sent Rehearsal
	if err != nil || json.Unmarshal(text, &sent) != nil || strings.Contains(string(text), "s3cret") {
		t.Fatalf("%v: %s", err, text)
	}
	if report, _ := rehearsed(t, sent, 1); report.Runs != 3 || report.Paused != 2 {
		t.Error(report.Sentence())
	}
}

func TestParseBackfill(t *testing.T) {
	got, err := ParseBackfill("a,b 2027-03-01..2027-03-14 parallel 4 latest-first")
	from := int32(schedule.NewDate(2027, time.March, 1))
	want := &orrerypb.StartBackfillRequest{
		Names:       []string{"a", "b"},
		FromDate:    from,
		ToDate:      from + 13,
		Parallel:    4,
		LatestFirst: true,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for _, text := range []string{
		"",
		"a",
		"a 2027-03-01",
		"a 2027-03-01..",
		"a 2027-03-01..2027-03-14 parallel x",
		"a 2027-03-01..2027-03-14 fast",
	} {
		if _, err := ParseBackfill(text); check.CodeOf(err) != check.Invalid {
			t.Errorf("%q: %v", text, err)
		}
	}
}
