//go:build linux

package bench

import (
	"context"
	"fmt"
	"time"
)

// sideBySide measures a load at each rate, and then its variant, each on a new cluster.
func (b *Bench) sideBySide(ctx context.Context, r *Result, plain periodicLoad, vary func(*periodicLoad)) error {
	return b.eachRate([]int{plain.jobs}, func(rate int) error {
		t := plain
		t.jobs = rate
		t.period = time.Second
		if err := b.load(ctx, r, t); err != nil {
			return err
		}
		vary(&t)
		return b.load(ctx, r, t)
	})
}

// putNamed writes a calendar or resource named bench, with one key.
func (c *cluster) putNamed(ctx context.Context, kind, key string, value any) error {
	return poll(ctx, func(ctx context.Context) error { // the cluster may have no leader yet
		return c.call(ctx, c.url(0), "PUT", "/v1/"+kind+"s/bench", map[string]any{kind: "bench", key: value}, nil)
	})
}

// calendar puts all jobs on a calendar with a date each month for ten years, starting next week.
func (b *Bench) calendar(ctx context.Context, r *Result) error {
	dates := make([]string, 120)
	for i := range dates {
		dates[i] = time.Now().AddDate(0, i, 7).Format(time.DateOnly)
	}
	return b.sideBySide(ctx, r, periodicLoad{jobs: 1_000, cron: true}, func(t *periodicLoad) {
		t.label = "the same with a calendar"
		t.except = []string{"bench"}
		t.prepare = func(c *cluster, ctx context.Context) error { return c.putNamed(ctx, "calendar", "dates", dates) }
	})
}

// lockWaiters is how many runs wait for the lock. Only tests change it.
var lockWaiters = 1_000

// lock lets runs of other jobs wait for a resource that one of them holds.
func (b *Bench) lock(ctx context.Context, r *Result) error {
	return b.sideBySide(ctx, r, periodicLoad{jobs: 1_000, spread: true}, func(t *periodicLoad) {
		t.label = fmt.Sprintf("the same while %d wait for a lock", lockWaiters)
		t.prepare = func(c *cluster, ctx context.Context) error {
			if err := c.putNamed(ctx, "resource", "capacity", 1); err != nil {
				return err
			}
			return c.clients(ctx, 1+lockWaiters, func(ctx context.Context, i int) error {
				j := jobJSON{
					"name":     fmt.Sprintf("locked-%d", i),
					"schedule": "@manually",
					"uses":     jobJSON{"bench": 1},
					"command":  "sleep 86400",
				}
				if err := c.call(ctx, c.url(i), "POST", "/v1/jobs", j, nil); err != nil {
					return err
				}
				return c.call(ctx, c.url(i), "POST", fmt.Sprintf("/v1/jobs/%s/run", j["name"]), nil, nil)
			})
		}
	})
}

// bookedBeyond is how much longer a load is booked than planned, as its measurement may start late.
const bookedBeyond = 10 * time.Second

// bookings books the runs of a load, while those of another job wait for next year.
func (b *Bench) bookings(ctx context.Context, r *Result) error {
	return b.sideBySide(ctx, r, periodicLoad{jobs: 200, spread: true}, func(t *periodicLoad) {
		t.label = fmt.Sprintf("the same booked, beside %d bookings", b.opts.Bookings)
		t.booked = true
		t.prepare = func(c *cluster, ctx context.Context) error {
			remind := jobJSON{
				"name": "remind", "params": jobJSON{"customer": jobJSON{"type": "number"}}, "command": "true",
			}
			if err := poll(ctx, func(ctx context.Context) error {
				return c.call(ctx, c.url(0), "POST", "/v1/jobs", remind, nil)
			}); err != nil {
				return err
			}
			b.opts.Say("writing %d bookings", b.opts.Bookings)
			began := time.Now()
			err := c.clients(ctx, b.opts.Bookings, func(ctx context.Context, i int) error {
				return c.book(ctx, "remind", i, began.AddDate(1, 0, i%365))
			})
			if err == nil {
				r.note("%.0f bookings were written per second", float64(b.opts.Bookings)/time.Since(began).Seconds())
			}
			return err
		}
	})
}

// book books a run for customer i. Only the job remind has that parameter.
func (c *cluster) book(ctx context.Context, name string, i int, at time.Time) error {
	var values any
	if name == "remind" {
		values = jobJSON{"customer": i}
	}
	return c.call(ctx,
		c.url(i),
		"POST",
		fmt.Sprintf("/v1/jobs/%s/bookings?key=customer-%d&at=%s", name, i, at.UTC().Format(time.RFC3339Nano)),
		values,
		nil,
	)
}

// smallHistory is a limit in bytes that the load of [Bench.history] exceeds within its warmup.
const smallHistory = 4 << 20

// history measures a load whose executions keep all the output that a record can hold.
func (b *Bench) history(ctx context.Context, r *Result) error {
	b.receiver.response = responseOf(max(b.opts.Response, 1<<10))
	limit := func(bytes int) func(*cluster, context.Context) error {
		return func(c *cluster, ctx context.Context) error {
			return poll(ctx, func(ctx context.Context) error {
				return c.call(ctx, c.url(0), "PUT", "/v1/cluster/config", map[string]int{"history_max_bytes": bytes}, nil)
			})
		}
	}
	unlimited := periodicLoad{jobs: 2_000, spread: true, prepare: limit(1 << 40)}
	return b.sideBySide(ctx, r, unlimited, func(t *periodicLoad) {
		t.label = "the same with a full history"
		t.prepare = limit(smallHistory)
	})
}
