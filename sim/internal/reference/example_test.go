package reference_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// An import fails once, and hands its result to a report. A pause holds the second night, which is caught up.
func ExamplePlay() {
	text, _ := scenario.Parse("night", []byte(`
		members 1 server
		lasts   2d
		pause   move from 25h until 27h
		job import cron "0 2 * * *"  retries 1 backoff 1m jitter 1%  for-date previous
		job report after import      params rows  timeout 5m  notify-on failure`))
	cluster := reference.Cluster{
		Start: text.Starts, End: text.Lasts, LoadZone: func(string) *time.Location { return time.UTC },
		Members: []*reference.Member{{Name: "m1"}},
	}
	setUp := func(s *reference.Scheduler) {
		s.Define(text.Definitions[0])
		for _, job := range text.Jobs {
			s.Put(job)
		}
	}
	s := reference.Play(
		cluster,
		[]reference.Action{{At: time.Second, Do: setUp}},
		func(p *reference.Part) (time.Duration, reference.Result) {
			if p.Run.Def.Name == "import" && p.N == 1 {
				return time.Minute, reference.Result{Reason: "exit", Exit: 1}
			}
			return 10 * time.Minute, reference.Result{Results: map[string]string{"rows": "7"}}
		},
	)
	for _, r := range s.Runs {
		values, _ := r.Values()
		fmt.Println(r.Def.Name, r.Cause, r.Date, r.StartedAt().Round(time.Minute), values, r.Parts[0].N, r.Outcome)
	}
	for _, n := range s.Notices {
		if n.Own {
			fmt.Println("webhook:", n.Job.Name, n.Kind, n.Run.Reason)
		}
	}
	// Output:
	// import scheduled 2026-01-04 2h0m0s map[] 2 succeeded
	// report chain 2026-01-04 2h12m0s map[rows:7] 1 failed
	// import catch_up 2026-01-05 27h0m0s map[] 2 succeeded
	// report chain 2026-01-05 27h12m0s map[rows:7] 1 failed
	// webhook: report after timeout
	// webhook: report after timeout
}

// Two items run at a time. After the second failure no more start, and a repair runs those that are left.
func ExamplePlay_items() {
	text, _ := scenario.Parse("month", []byte(`
		members 1 server
		lasts   1h
		job invoice at 1m          each customer in a, b, c, d, e, f  parallel 2  stop-after 2
		job close   after invoice  params sum`))
	cluster := reference.Cluster{
		Start: text.Starts, End: text.Lasts, LoadZone: func(string) *time.Location { return time.UTC },
		Members: []*reference.Member{{Name: "m1"}},
	}
	actions := []reference.Action{
		{At: time.Second, Do: func(s *reference.Scheduler) {
			for _, job := range text.Jobs {
				s.Put(job)
			}
		}},
		{At: 30 * time.Minute, Do: func(s *reference.Scheduler) { s.Repair(s.Runs[0], reference.Repair{}) }},
	}
	s := reference.Play(cluster, actions, func(p *reference.Part) (time.Duration, reference.Result) {
		if p.Run.Cause == reference.Scheduled && (p.Text == "b" || p.Text == "c") {
			return time.Minute, reference.Result{Reason: "exit", Exit: 1}
		}
		return 90 * time.Second, reference.Result{Results: map[string]string{"sum": fmt.Sprint(p.Index)}}
	})
	for _, r := range s.Runs {
		values, _ := r.Values()
		attempts := ""
		for _, p := range r.Parts {
			attempts += strings.Repeat(p.Text, p.N)
		}
		fmt.Printf("%s %s %q %v %s\n", r.Def.Name, r.Cause, attempts, values, r.Outcome)
	}
	// Output:
	// invoice scheduled "abcd" map[] failed
	// invoice repair "bcef" map[] succeeded
	// close chain "" map[sum:{"a":"0","b":"1","c":"2","d":"3","e":"4","f":"5"}] succeeded
}
