//go:build linux

package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// farTrip is the round trip to a site in the same country.
const farTrip = 20 * time.Millisecond

// Calls a second: too few for one to wait for another, and enough to show the cost of placing them.
const fewCalls, manyCalls = 10, 1000

var farSite = map[string]string{"site": "far"}

// remote measures the start delay on a remote worker, and what idle ones cost.
func (b *Bench) remote(ctx context.Context, r *Result) error {
	own, err := b.forRemoteWorkers()
	if err != nil {
		return err
	}
	own.opts.Links = true
	for _, trip := range []time.Duration{0, farTrip} {
		if err := own.withCluster(ctx, func(c *cluster) error { return c.compareStarts(ctx, r, trip) }); err != nil {
			return err
		}
	}
	r.note("the member is a follower; the remote worker dials that follower, which passes its link on over the same distance")
	r.note("idle workers have real links and actors, but share one process; they dial all servers in turn, by plain HTTP as behind a proxy that ends TLS")
	own.opts.Links = false
	return own.eachRate([]int{500}, func(n int) error {
		return own.withCluster(ctx, func(c *cluster) error { return c.measureIdleWorkers(ctx, r, n) })
	})
}

// forRemoteWorkers returns a Bench whose clusters can admit remote workers.
func (b *Bench) forRemoteWorkers() (*Bench, error) {
	if b.opts.Servers < 3 {
		return nil, fmt.Errorf("--servers %d: expected at least 3, so that some pass on the links to others",
			b.opts.Servers)
	}
	own := *b
	own.adminToken = rand.Text()
	return &own, nil
}

// serverAfter returns another server.
func (c *cluster) serverAfter(m *live.Member) *live.Member {
	servers := c.live.Servers()
	return servers[(slices.Index(servers, m)+1)%len(servers)]
}

// startRemoteWorker starts an agent at farSite, on a machine like a member's. Once it is alive, it returns all members.
func (c *cluster) startRemoteWorker(ctx context.Context, like *live.Member, url string) ([]api.Member, error) {
	token, err := c.workerToken(ctx)
	if err != nil {
		return nil, err
	}
	machine, err := c.live.Namesake(like)
	if err != nil {
		return nil, err
	}
	if err := machine.Start(
		"agent", "--node-name", "remote", "--data-dir", machine.DataDir(),
		"--connect", url, "--connect-token", token,
	); err != nil {
		return nil, err
	}
	return c.awaitWorkers(ctx, 1)
}

// workerToken creates a token that admits workers at farSite.
func (c *cluster) workerToken(ctx context.Context) (string, error) {
	var created struct{ Token string }
	err := poll(ctx, func(ctx context.Context) error { // the cluster may have no leader yet
		return c.call(ctx, c.url(0), "POST", "/v1/tokens", map[string]any{
			"name":  "far",
			"role":  "worker",
			"scope": "*",
			"tags":  farSite,
		}, &created)
	})
	return created.Token, err
}

// compareStarts runs the same load on a member and on a remote worker, both a round trip away from the leader.
func (c *cluster) compareStarts(ctx context.Context, r *Result, trip time.Duration) error {
	leader, err := c.live.Ready(ctx)
	if err != nil {
		return err
	}
	far := c.serverAfter(leader)
	c.live.Links.Disturb(
		"distance",
		live.Noise{Delay: live.Span{Lo: trip / 2, Hi: trip / 2}},
		live.Pair{From: leader.Name, To: far.Name},
		live.Pair{From: far.Name, To: leader.Name},
	)
	members, err := c.startRemoteWorker(ctx, far, far.URL())
	if err != nil {
		return err
	}
	onMember := map[string]string{
		"rpc_addr": members[slices.IndexFunc(members, func(m api.Member) bool {
			return m.Name == far.Name
		})].Tags["rpc_addr"],
	}
	for _, t := range []periodicLoad{
		{label: "member", jobs: fewCalls, tags: onMember},
		{label: "remote worker", jobs: fewCalls, tags: farSite},
	} {
		t.label += fmt.Sprintf(", %v there and back", trip)
		if err := c.measureStarts(ctx, r, t); err != nil {
			return err
		}
	}
	return nil
}

// measureStarts adds the start delays of jobs that are each due once a second.
func (c *cluster) measureStarts(ctx context.Context, r *Result, t periodicLoad) error {
	t.period = time.Second
	t.spread = true
	return c.underLoad(ctx, r, &t, func() error {
		c.bench.opts.Say("%v, for %v", t, c.bench.opts.Duration)
		from := time.Now()
		err := sleep(ctx, c.bench.opts.Duration)
		r.add(t.label, t.settle(ctx, from, time.Now(), gracePeriod).delays()...)
		return err
	})
}

// awaitWorkers waits until n remote workers are alive, and returns all members.
func (c *cluster) awaitWorkers(ctx context.Context, n int) (members []api.Member, err error) {
	err = pollEvery(ctx, 250*time.Millisecond, stepTimeout, func(ctx context.Context) error {
		members = nil
		if err := c.call(ctx, c.leaderURL(ctx), "GET", "/v1/members", nil, &members); err != nil {
			return err
		}
		alive := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool {
			return m.Remote == nil || m.Status != api.MemberAlive
		})
		if len(alive) < n {
			return fmt.Errorf("%d of %d remote workers are alive", len(alive), n)
		}
		return nil
	})
	return members, err
}

// serverCost is what the agent of a server uses.
type serverCost struct{ cores, resident float64 }

// costs returns the cost of each server over the duration.
func (c *cluster) costs(ctx context.Context) ([]serverCost, error) {
	servers, from := c.live.Servers(), time.Now()
	before, costs := make([]time.Duration, len(servers)), make([]serverCost, len(servers))
	for i, s := range servers {
		before[i], _ = cpuTime(s.PID())
	}
	if err := sleep(ctx, c.bench.opts.Duration); err != nil {
		return nil, err
	}
	for i, s := range servers {
		after, _ := cpuTime(s.PID())
		metrics, err := c.metrics(ctx, s.URL())
		if err != nil {
			return nil, err
		}
		costs[i] = serverCost{
			(after - before[i]).Seconds() / time.Since(from).Seconds(), metrics["process_resident_memory_bytes"],
		}
	}
	return costs, nil
}

// measureIdleWorkers adds what n idle workers add to the cost of each server, and how late other jobs
// start beside them.
func (c *cluster) measureIdleWorkers(ctx context.Context, r *Result, n int) error {
	token, err := c.workerToken(ctx)
	if err != nil {
		return err
	}
	c.bench.opts.Say("no workers, for %v", c.bench.opts.Duration)
	without, err := c.costs(ctx)
	if err != nil {
		return err
	}
	outer := ctx
	ctx, stop := startIdleWorkers(ctx, n, token, c.url)
	defer stop()
	if _, err := c.awaitWorkers(ctx, n); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	c.bench.opts.Say("%d idle workers, for %v", n, warmup+c.bench.opts.Duration)
	if err := sleep(ctx, warmup); err != nil {
		return err
	}
	with, err := c.costs(ctx)
	if err != nil {
		return err
	}
	leader := c.live.Leader(ctx)
	for i, s := range c.live.Servers() {
		role := "follower"
		if s == leader {
			role = "leader"
		}
		r.add(fmt.Sprintf("%d idle workers, %s %s", n, role, s.Name),
			Figure{"added cores", with[i].cores - without[i].cores, ""},
			mebibytes("added memory", with[i].resident-without[i].resident))
	}
	calls := min(manyCalls, 2*n)
	if err := c.measureStarts(ctx, r, periodicLoad{
		jobs:  calls,
		label: fmt.Sprintf("%d other calls a second beside them", calls),
	}); err != nil {
		return err
	}
	stop()
	return c.measureStarts(outer, r, periodicLoad{jobs: calls, label: "the same once they have gone"})
}
