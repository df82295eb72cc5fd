package rehearse

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestItemsRunBeforeTheNextJob(t *testing.T) {
	from := job.Each{Name: "customer", From: "list"}
	for name, c := range map[string]struct {
		each            job.Each
		parallel, slots int
		usual           *orrerypb.UsualItems
		want            time.Duration
	}{
		"a list": {
			each:     job.Each{Name: "x", List: []string{"a", "b", "c", "d", "e"}},
			parallel: 2,
			slots:    8,
			want:     30 * time.Minute,
		},
		"a slot left free": {each: job.Each{Shards: 12}, slots: 3, want: time.Hour},
		"few slots":        {each: job.Each{Shards: 12}, parallel: 12, slots: 3, want: 40 * time.Minute},
		"an empty list":    {each: job.Each{Name: "x"}, slots: 8},
		"an unknown list":  {each: from, slots: 8, want: 10 * time.Minute},
		"the latest length": {
			each:     from,
			parallel: 4,
			slots:    8,
			usual:    &orrerypb.UsualItems{Count: 100, MeanNs: int64(time.Minute)},
			want:     25 * time.Minute,
		},
	} {
		r := hours(3, 1, c.slots,
			shellJob("invoice", "0 13 * * *", 10*time.Minute, func(j *job.Job) {
				j.Each = c.each
				j.Parallel.N = c.parallel
			}),
			shellJob("close", "", time.Minute, func(j *job.Job) { j.Needs = []job.Need{{Job: "invoice"}} }))
		r.Jobs[0].Items = c.usual
		if c.usual != nil {
			r.Jobs[0].Succeeded = &orrerypb.Spans{First: 77, Counts: []byte{100}} // of whole runs
		}
		var closes []time.Duration
		r.Watch = func(run RunResult) {
			if run.Job == "close" {
				closes = append(closes, run.Started.Sub(noon.Add(time.Hour)).Round(time.Minute))
			}
		}
		if _, err := r.Run(1, nil); err != nil || len(closes) != 1 || closes[0] != c.want {
			t.Errorf("%s: the next job starts after %v, want %v; %v", name, closes, c.want, err)
		}
	}
}
