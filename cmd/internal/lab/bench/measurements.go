//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// warmup is the time under load before a measurement. It is not a multiple of a burst's period, so that no burst
// coincides with the start or end of the measurement. Only tests change it.
var warmup = 7500 * time.Millisecond

// gracePeriod is how long after a measurement late executions still count. Later ones are missed.
const gracePeriod = 20 * time.Second

func (b *Bench) lateness(ctx context.Context, r *Result) error {
	return b.load(ctx, r, periodicLoad{jobs: 100, period: time.Second, spread: true})
}

func (b *Bench) executions(ctx context.Context, r *Result) error {
	return b.eachRate([]int{100, 1_000, 2_000}, func(rate int) error {
		t := periodicLoad{jobs: rate, period: time.Second, spread: true}
		if err := b.load(ctx, r, t); err != nil || !b.opts.Archive {
			return err
		}
		if err := b.loadArchived(ctx, r, t, false); err != nil {
			return err
		}
		return b.loadArchived(ctx, r, t, true)
	})
}

// load measures one load on a new cluster.
func (b *Bench) load(ctx context.Context, r *Result, t periodicLoad) error {
	return b.withCluster(ctx, func(c *cluster) error {
		return c.underLoad(ctx, r, &t, func() error {
			row, err := c.measureLoad(ctx, t)
			r.Rows = append(r.Rows, row)
			if due := row.value("due"); due > 0 && row.value("missed") == due {
				r.note("%v: no call has arrived, so the delays mean nothing. "+
					"Is the scheduler paused, or can the members not reach --sink?", t)
			}
			return err
		})
	})
}

// underLoad starts a load, waits for the warmup, and calls do. A doubled call is noted in r.
func (c *cluster) underLoad(ctx context.Context, r *Result, t *periodicLoad, do func() error) error {
	s, release := c.bench.receiver.open()
	defer release()
	defer s.noteDoubled(r)
	if t.prepare != nil {
		if err := t.prepare(c, ctx); err != nil {
			return err
		}
	}
	bookings := 0
	if t.booked {
		bookings = t.jobs * int((warmup+c.bench.opts.Duration+bookedBeyond)/t.period)
	}
	t.sink = s
	c.bench.opts.Say("writing %d jobs that are due every %v", t.jobs, t.period)
	writing, err := c.timeToWrite(ctx, *t)
	if err != nil {
		return err
	}
	t.anchor = firstDue(writing + slowWrites(bookings))
	if _, _, err := c.put(ctx, 0, t.jobs, t.job); err != nil {
		return err
	}
	err = c.clients(ctx, bookings, func(ctx context.Context, i int) error {
		return c.book(ctx, jobName(i%t.jobs), i, t.anchor.Add(t.offset(i%t.jobs)+time.Duration(i/t.jobs)*t.period))
	})
	if err != nil {
		return err
	}
	if err := sleep(ctx, time.Until(t.anchor.Add(warmup))); err != nil {
		return err
	}
	return do()
}

// firstDue returns a common start time for jobs that are about to be written.
func firstDue(writing time.Duration) time.Time {
	return time.Now().Add(time.Second + writing).Truncate(time.Second)
}

// slowWrites returns how long n writes take on a slow cluster, at 500 per second.
func slowWrites(n int) time.Duration { return time.Duration(n) * time.Second / 500 }

// trialWrites is enough to show a cluster's speed, in a fraction of a second.
const trialWrites = 500

// timeToWrite returns the time to allow for writing a load's jobs. If they are many, it times the first ones, written
// so that they are not due, and adds a quarter. The warmup covers an estimate that is too low.
func (c *cluster) timeToWrite(ctx context.Context, t periodicLoad) (time.Duration, error) {
	if t.jobs <= 2*trialWrites {
		return slowWrites(t.jobs), nil
	}
	t.anchor = time.Now().AddDate(1, 0, 0)
	_, took, err := c.put(ctx, 0, trialWrites, t.job)
	estimate := took * time.Duration(t.jobs) / trialWrites
	return estimate + estimate/4, err
}

// failoverRate is the number of executions due per second during failovers.
const failoverRate = 200

// killPause is the time under load between the restart of one leader and the kill of the next.
const killPause = 3 * time.Second

func (b *Bench) failover(ctx context.Context, r *Result) error {
	return b.stopLeaders(ctx, r, "kill -9", func(_ context.Context, leader *live.Member) error {
		leader.Kill()
		return nil
	})
}

func (b *Bench) graceful(ctx context.Context, r *Result) error {
	return b.stopLeaders(ctx, r, "SIGTERM", func(ctx context.Context, leader *live.Member) error {
		return leader.Stop(ctx)
	})
}

// stopLeaders stops one leader after another, and restarts each.
func (b *Bench) stopLeaders(
	ctx context.Context, r *Result, how string, end func(context.Context, *live.Member) error,
) error {
	return b.withCluster(ctx, func(c *cluster) error {
		t := periodicLoad{jobs: failoverRate, period: time.Second, spread: true}
		return c.underLoad(ctx, r, &t, func() error {
			if _, _, err := c.put(ctx, t.jobs, t.jobs+b.opts.Idle, idle); err != nil {
				return err
			}
			from := time.Now()
			var gaps, waits []time.Duration
			var failed error
			for n := range b.opts.Kills {
				gap, wait, err := c.stopLeader(ctx, t, end)
				if err != nil {
					failed = err
					break
				}
				b.opts.Say("%s %d: gap %v, latest %v", how, n+1, gap, wait)
				gaps, waits = append(gaps, gap), append(waits, wait)
			}
			to := time.Now().Add(-time.Second)
			v := t.settle(ctx, from, to, lostAfter+gracePeriod)
			slices.Sort(gaps)
			slices.Sort(waits)
			r.add(fmt.Sprintf("%s of %d leaders, %d due a second, %d idle jobs",
				how, len(gaps), failoverRate, b.opts.Idle),
				millis("gap p50", quantile(gaps, .5)), millis("gap worst", quantile(gaps, 1)),
				millis("latest p50", quantile(waits, .5)), millis("latest worst", quantile(waits, 1)),
				count("due", v.due), count("lost", v.missed), count("doubled", t.sink.doubled()),
				Figure{"for", to.Sub(from).Seconds(), "s"})
			r.note("gap: from the signal to the first call that was due after it; latest: the worst lateness of calls due in the %v after the signal", failoverWindow)
			if v.missed > 0 || t.sink.doubled() > 0 {
				failed = errors.Join(failed, c.keepRecordings(r))
			}
			return failed
		})
	})
}

// lostAfter is the agent's default time until a silent attempt counts as lost.
const lostAfter = 30 * time.Second

// failoverWindow is how long after a leader stops lateness is attributed to that.
const failoverWindow = 5 * time.Second

func (c *cluster) stopLeader(
	ctx context.Context, t periodicLoad, end func(context.Context, *live.Member) error,
) (gap, wait time.Duration, err error) {
	leader, err := c.live.Ready(ctx)
	if err != nil {
		return 0, 0, err
	}
	signal := time.Now()
	if err := end(ctx, leader); err != nil {
		return 0, 0, err
	}
	if err := sleep(ctx, time.Until(signal.Add(failoverWindow))); err != nil {
		return 0, 0, err
	}
	v := t.settle(ctx, signal, signal.Add(failoverWindow-time.Second), stepTimeout)
	if v.missed == v.due {
		return 0, 0, fmt.Errorf("nothing was executed within %v after the leader stopped", time.Since(signal))
	}
	if _, err := c.up(ctx); err != nil {
		return 0, 0, err
	}
	return v.first.Sub(signal), quantile(v.lateness, 1), sleep(ctx, killPause)
}

// idle returns a job that will not be due during a measurement.
func idle(int) jobJSON {
	return jobJSON{
		"schedule": "0 0 4 1 1 *", "executor": "shell",
		"executor_config": map[string]string{"command": "true"},
	}
}

// writes measures how fast jobs are written, in steps that show the effect of existing jobs.
func (b *Bench) writes(ctx context.Context, r *Result) error {
	return b.withCluster(ctx, func(c *cluster) error {
		from := 0
		for _, to := range []int{1_000, 10_000} {
			b.opts.Say("writing jobs %d to %d with %d clients", from, to, b.opts.Clients)
			before := c.cpuUsage()
			took, all, err := c.put(ctx, from, to, idle)
			after := c.cpuUsage()
			if err != nil {
				return err
			}
			slices.Sort(took)
			r.add(fmt.Sprintf("jobs %d to %d", from, to), slices.Concat([]Figure{
				perSecond("written", float64(to-from)/all.Seconds()),
				millis("p50", quantile(took, .5)), millis("p99", quantile(took, .99)), count("clients", b.opts.Clients),
			}, after.since(before), after.each(before, to-from))...)
			from = to
		}
		return nil
	})
}

// The two clusters alternate in rounds so short that other load on this machine affects both alike. Each round is
// preceded by settle, for the load to become steady after the pause.
const (
	roundLength = 3 * time.Second
	settle      = 2 * time.Second
)

// recording measures the cost of recording with two clusters under the same load, one of which records.
func (b *Bench) recording(ctx context.Context, r *Result) error {
	return b.eachRate([]int{100, 1_000}, func(rate int) error {
		load := periodicLoad{jobs: rate, period: time.Second, spread: true}
		return b.with("recording", "0").withWorker(ctx, r, load, func(off *worker) error {
			return b.withWorker(ctx, r, load, func(on *worker) error {
				pair := []*worker{off, on}
				rounds := max(1, int(b.opts.Duration/(roundLength+settle)))
				for n := range rounds {
					for _, w := range pair {
						if err := w.work(ctx); err != nil {
							return err
						}
					}
					slices.Reverse(pair) // so that neither always follows the other
					b.opts.Say("%v, turn %d of %d: %.0f µs per execution, %.0f with recording",
						load, n+1, rounds, off.perExecution(), on.perExecution())
				}
				r.add(load.String(), Figure{"an execution", off.perExecution(), "µs"},
					Figure{"recorded", on.perExecution(), "µs"},
					Figure{"more", 100 * (on.perExecution()/off.perExecution() - 1), "%"},
					Figure{"recording", on.bytes / on.calls, "B/execution"},
					Figure{"64 MB last", 64 << 20 / on.bytes * on.elapsed.Minutes(), "min"})
				return nil
			})
		})
	})
}

// with returns a Bench whose clusters have one more setting.
func (b *Bench) with(key string, value any) *Bench {
	other := *b
	other.opts.Settings = map[string]any{key: value}
	maps.Copy(other.opts.Settings, b.opts.Settings)
	return &other
}

// worker is a cluster that runs in rounds, with the resources that it used in them.
type worker struct {
	*cluster
	rounds  []time.Duration // CPU time per execution, for each round
	calls   float64
	bytes   float64 // recorded by its leader
	elapsed time.Duration
}

// perExecution returns the CPU time per execution in microseconds. It is the median of all rounds, because other load
// on this machine may affect some.
func (w *worker) perExecution() float64 {
	return float64(median(w.rounds)) / float64(time.Microsecond)
}

// withWorker starts a cluster with a load, pauses its schedule, and calls do. Most missed executions are dropped,
// because catching up after a pause would take half the CPU time.
func (b *Bench) withWorker(ctx context.Context, r *Result, load periodicLoad, do func(*worker) error) error {
	return b.withCluster(ctx, func(c *cluster) error {
		err := c.call(ctx, c.leaderURL(ctx), "PUT", "/v1/cluster/config", map[string]string{"misfire_after": "1s"}, nil)
		if err != nil {
			return err
		}
		return c.underLoad(ctx, r, &load, func() error {
			w := &worker{cluster: c}
			if err := w.schedule(ctx, "pause"); err != nil {
				return err
			}
			return do(w)
		})
	})
}

func (w *worker) schedule(ctx context.Context, what string) error {
	return poll(ctx, func(ctx context.Context) error {
		return w.call(ctx, w.leaderURL(ctx), "POST", "/v1/schedule/"+what, nil, nil)
	})
}

// work runs one round, and measures it once the load is steady.
func (w *worker) work(ctx context.Context) error {
	if err := w.schedule(ctx, "resume"); err != nil {
		return err
	}
	if err := sleep(ctx, settle); err != nil {
		return err
	}
	leader := w.live.Leader(ctx)
	if leader == nil {
		return fmt.Errorf("no leader")
	}
	first, err := w.attemptCounts(ctx)
	if err != nil {
		return err
	}
	before, size := w.cpuUsage(), recordingSize(leader)
	if err := sleep(ctx, roundLength); err != nil {
		return err
	}
	after := w.cpuUsage()
	last, err := w.attemptCounts(ctx)
	if err != nil {
		return err
	}
	calls := last.succeeded - first.succeeded
	if calls == 0 {
		return fmt.Errorf("nothing ran for %v", roundLength)
	}
	w.rounds = append(w.rounds, time.Duration(float64(after.cluster-before.cluster)/calls))
	w.elapsed += after.at.Sub(before.at)
	w.calls += calls
	w.bytes += float64(recordingSize(leader) - size)
	return w.schedule(ctx, "pause")
}

// recordingSize returns the size of a member's recording in bytes.
func recordingSize(m *live.Member) (size int64) {
	_ = filepath.WalkDir(m.Recording(), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}
