//go:build linux

package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Chaos configures a run that breaks a cluster's members, one at a time. All fields are required unless noted.
type Chaos struct {
	Breaker Breaker       // nil for a cluster that the bench starts
	Members []string      // members to break; nil means all that the cluster can spare
	For     time.Duration // total duration
	Every   time.Duration // time between a recovery and the next fault
	Down    time.Duration // duration of a fault
	Rate    int           // executions due per second
	Seed    uint64        // for the random choice of faults and members

	// Agree receives the plan and can reject it with an error. It is called once, before anything is written or broken.
	Agree func(plan string) error

	late time.Duration // how long to wait for late calls at the end; shorter in tests
}

const (
	// healTimeout limits one attempt to heal a member, and healAttempts the number of attempts.
	healTimeout  = time.Minute
	healAttempts = 5

	// recoveryTimeout limits the time until all members of a healed cluster are back.
	recoveryTimeout = 3 * time.Minute

	// pollInterval is the polling interval for a running cluster.
	pollInterval = 200 * time.Millisecond
)

// chaos is one run of [Bench.Chaos].
type chaos struct {
	Chaos
	c           *cluster
	url         string // the API's URL
	victims     []string
	initial     clusterStatus // before the first fault
	load        *portableLoad
	rng         *rand.Rand
	injected    []injection
	cleanupErrs []error // cleanup steps that failed
}

// injection is a past fault.
type injection struct {
	kind     string
	from, to time.Time // to is when all members were back
}

// Chaos repeatedly breaks members of a cluster while it runs jobs, and reports what happened to their due times. It
// always heals what it broke and removes its jobs, even if ctx is cancelled. The error lists what it could not undo.
func (b *Bench) Chaos(ctx context.Context, o Chaos) (Result, error) {
	o.late = cmp.Or(o.late, lostAfter+gracePeriod) // allow for retries of lost attempts
	x := &chaos{Chaos: o, rng: rand.New(rand.NewPCG(o.Seed, 0))}
	r, err := b.Run(ctx, Measurement{
		Name: "chaos", About: "members broken one at a time, and the effect on due times",
		run: func(b *Bench, ctx context.Context, r *Result) error {
			return b.withCluster(ctx, func(c *cluster) error {
				x.c = c
				return x.run(ctx, r)
			})
		},
	})
	return r, errors.Join(err, errors.Join(x.cleanupErrs...)) // Run does not report errors after an interrupt
}

func (x *chaos) run(ctx context.Context, r *Result) (err error) {
	x.url = x.c.url(0)
	if x.c.live != nil {
		x.Breaker = loopbackBreaker{x.c.live}
	}
	x.initial, err = x.c.clusterStatus(ctx, x.url)
	if err != nil {
		return err
	}
	if err := x.initial.check(); err != nil {
		return err
	}
	x.victims, err = x.initial.victims(x.Members)
	if err != nil {
		return err
	}
	if x.initial.kind == "Dkron" && x.initial.tag == "" {
		return errors.New("the members have no common value of region, dc or role; without such a tag, each job would run on all of them")
	}
	r.Cluster = fmt.Sprintf("%s, %d members, %d of them servers: %s",
		x.initial.kind, len(x.initial.alive), x.initial.up(), r.Cluster)
	if err := x.Agree(x.plan()); err != nil {
		return err
	}
	receiver, err := x.c.bench.listenNear(ctx, x.url)
	if err != nil {
		return err
	}
	defer receiver.close()
	sink, release := receiver.open()
	defer release()
	x.load = newPortableLoad(x.Rate, sink)
	defer func() { x.cleanupFailed(x.load.remove(x.c, x.url)) }()
	if err := x.load.begin(ctx, x.c, x.url, x.initial.tag, x.For); err != nil {
		return err
	}
	from := time.Now()
	err = x.injectAll(ctx, from.Add(x.For))
	x.report(ctx, r, from, time.Now())
	return err
}

func (x *chaos) cleanupFailed(err error) {
	if err != nil {
		x.cleanupErrs = append(x.cleanupErrs, err)
	}
}

// plan describes what will happen.
func (x *chaos) plan() string {
	var b strings.Builder
	fmt.Fprintf(&b,
		"%s at %s, leader %s. For %v, one of %s at a time is broken for %v, the next one %v after its recovery:\n",
		x.initial.kind, x.url, x.initial.leader, x.For, strings.Join(x.victims, ", "), x.Down, x.Every)
	for _, fault := range x.Breaker.Faults() {
		broken, healed := x.Breaker.How(fault, x.victims[0])
		fmt.Fprintf(&b, "  %-6s %s\n  %-6s %s\n", fault, broken, "  heal", healed)
	}
	fmt.Fprintf(&b, "Meanwhile, %d temporary jobs make %d calls per second. Ctrl-C heals the cluster, removes the jobs and shows the results so far.", x.Rate*period, x.Rate)
	return b.String()
}

// injectAll breaks one member after another until end.
func (x *chaos) injectAll(ctx context.Context, end time.Time) error {
	for {
		if err := sleep(ctx, x.Every); err != nil || time.Now().Add(x.Down).After(end) {
			return err
		}
		now, err := x.c.clusterStatus(ctx, x.url)
		if err == nil {
			err = now.check()
		}
		if err != nil {
			return fmt.Errorf("no more faults: %w", err)
		}
		faults := x.Breaker.Faults()
		fault, victim := faults[x.rng.IntN(len(faults))], x.victims[x.rng.IntN(len(x.victims))]
		if lead := x.rng.IntN(2) == 0; lead && slices.Contains(x.victims, now.leader) {
			victim = now.leader
		}
		if !now.canSpare(victim) {
			return fmt.Errorf("no more faults: without %s the cluster would have no majority", victim)
		}
		if err := x.inject(ctx, fault, victim, victim == now.leader); err != nil || x.cleanupErrs != nil {
			return err
		}
	}
}

// inject breaks a member, heals it and waits until all members are back.
func (x *chaos) inject(ctx context.Context, fault, member string, leads bool) error {
	s := injection{kind: fault, from: time.Now()}
	if leads {
		s.kind += " of the leader"
	}
	broken, healed := x.Breaker.How(fault, member)
	x.c.bench.opts.Say("%s %s for %v: %s (to heal: %s)", s.kind, member, x.Down, broken, healed)
	err := x.breakAndHeal(ctx, fault, member)
	if err == nil && x.cleanupErrs == nil {
		healed := time.Now()
		err = pollEvery(ctx, pollInterval, recoveryTimeout, func(ctx context.Context) error {
			return cmp.Or(x.checkRecovered(ctx), x.load.checkCalls(healed))
		})
		if err == nil {
			x.c.bench.opts.Say("%s was healed after %v; all members are back, and all calls arrive",
				member, healed.Sub(s.from).Round(time.Millisecond))
		}
	}
	s.to = time.Now()
	x.injected = append(x.injected, s)
	return err
}

// breakAndHeal breaks a member for a while. It returns once the member is healed or healing has failed.
func (x *chaos) breakAndHeal(ctx context.Context, fault, member string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	defer func() { x.cleanupFailed(x.heal(fault, member)) }()
	// A half-injected fault is hard to heal.
	breakCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healTimeout)
	defer cancel()
	if err := x.Breaker.Break(breakCtx, fault, member); err != nil {
		return fmt.Errorf("%s %s: %w", fault, member, err)
	}
	return sleep(ctx, x.Down)
}

// heal retries several times, even after an interrupt.
func (x *chaos) heal(fault, member string) (err error) {
	for try := range healAttempts {
		if try > 0 {
			x.c.bench.opts.Say("retrying to heal %s: %v", member, err)
			time.Sleep(time.Second << try)
		}
		ctx, cancel := context.WithTimeout(context.Background(), healTimeout)
		err = x.Breaker.Heal(ctx, fault, member)
		cancel()
		if err == nil {
			return nil
		}
	}
	_, healed := x.Breaker.How(fault, member)
	return fmt.Errorf("%s IS STILL BROKEN (%s): heal it by hand: %s: %w", member, fault, healed, err)
}

// checkRecovered returns an error if one of the initial members is missing.
func (x *chaos) checkRecovered(ctx context.Context) error {
	now, err := x.c.clusterStatus(ctx, x.url)
	if err != nil {
		return err
	}
	for name := range x.initial.alive {
		if _, alive := now.alive[name]; !alive {
			return fmt.Errorf("%s was healed but is not back", name)
		}
	}
	return now.check()
}

// report adds a row for each kind of fault, one for the time between faults, and a total.
func (x *chaos) report(ctx context.Context, r *Result, from, to time.Time) {
	x.c.bench.opts.Say("waiting for late calls")
	x.load.settle(ctx, from, to, x.late)
	var kinds []string
	spans := map[string][]span{}
	quiet := from
	const between, all = "nothing broken", "all"
	for _, s := range x.injected {
		if spans[s.kind] == nil {
			kinds = append(kinds, s.kind)
		}
		spans[s.kind] = append(spans[s.kind], span{s.from, s.to})
		spans[between] = append(spans[between], span{quiet, s.from})
		quiet = s.to
	}
	slices.Sort(kinds)
	spans[between] = append(spans[between], span{quiet, to})
	spans[all] = []span{{from, to}}
	for _, kind := range append(kinds, between, all) {
		r.add(kind, append([]Figure{count("times", len(spans[kind]))}, x.load.figures(spans[kind])...)...)
	}
	r.note("due: calls that were due; lost: calls that never arrived; doubled: calls that arrived more than once; gap: longest time without a call (%d are due every second)", x.Rate)
	r.note("seed %d: %d faults of %v each", x.Seed, len(x.injected), x.Down)
	if x.initial.kind == "Dkron" {
		r.note("Dkron's calls do not include their due time, so each counts for the last due time before it")
	} else {
		x.load.sink.noteDoubled(r)
	}
}

// listenNear listens on the configured address, or else on the local address from which the API is reached.
func (b *Bench) listenNear(ctx context.Context, api string) (*receiver, error) {
	if b.opts.Sink == "" {
		u, err := url.Parse(api)
		if err != nil {
			return nil, err
		}
		port := u.Port()
		if port == "" {
			port = "80"
		}
		c, err := net.Dial("udp", net.JoinHostPort(u.Hostname(), port)) // does not send anything
		if err != nil {
			return nil, fmt.Errorf("find the address for the calls of jobs: %w", err)
		}
		defer c.Close()
		host, _, _ := net.SplitHostPort(c.LocalAddr().String())
		with := *b
		with.opts.Sink = net.JoinHostPort(host, "0")
		b = &with
	}
	return b.listen(ctx)
}
