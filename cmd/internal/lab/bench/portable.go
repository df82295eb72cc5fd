//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// period is the number of seconds between two due times of a portableLoad job.
const period = 10

// portableLoad works with both Orrery and Dkron: its jobs call a sink at fixed seconds of each minute.
type portableLoad struct {
	name    string // prefix of all job names, unique to this run
	jobs    int
	sink    *sink
	expires time.Time // when the jobs expire if nobody removes them
}

func newPortableLoad(rate int, s *sink) *portableLoad {
	w := &portableLoad{name: fmt.Sprintf("chaos-%x", time.Now().UnixMilli()), jobs: rate * period, sink: s}
	s.guess = w.guess
	return w
}

func (w *portableLoad) job(i int) string { return fmt.Sprintf("%s-%04d", w.name, i) }

// guess attributes a call without a due time to its job's latest due time.
func (w *portableLoad) guess(r *http.Request, now time.Time) (key dueTime, ok bool) {
	var i int
	job := path.Base(r.URL.Path)
	if n, err := fmt.Sscanf(job, w.name+"-%d", &i); n != 1 || err != nil {
		return key, false
	}
	due := now.Unix() - (now.Unix()-int64(i%period)+period)%period
	return dueTime{job, time.Unix(due, 0).UnixNano()}, true
}

// begin writes the jobs and waits until their calls arrive as expected. A cluster that is already unhealthy, or
// cannot reach the sink, would prove nothing.
//
// Dkron runs a job on every member unless a tag limits their number. tag is one that all members have.
func (w *portableLoad) begin(ctx context.Context, c *cluster, url, tag string, lasts time.Duration) error {
	tags := map[string]string{}
	if key, value, ok := strings.Cut(tag, "="); ok {
		tags[key] = value + ":1"
	}
	c.bench.opts.Say("writing %d jobs named %s-…, which call %s", w.jobs, w.name, w.sink.url)
	w.expires = time.Now().Add(lasts + 15*time.Minute)
	err := c.clients(ctx, w.jobs, func(ctx context.Context, i int) error {
		return c.call(ctx, url, "POST", "/v1/jobs", jobJSON{
			"name":            w.job(i),
			"schedule":        fmt.Sprintf("%d/%d * * * * *", i%period, period),
			"retries":         1,
			"expires_at":      w.expires.UTC().Format(time.RFC3339),
			"metadata":        map[string]string{api.ScopeKey: w.name},
			"tags":            tags,
			"executor":        "http",
			"executor_config": map[string]string{"method": "GET", "url": w.sink.url + w.job(i)},
		}, nil)
	})
	if err != nil {
		return err
	}
	written := time.Now()
	if err := pollEvery(ctx, pollInterval, stepTimeout, func(context.Context) error {
		return w.checkCalls(written)
	}); err != nil {
		return fmt.Errorf("the calls of jobs do not reach %s, although nothing is broken yet: expected a healthy cluster whose members reach it, or --sink with another address of this machine: %w", w.sink.url, err)
	}
	return nil
}

// checkCalls returns an error unless all calls due in a recent three-second window after since have arrived.
func (w *portableLoad) checkCalls(since time.Time) error {
	to := time.Now().Add(-time.Second)
	from := to.Add(-3 * time.Second)
	if v := w.evaluate([]span{{from, to}}); from.Before(since) || v.missed > 0 {
		return fmt.Errorf("%d of %d calls arrived in the last seconds", v.due-v.missed, v.due)
	}
	return nil
}

// remove deletes the jobs, even after an interrupt.
func (w *portableLoad) remove(c *cluster, url string) error {
	c.bench.opts.Say("deleting the jobs")
	err := pollEvery(context.Background(), pollInterval, stepTimeout, func(ctx context.Context) error {
		return c.clients(ctx, w.jobs, func(ctx context.Context, i int) error {
			err := c.call(ctx, url, "DELETE", "/v1/jobs/"+w.job(i), nil, nil)
			if e, ok := errors.AsType[statusError](err); ok && e.status == http.StatusNotFound {
				return nil
			}
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("jobs named %s-… remain, and expire at %s: %w", w.name, w.expires.Format(time.TimeOnly), err)
	}
	return nil
}

// span is a half-open time interval.
type span struct{ from, to time.Time }

// dues yields the due times within spans.
func (w *portableLoad) dues(spans []span) iter.Seq[dueTime] {
	return func(yield func(dueTime) bool) {
		for _, s := range spans {
			for second := s.from.Add(time.Second - 1).Unix(); second < s.to.Unix(); second++ {
				for i := int(second % period); i < w.jobs; i += period {
					if !yield(dueTime{w.job(i), time.Unix(second, 0).UnixNano()}) {
						return
					}
				}
			}
		}
	}
}

func (w *portableLoad) evaluate(spans []span) tally { return w.sink.evaluate(w.dues(spans)) }

// settle waits until no call is missing, or until the missing ones can no longer arrive.
func (w *portableLoad) settle(ctx context.Context, from, to time.Time, late time.Duration) {
	missing := errors.New("calls are missing")
	_ = pollEvery(ctx, pollInterval, late, func(context.Context) error {
		if still := time.Now().Add(-late); still.After(from) {
			from = still
		}
		if w.evaluate([]span{{from, to}}).missed > 0 {
			return missing
		}
		return nil
	})
}

func (w *portableLoad) figures(spans []span) []Figure {
	v := w.evaluate(spans)
	return []Figure{
		count("due", v.due),
		count("lost", v.missed),
		count("doubled", v.doubled),
		millis("gap", w.gap(spans)),
		millis("late p50", quantile(v.lateness, .5)),
		millis("late p99", quantile(v.lateness, .99)),
		millis("latest", quantile(v.lateness, 1)),
	}
}

// gap returns the longest interval between two calls that ends within spans.
func (w *portableLoad) gap(spans []span) (longest time.Duration) {
	calls := w.sink.arrivals()
	for i := 1; i < len(calls); i++ {
		before, at := time.Unix(0, calls[i-1]), time.Unix(0, calls[i])
		if slices.ContainsFunc(spans, func(s span) bool { return !at.Before(s.from) && at.Before(s.to) }) {
			longest = max(longest, at.Sub(before))
		}
	}
	return longest
}
