//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// sink receives the calls of http jobs, and records when each was due and when it arrived.
type sink struct {
	url    string
	server *http.Server

	// Infers the due time of a call that does not carry one; may be nil.
	guess func(r *http.Request, now time.Time) (dueTime, bool)

	mu         sync.Mutex
	calls      map[dueTime]arrival
	duplicates int    // duplicate calls
	example    string // the first of them
}

// dueTime identifies one expected execution.
type dueTime struct {
	job string
	due int64 // Unix nanoseconds
}

// arrival is the first call for a due time.
type arrival struct {
	at      time.Time
	attempt string
	again   int // duplicate calls
}

// listen starts a sink. The caller must close it.
func (b *Bench) listen(ctx context.Context) (*sink, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", b.opts.Sink)
	if err != nil {
		return nil, fmt.Errorf("listen for the calls of jobs: %w", err)
	}
	s := &sink{url: "http://" + l.Addr().String() + "/", calls: map[dueTime]arrival{}}
	s.server = &http.Server{Handler: s, ReadHeaderTimeout: time.Minute}
	go s.server.Serve(l) // returns an error when closed
	return s, nil
}

func (s *sink) close() { s.server.Close() }

// ServeHTTP records a call.
func (s *sink) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	now := time.Now()
	due, err := time.Parse(time.RFC3339Nano, r.Header.Get("X-Orrery-Due"))
	key, ok := dueTime{r.Header.Get("X-Orrery-Job"), due.UnixNano()}, err == nil
	if !ok && s.guess != nil {
		key, ok = s.guess(r, now)
	}
	if !ok {
		return // not from our jobs
	}
	attempt := r.Header.Get("X-Orrery-Attempt")
	s.mu.Lock()
	defer s.mu.Unlock()
	if a, again := s.calls[key]; again {
		s.duplicates++
		if s.duplicates == 1 {
			s.example = fmt.Sprintf("%s, by attempt %s and then by %s", key.job, a.attempt, attempt)
		}
		a.again++
		s.calls[key] = a
		return
	}
	s.calls[key] = arrival{at: now, attempt: attempt}
}

// tally summarizes what happened to a set of due times.
type tally struct {
	due, missed int
	doubled     int
	first       time.Time       // the earliest call
	lateness    []time.Duration // of those that arrived, sorted
}

// delays returns how late the calls were, and how many were due and missed.
func (v tally) delays() []Figure {
	return []Figure{
		millis("p50", quantile(v.lateness, .5)),
		millis("p99", quantile(v.lateness, .99)),
		millis("worst", quantile(v.lateness, 1)),
		count("due", v.due),
		count("missed", v.missed),
	}
}

func (s *sink) evaluate(dues iter.Seq[dueTime]) (v tally) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range dues {
		v.due++
		a, arrived := s.calls[key]
		if !arrived {
			v.missed++
			continue
		}
		v.lateness = append(v.lateness, a.at.Sub(time.Unix(0, key.due)))
		v.doubled += a.again
		if v.first.IsZero() || a.at.Before(v.first) {
			v.first = a.at
		}
	}
	slices.Sort(v.lateness)
	return v
}

// arrivals counts the calls that arrived in [from, to), whenever they were due.
func (s *sink) arrivals(from, to time.Time) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.calls {
		if !a.at.Before(from) && a.at.Before(to) {
			n++
		}
	}
	return n
}

func (s *sink) doubled() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.duplicates
}

// noteDoubled names the attempts of the first duplicate call, if there is one. They tell a repeated request from a
// retry, and both from a due time that was fired twice.
func (s *sink) noteDoubled(r *Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.duplicates > 0 {
		r.note("the first doubled call: %s", s.example)
	}
}

// periodicLoad is a set of jobs that call a sink once per period. They start together at the anchor, or spread over
// the first period.
type periodicLoad struct {
	jobs   int
	period time.Duration
	spread bool
	cron   bool     // a cron schedule, which days require, instead of @every; only for a period of 1s without spread
	except []string // the calendars on whose dates the jobs do not run
	booked bool     // the jobs have no schedule, but a booking for each due time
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
func (t periodicLoad) job(i int) job {
	j := job{
		"schedule":        "@every " + t.period.String(),
		"starts_at":       t.anchor.Add(t.offset(i)).UTC().Format(time.RFC3339Nano),
		"retries":         1,
		"executor":        "http",
		"executor_config": map[string]string{"method": "GET", "url": t.sink.url},
	}
	if t.cron {
		j["schedule"] = "* * * * * *"
	}
	if t.booked {
		j["schedule"] = "@manually"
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
	for end := time.Now().Add(timeout); ; {
		began := time.Now()
		v := t.evaluate(from, to)
		if v.missed == 0 || time.Now().After(end) ||
			sleep(ctx, max(100*time.Millisecond, 50*time.Since(began))) != nil {
			return v
		}
	}
}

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
	job := strings.TrimPrefix(r.URL.Path, "/")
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
		return c.call(ctx, url, "POST", "/v1/jobs", job{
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
	w.sink.mu.Lock()
	defer w.sink.mu.Unlock()
	calls := slices.SortedFunc(maps.Values(w.sink.calls), func(a, b arrival) int { return a.at.Compare(b.at) })
	for i := 1; i < len(calls); i++ {
		before, at := calls[i-1].at, calls[i].at
		if slices.ContainsFunc(spans, func(s span) bool { return !at.Before(s.from) && at.Before(s.to) }) {
			longest = max(longest, at.Sub(before))
		}
	}
	return longest
}
