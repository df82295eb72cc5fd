//go:build linux

package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// batch is a number of starts of true: as the items of one run, or as a run each.
type batch struct {
	size     int
	separate bool
	sleeps   time.Duration // each item does, instead of true
}

func (t batch) String() string {
	if t.separate {
		return fmt.Sprintf("%d separate runs", t.size)
	}
	if t.sleeps > 0 {
		return fmt.Sprintf("%d items of %v", t.size, t.sleeps)
	}
	return fmt.Sprintf("%d items", t.size)
}

func (t batch) job() jobJSON {
	if t.separate {
		return jobJSON{"name": "separate", "schedule": "@manually", "command": "true"}
	}
	if t.sleeps > 0 {
		command := fmt.Sprint("sleep ", t.sleeps.Seconds())
		return jobJSON{"name": "long-items", "schedule": "@manually", "command": command, "each": t.size}
	}
	return jobJSON{"name": fmt.Sprintf("items-%d", t.size), "schedule": "@manually", "command": "true", "each": t.size}
}

func (t batch) runs() int {
	if t.separate {
		return t.size
	}
	return 1
}

// batchRounds is how often each batch is timed. The batches alternate, so that other load on this machine
// affects all alike.
const batchRounds = 5

// longItem is the length of an item that would make other jobs miss due times, if they had to wait for its slot.
const longItem = 10 * time.Second

// longBatch returns an item for each slot of the cluster. They are shorter than longItem only if the measurement is.
func (c *cluster) longBatch(ctx context.Context) (batch, error) {
	var members []struct {
		Slots int `json:"slots"`
	}
	err := c.call(ctx, c.leaderURL(ctx), "GET", "/v1/members", nil, &members)
	long := batch{sleeps: min(longItem, c.bench.opts.Duration)}
	for _, m := range members {
		long.size = min(long.size+m.Slots, job.MaxItems)
	}
	return long, err
}

// items compares one run of many items with as many separate runs, and with a tenth of the items. Then it measures how
// late other jobs start beside each, and beside long items.
func (b *Bench) items(ctx context.Context, r *Result) error {
	r.note("took: from the first request until the last run has ended; CPU: of agents, supervisors and commands; entries: of the log; medians of %d rounds", batchRounds)
	r.note("p50, p99, worst: lateness of the other jobs, while one batch follows another")
	return b.eachRate([]int{1_024}, func(size int) error {
		batches := []batch{{size: size, separate: true}, {size: size}, {size: max(1, size/10)}}
		return b.withCluster(ctx, func(c *cluster) error {
			long, err := c.longBatch(ctx)
			if err != nil {
				return err
			}
			for _, t := range append(batches, long) {
				// The cluster may have no leader yet.
				err := poll(ctx, func(ctx context.Context) error {
					return c.call(ctx, c.url(0), "POST", "/v1/jobs", t.job(), nil)
				})
				if err != nil {
					return err
				}
			}
			if err := c.compareBatches(ctx, r, batches); err != nil {
				return err
			}
			others := periodicLoad{jobs: 100, period: time.Second, spread: true}
			beside := []batch{batches[0], batches[1], long}
			return c.underLoad(ctx, r, &others, func() error { return c.measureBeside(ctx, r, others, beside) })
		})
	})
}

// compareBatches times separate runs, as many items, and fewer items.
func (c *cluster) compareBatches(ctx context.Context, r *Result, batches []batch) error {
	took := make([][]time.Duration, len(batches))
	cpu := make([][]time.Duration, len(batches))
	entries := make([][]float64, len(batches))
	for round := range batchRounds {
		for i, t := range batches {
			first, err := c.attemptCounts(ctx)
			if err != nil {
				return err
			}
			before := c.cpuUsage()
			if err := c.runBatch(ctx, t); err != nil {
				return err
			}
			after := c.cpuUsage()
			last, err := c.attemptCounts(ctx)
			if err != nil {
				return err
			}
			if started := int(last.succeeded - first.succeeded); started != t.size {
				return fmt.Errorf("%v: %d commands succeeded", t, started)
			}
			took[i], cpu[i] = append(took[i], after.at.Sub(before.at)), append(cpu[i], after.cluster-before.cluster)
			entries[i] = append(entries[i], last.entries-first.entries)
			c.bench.opts.Say("round %d of %d: %v took %v",
				round+1, batchRounds, t, took[i][round].Round(time.Millisecond))
		}
	}
	for i, t := range batches {
		r.add(t.String(), millis("took", median(took[i])), millis("CPU", median(cpu[i])),
			millis("CPU each", median(cpu[i])/time.Duration(t.size)),
			Figure{"entries", median(entries[i]), ""})
	}
	ratio := func(of [][]time.Duration, i, j int) float64 {
		return float64(median(of[i])) / float64(max(1, median(of[j])))
	}
	r.note("%v take %.2f times as long as %v, and %.1f times as long as %v, with %.1f times the CPU",
		batches[1], ratio(took, 1, 0), batches[0], ratio(took, 1, 2), batches[2], ratio(cpu, 1, 2))
	return nil
}

// measureBeside measures the lateness of a load by itself, and then beside each batch.
func (c *cluster) measureBeside(ctx context.Context, r *Result, others periodicLoad, batches []batch) error {
	lasts := c.bench.opts.Duration / time.Duration(1+len(batches))
	measure := func(at string, work func() error) error {
		c.bench.opts.Say("%s, for %v", at, lasts.Round(time.Second))
		from := time.Now()
		for time.Since(from) < lasts {
			if err := work(); err != nil {
				return err
			}
		}
		r.add(at, others.settle(ctx, from, time.Now(), gracePeriod).delays()...)
		return nil
	}
	if err := measure(others.String(), func() error { return sleep(ctx, lasts) }); err != nil {
		return err
	}
	for _, t := range batches {
		err := measure(fmt.Sprintf("the same beside %v", t), func() error { return c.runBatch(ctx, t) })
		if err != nil {
			return err
		}
	}
	return nil
}

// runBatch starts the runs of a batch, and waits until they have succeeded.
func (c *cluster) runBatch(ctx context.Context, t batch) error {
	return c.runJob(ctx, fmt.Sprint(t.job()["name"]), t.runs())
}

// runJob starts some runs of a job, and waits until they have succeeded.
func (c *cluster) runJob(ctx context.Context, name string, runs int) error {
	path, leader := "/v1/jobs/"+name, c.leaderURL(ctx)
	var before, now struct {
		Successes int `json:"success_count"`
		Errors    int `json:"error_count"`
	}
	if err := c.call(ctx, leader, "GET", path, nil, &before); err != nil {
		return err
	}
	err := c.clients(ctx, runs, func(ctx context.Context, _ int) error {
		return c.call(ctx, leader, "POST", path+"/run", nil, nil)
	})
	if err != nil {
		return err
	}
	err = poll(ctx, func(ctx context.Context) error {
		if err := c.call(ctx, leader, "GET", path, nil, &now); err != nil {
			return err
		}
		if ended := now.Successes + now.Errors - before.Successes - before.Errors; ended < runs {
			return fmt.Errorf("%v: %d of %d runs have ended", name, ended, runs)
		}
		return nil
	})
	if failed := now.Errors - before.Errors; err == nil && failed > 0 {
		return fmt.Errorf("%v: %d of %d runs failed", name, failed, runs)
	}
	return err
}
