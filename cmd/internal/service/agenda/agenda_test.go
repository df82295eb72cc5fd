package agenda

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	diff "github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Compares with a naive count of each due time.
func TestUpcomingMatchesNaiveCount(t *testing.T) {
	schedules := []string{
		"* * * * *", "*/5 * * * *", "*/7 * * * *", "3 * * * *", "59 * * * *", "0 * * * *",
		"30 1 * * *", "*/20 * 1 * * *", "@every 90s", "@every 11m",
	}
	rapid.Check(t, func(t *rapid.T) {
		begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		p := period{
			from: begin,
			to:   begin.Add(time.Duration(rapid.IntRange(1, 180).Draw(t, "minutes")) * time.Minute),
			step: time.Duration(rapid.IntRange(1, 70).Draw(t, "step")) * time.Minute,
		}
		var all []jobGroup
		for i, text := range rapid.SliceOfN(rapid.SampledFrom(schedules), 0, 12).Draw(t, "schedules") {
			schedule, err := schedule.Parse(schedule.Spec{
				Text:   text,
				Zone:   "UTC",
				Anchor: begin.UnixNano(),
			})
			if err != nil {
				t.Fatal(err)
			}
			a := jobGroup{schedule: schedule}
			for n := range rapid.IntRange(1, 4).Draw(t, "jobs") {
				a.names = append(a.names, fmt.Sprint(text, i, n))
			}
			a.size = len(a.names)
			all = append(all, a)
		}
		got, err := countDue(context.Background(), p, all)
		if err != nil {
			t.Fatal(err)
		}
		if want := byHand(p, all); !diff.Equal(want, got) {
			t.Fatalf("(-want +got):\n%s", diff.Diff(want, got))
		}
	})
}

func byHand(p period, all []jobGroup) api.Upcoming {
	in := func(from, to time.Time) (d api.Due) {
		d.At = from
		d.Jobs = []string{}
		times := make([]int, len(all))
		order := make([]int, len(all))
		for i, a := range all {
			order[i] = i
			for at := from.Add(-1); ; times[i]++ {
				if at = a.schedule.Next(at); at.IsZero() || !at.Before(to) {
					break
				}
			}
			d.Count += times[i] * len(a.names)
		}
		slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(times[y], times[x]) })
		for _, i := range order {
			if times[i] > 0 {
				d.Jobs = append(d.Jobs, all[i].names...)
			}
		}
		d.Jobs = d.Jobs[:min(len(d.Jobs), defaultBucketNames)]
		return d
	}
	u := api.Upcoming{
		From:    p.from,
		To:      p.to,
		Step:    int(p.step.Seconds()),
		Buckets: []api.Due{},
		Busiest: []api.Due{},
		Free:    []api.Span{},
	}
	for at := p.from; at.Before(p.to); at = at.Add(p.step) {
		end := at.Add(p.step)
		if end.After(p.to) {
			end = p.to
		}
		if d := in(at, end); d.Count > 0 {
			u.Total += d.Count
			u.Buckets = append(u.Buckets, d)
		}
	}
	minutes, free := int(p.to.Sub(p.from)/time.Minute), p.from
	for at := p.from; !at.After(p.to); at = at.Add(time.Minute) {
		d := in(at, at.Add(time.Minute))
		if d.Count > 1 && d.Count*minutes > u.Total && at.Before(p.to) {
			u.Busiest = append(u.Busiest, d)
		}
		if d.Count > 0 || at.Equal(p.to) {
			if at.Sub(free) >= minFreeMinutes*time.Minute {
				u.Free = append(u.Free, api.Span{From: free, To: at})
			}
			free = at.Add(time.Minute)
		}
	}
	slices.SortStableFunc(u.Busiest, func(x, y api.Due) int { return cmp.Compare(y.Count, x.Count) })
	slices.SortStableFunc(u.Free, func(x, y api.Span) int { return cmp.Compare(y.To.Sub(y.From), x.To.Sub(x.From)) })
	u.Busiest = u.Busiest[:min(len(u.Busiest), maxBusiest)]
	u.Free = u.Free[:min(len(u.Free), maxFree)]
	return u
}

func TestCacheOfSchedulesIsBounded(t *testing.T) {
	a := New()
	for i := range maxCachedSchedules + 1 {
		a.scheduleOf(job.Job{Schedule: "@every 1h"}, &orrerypb.JobRecord{CreatedNs: int64(i+1) * int64(time.Second)})
	}
	if len(a.schedules) != 1 {
		t.Errorf("%d schedules are cached, want only the latest", len(a.schedules))
	}
}

// Schedules with different anchors are grouped if their due times coincide.
func TestEqualSchedulesAreCountedOnce(t *testing.T) {
	at := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	for schedule, want := range map[string]int{
		"@every 10m":            2,
		"@every 10m; 3 5 * * *": 3,
		"3 5 * * *":             1,
		"@manually":             0,
	} {
		g := New().newGrouping(at, nil, 1)
		for i, age := range []time.Duration{time.Hour, 2 * time.Hour, 63 * time.Minute} {
			record := &orrerypb.JobRecord{CreatedNs: at.Add(-age).UnixNano(), Job: &orrerypb.Job{Schedule: schedule}}
			g.add(&orrerypb.ScheduleGroup{Example: record, Jobs: 1, Names: []string{fmt.Sprint(i)}})
		}
		if all := g.groups; len(all) != want {
			t.Errorf("%s: %d schedules, want %d", schedule, len(all), want)
		}
	}
}
