//go:build linux

package bench

import (
	"context"
	"fmt"
	"iter"
	"time"
)

// periodicLoad is a set of jobs that call a sink once per period. They start together at the anchor, or spread over
// the first period.
type periodicLoad struct {
	jobs   int
	period time.Duration
	spread bool
	cron   bool     // a cron schedule, which days require, instead of @every; only for a period of 1s without spread
	except []string // the calendars on whose dates the jobs do not run
	booked bool     // the jobs have no schedule, but a booking for each due time
	skips  bool     // a due time is skipped while the job's previous execution is open
	tags   map[string]string
	anchor time.Time
	sink   *sink

	label   string                                // of its row; "": its rate
	prepare func(*cluster, context.Context) error // called before the jobs are written; may be nil
}

func (t periodicLoad) offset(i int) time.Duration {
	if !t.spread {
		return 0
	}
	return time.Duration(i) * t.period / time.Duration(t.jobs)
}

// job returns the i-th job. It has one retry, in case its member loses the attempt.
func (t periodicLoad) job(i int) jobJSON {
	j := jobJSON{
		"schedule":        "@every " + t.period.String(),
		"starts_at":       t.anchor.Add(t.offset(i)).UTC().Format(time.RFC3339Nano),
		"retries":         1,
		"executor":        "http",
		"executor_config": t.sink.call.options(t.sink.url),
	}
	if t.cron {
		j["schedule"] = "* * * * * *"
	}
	if t.booked {
		j["schedule"] = "@manually"
	}
	if t.skips {
		j["concurrency"] = "forbid"
	}
	if t.tags != nil {
		j["tags"] = t.tags
	}
	if t.except != nil {
		j["days"] = map[string]any{"except": t.except}
	}
	return j
}

// dues yields the due times in [from, to).
func (t periodicLoad) dues(from, to time.Time) iter.Seq[dueTime] {
	return func(yield func(dueTime) bool) {
		for i := range t.jobs {
			name, first := jobName(i), t.anchor.Add(t.offset(i))
			if late := from.Sub(first); late > 0 {
				first = first.Add((late + t.period - 1) / t.period * t.period)
			}
			for due := first; due.Before(to); due = due.Add(t.period) {
				if !yield(dueTime{name, due.UnixNano()}) {
					return
				}
			}
		}
	}
}

func (t periodicLoad) evaluate(from, to time.Time) tally { return t.sink.evaluate(t.dues(from, to)) }

// settle waits until no call is missing, for at most timeout. It uses little of a core, which the cluster may need.
func (t periodicLoad) settle(ctx context.Context, from, to time.Time, timeout time.Duration) tally {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if recent := to.Add(-time.Second); recent.After(from) {
		t.sink.await(ctx, t.dues(recent, to)) // first, as a pass over a long load would delay these
	}
	t.sink.await(ctx, t.dues(from, to))
	return t.evaluate(from, to)
}

func (t periodicLoad) String() string {
	switch {
	case t.label != "":
		return t.label
	case t.spread:
		return fmt.Sprintf("%.0f due a second", float64(t.jobs)/t.period.Seconds())
	}
	return fmt.Sprintf("%d due every %v", t.jobs, t.period)
}
