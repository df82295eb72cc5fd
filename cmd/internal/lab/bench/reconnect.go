//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// storms is how often all links are closed. Not each one causes an election. Tests lower it.
var storms = 5

// reconnect measures what it costs when remote workers have to dial again.
func (b *Bench) reconnect(ctx context.Context, r *Result) error {
	own, err := b.forRemoteWorkers()
	if err != nil {
		return err
	}
	r.note("the balancer takes the servers in turn, by plain HTTP and without health checks")
	if err := own.withCluster(ctx, func(c *cluster) error { return c.measureFrozenRelay(ctx, r) }); err != nil {
		return err
	}
	r.note("while all workers reconnect, the delays are those of calls on the servers")
	return own.eachRate([]int{500}, func(n int) error {
		return own.withCluster(ctx, func(c *cluster) error { return c.measureStorms(ctx, r, n) })
	})
}

// measureFrozenRelay adds the start delays on a remote worker while the follower is frozen that has all its links.
func (c *cluster) measureFrozenRelay(ctx context.Context, r *Result) error {
	leader, err := c.live.Ready(ctx)
	if err != nil {
		return err
	}
	follower := c.serverAfter(leader)
	lb, err := newBalancer(follower)
	if err != nil {
		return err
	}
	defer lb.close()
	if _, err := c.startRemoteWorker(ctx, follower, lb.url()); err != nil {
		return err
	}
	t := periodicLoad{jobs: fewCalls, period: time.Second, spread: true, tags: farSite}
	return c.underLoad(ctx, r, &t, func() error {
		c.bench.opts.Say("%s is frozen, for %v", follower.Name, c.bench.opts.Duration)
		lb.spreadOver(c.live.Servers())
		from := time.Now()
		follower.Pause()
		defer follower.Resume()
		err := sleep(ctx, c.bench.opts.Duration)
		r.add("the follower with a worker's links freezes", t.settle(ctx, from, time.Now(), gracePeriod).delays()...)
		return err
	})
}

// measureStorms adds what happens when the balancer of n idle workers restarts.
func (c *cluster) measureStorms(ctx context.Context, r *Result, n int) error {
	token, err := c.workerToken(ctx)
	if err != nil {
		return err
	}
	lb, err := newBalancer(c.live.Servers()...)
	if err != nil {
		return err
	}
	defer lb.close()
	ctx, stop := startIdleWorkers(ctx, n, token, func(int) string { return lb.url() })
	defer stop()
	if _, err := c.awaitWorkers(ctx, n); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	t := periodicLoad{jobs: 5 * fewCalls, period: time.Second, spread: true}
	return c.underLoad(ctx, r, &t, func() error {
		for i := range storms {
			c.bench.opts.Say("%d workers reconnect", n)
			figures, err := c.storm(ctx, lb, n, t)
			if err != nil {
				return err
			}
			r.add(fmt.Sprintf("%d workers reconnect, round %d", n, i+1), figures...)
		}
		return nil
	})
}

// storm restarts the balancer, and waits until the n workers are back.
func (c *cluster) storm(ctx context.Context, lb *balancer, n int, t periodicLoad) ([]Figure, error) {
	before, err := c.awaitLinks(ctx, n, 0)
	if err != nil {
		return nil, err
	}
	from := time.Now()
	lb.restart()
	if _, err := c.awaitLinks(ctx, n, before.opened+n*len(c.live.Servers())); err != nil {
		return nil, err
	}
	back := time.Now()
	const aftermath = 3 * time.Second // an election ends, and workers forget their failed dials
	if err := sleep(ctx, aftermath); err != nil {
		return nil, err
	}
	after, err := c.awaitLinks(ctx, n, 0)
	delays := t.settle(ctx, from, back, gracePeriod).delays()
	return append(delays, millis("all back", back.Sub(from)), count("elections", after.term-before.term)), err
}

// linkCounts are the links that all servers have opened, and the latest term.
type linkCounts struct{ opened, term int }

// awaitLinks waits until each server has n links, and all together have opened at least a number.
func (c *cluster) awaitLinks(ctx context.Context, n, opened int) (now linkCounts, err error) {
	err = pollEvery(ctx, 250*time.Millisecond, stepTimeout, func(ctx context.Context) error {
		now = linkCounts{}
		for _, s := range c.live.Servers() {
			metrics, err := c.metrics(ctx, s.URL())
			if err != nil {
				return err
			}
			if up := int(metrics["orrery_links_up"]); up < n {
				return fmt.Errorf("%s has %d of %d links", s.Name, up, n)
			}
			now.opened += int(metrics["orrery_links_opened_total"])
			now.term = max(now.term, int(metrics["orrery_raft_term"]))
		}
		if now.opened < opened {
			return fmt.Errorf("%d links were not replaced", opened-now.opened)
		}
		return nil
	})
	return now, err
}
