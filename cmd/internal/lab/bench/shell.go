//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// shell starts processes that do nothing, at increasing rates. The bare loop comes first, as the limit.
func (b *Bench) shell(ctx context.Context, r *Result) error {
	b.opts.Say("starting true in a bare loop")
	before, began := ownCPU(), time.Now()
	end := began.Add(min(b.opts.Duration, bareDuration))
	starts, err := bareLoop(ctx, func(int) bool { return time.Now().Before(end) })
	if err != nil {
		return err
	}
	bare := (ownCPU() - before) / time.Duration(max(1, len(starts)))
	r.add(
		"bare loop", perSecond("succeeded", float64(len(starts))/time.Since(began).Seconds()), millis("CPU each", bare),
	)
	r.note("bare loop: fork, exec, a pipe and wait, without a cluster; CPU each: of one execution, in agents, supervisors and the command; entries: of the log")
	return b.eachRate([]int{100, 200, 400, 800}, func(rate int) error {
		return b.withCluster(ctx, func(c *cluster) error {
			row, err := c.measureShell(ctx, rate, bare)
			r.Rows = append(r.Rows, row)
			return err
		})
	})
}

// bareDuration is enough for thousands of starts.
const bareDuration = 5 * time.Second

// bareLoop runs true on all cores while more(n) holds for the n-th run. It returns when each began, in order.
func bareLoop(ctx context.Context, more func(n int) bool) (starts []time.Time, err error) {
	path, err := exec.LookPath("true")
	var mu sync.Mutex
	next := func(last error) bool {
		mu.Lock()
		defer mu.Unlock()
		if err = errors.Join(err, last); err != nil || ctx.Err() != nil || !more(len(starts)) {
			return false
		}
		starts = append(starts, time.Now())
		return true
	}
	var all sync.WaitGroup
	for range 2 * runtime.NumCPU() { // each waits for a part of its time
		all.Go(func() {
			for last := error(nil); next(last); {
				_, last = exec.Command(path).CombinedOutput()
			}
		})
	}
	all.Wait()
	return starts, errors.Join(err, context.Cause(ctx))
}

// ownCPU returns the CPU time of this process and its exited children.
func ownCPU() time.Duration { return rusage(unix.RUSAGE_SELF) + rusage(unix.RUSAGE_CHILDREN) }

// startShell writes jobs that run true, and waits for the warmup.
func (c *cluster) startShell(ctx context.Context, t periodicLoad) error {
	c.bench.opts.Say("writing %d jobs that run true every %v", t.jobs, t.period)
	t.anchor = firstDue(slowWrites(t.jobs))
	_, _, err := c.put(ctx, 0, t.jobs, func(i int) jobJSON {
		return jobJSON{
			"schedule":        "@every " + t.period.String(),
			"starts_at":       t.anchor.Add(t.offset(i)).UTC().Format(time.RFC3339Nano),
			"executor":        "shell",
			"executor_config": map[string]string{"command": "true"},
		}
	})
	if err != nil {
		return err
	}
	return sleep(ctx, time.Until(t.anchor.Add(warmup)))
}

// measureShell measures one rate. bare is the CPU time of a start in the bare loop.
func (c *cluster) measureShell(ctx context.Context, rate int, bare time.Duration) (Row, error) {
	t := periodicLoad{jobs: rate, period: time.Second, spread: true}
	row := Row{At: t.String()}
	if err := c.startShell(ctx, t); err != nil {
		return row, err
	}
	before, err := c.attemptCounts(ctx)
	if err != nil {
		return row, err
	}
	cpuBefore := c.cpuUsage()
	c.bench.opts.Say("%v for %v", row.At, c.bench.opts.Duration)
	if err := sleep(ctx, c.bench.opts.Duration); err != nil {
		return row, err
	}
	cpuAfter := c.cpuUsage()
	after, err := c.attemptCounts(ctx)
	if err != nil {
		return row, err
	}
	succeeded := after.succeeded - before.succeeded
	each := func(d time.Duration) time.Duration { return d / time.Duration(max(1, succeeded)) }
	total := each(cpuAfter.cluster - cpuBefore.cluster)
	row.Figures = append([]Figure{
		perSecond("succeeded", succeeded/cpuAfter.at.Sub(cpuBefore.at).Seconds()),
		millis("CPU each", total), {"× bare", float64(total) / float64(bare), ""},
		millis("in agents", each(cpuAfter.own["agent"]-cpuBefore.own["agent"])),
		millis("in supervisors", each(cpuAfter.own["supervise"]-cpuBefore.own["supervise"])),
		{"entries each", (after.entries - before.entries) / max(1, succeeded), ""},
		count("others", int(after.others-before.others)),
		{"mean lateness", (after.late - before.late) * 1000 / max(1, after.started-before.started), "ms"},
	}, cpuAfter.since(cpuBefore)...)
	return row, nil
}

// midnight measures how late commands start that are due at the same instant, beside the bare loop.
func (b *Bench) midnight(ctx context.Context, r *Result) error {
	add := func(at string, lateness []time.Duration, more ...Figure) {
		slices.Sort(lateness)
		r.add(at, append([]Figure{
			millis("p50", quantile(lateness, .5)),
			millis("p99", quantile(lateness, .99)),
			count("started", len(lateness)),
		}, more...)...)
	}
	return b.eachRate([]int{100}, func(jobs int) error {
		var lateness []time.Duration
		for range bareBursts {
			due := time.Now()
			starts, err := bareLoop(ctx, func(n int) bool { return n < jobs })
			if err != nil {
				return err
			}
			for _, at := range starts {
				lateness = append(lateness, at.Sub(due))
			}
		}
		add(fmt.Sprintf("%d in a bare loop", jobs), lateness)
		return b.withCluster(ctx, func(c *cluster) error {
			t := periodicLoad{jobs: jobs, period: 5 * time.Second}
			if err := c.startShell(ctx, t); err != nil {
				return err
			}
			from, lasts := time.Now(), max(b.opts.Duration, t.period) // at least one burst
			b.opts.Say("%v for %v", t, lasts)
			if err := sleep(ctx, lasts+t.period/2); err != nil { // the last ones need time to end
				return err
			}
			lateness, others, err := c.startDelays(ctx, jobs, span{from, from.Add(lasts)})
			add(t.String(), lateness, count("others", others))
			return err
		})
	})
}

// bareBursts is how often the bare loop's burst is repeated.
const bareBursts = 5

// startDelays returns how late the successful executions started that were due in a span, by their
// supervisors, and the number of other executions.
func (c *cluster) startDelays(
	ctx context.Context, jobs int, due span,
) (lateness []time.Duration, others int, err error) {
	for i := range jobs {
		var history []struct {
			Due     time.Time
			Started time.Time `json:"started_at"`
			Success bool
		}
		if err := c.call(ctx, c.url(i), "GET", "/v1/jobs/"+jobName(i)+"/executions", nil, &history); err != nil {
			return nil, 0, err
		}
		for _, e := range history {
			switch {
			case e.Due.Before(due.from) || !e.Due.Before(due.to):
			case e.Success:
				lateness = append(lateness, e.Started.Sub(e.Due))
			default:
				others++
			}
		}
	}
	return lateness, others, nil
}

// attemptCounts sums the finished attempts of all members, and their lateness.
type attemptCounts struct {
	succeeded, others, started, late float64
	entries                          float64 // of the log
}

func (c *cluster) attemptCounts(ctx context.Context) (e attemptCounts, err error) {
	for _, m := range c.live.Members() {
		metrics, err := c.metrics(ctx, m.URL())
		if err != nil {
			return e, err
		}
		for name, n := range metrics {
			switch {
			case name == "orrery_attempts_total/succeeded/":
				e.succeeded += n
			case name == "orrery_attempts_total":
				e.others += n
			}
		}
		e.entries = max(e.entries, metrics["orrery_state_index"])
		e.started += metrics["orrery_lateness_seconds_count"]
		e.late += metrics["orrery_lateness_seconds_sum"]
	}
	e.others -= e.succeeded
	return e, nil
}
