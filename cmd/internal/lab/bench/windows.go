//go:build linux

package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"
)

// A load is sampled every sampleEvery, which is the period of bursts, so that no sample coincides with one. A window
// of 10 s has enough calls for a p99, and still shows a stall that the whole would hide.
const (
	sampleEvery      = 5 * time.Second
	samplesPerWindow = 2
)

// sample is what a cluster has used up to an instant.
type sample struct {
	cpuUsage
	accepted
	memory float64 // the leader's resident bytes
}

// measureLoad measures a load that is running. After an error, the row covers the time until the last sample.
func (c *cluster) measureLoad(ctx context.Context, t periodicLoad) (Row, error) {
	samples, err := c.sampleLoad(ctx, t)
	if len(samples) < 2 {
		return Row{At: t.String()}, err
	}
	first, last := samples[0], samples[len(samples)-1]
	grace := gracePeriod
	if ctx.Err() != nil { // calls that are on their way are not missed
		ctx, grace = context.WithoutCancel(ctx), afterInterrupt
	}
	v := t.settle(ctx, first.at, last.at, grace)
	m := measuredLoad{t, samples, t.sink.arrivals()}
	return m.row(v), err
}

// afterInterrupt is how long each remaining step may take after Ctrl-C.
const afterInterrupt = time.Second

// sampleLoad takes samples from now until the duration has passed or ctx is done, and reports progress.
func (c *cluster) sampleLoad(ctx context.Context, t periodicLoad) (samples []sample, err error) {
	leaderMemory := c.leaderMemory(ctx)
	take := func(ctx context.Context) error {
		s := sample{accepted: c.bench.receiver.accepted(), cpuUsage: c.cpuUsage()}
		memory, err := leaderMemory(ctx)
		if err != nil {
			return err
		}
		s.memory = memory
		samples = append(samples, s)
		c.sayProgress(t, samples[0].at, s)
		return nil
	}
	err = take(ctx)
	for elapsed := time.Duration(0); err == nil && elapsed < c.bench.opts.Duration; {
		elapsed = min(elapsed+sampleEvery, c.bench.opts.Duration)
		err = sleep(ctx, time.Until(samples[0].at.Add(elapsed)))
		if err == nil {
			err = take(ctx)
		}
	}
	if ctx.Err() != nil {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterInterrupt)
		defer cancel()
		_ = take(last) // the earlier samples suffice
	}
	return samples, err
}

// leaderMemory returns a function that reads the resident bytes of the current leader. It asks the kernel if it can:
// to parse the metrics of thousands of jobs would delay their calls.
func (c *cluster) leaderMemory(ctx context.Context) func(context.Context) (float64, error) {
	if c.live != nil {
		if m := c.live.Leader(ctx); m != nil {
			return func(context.Context) (float64, error) { return residentBytes(m.PID()) }
		}
	}
	url := c.leaderURL(ctx)
	return func(ctx context.Context) (float64, error) {
		m, err := c.metrics(ctx, url)
		return m["process_resident_memory_bytes"], err
	}
}

func residentBytes(pid int) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, fmt.Errorf("the leader has ended: %w", err)
	}
	var size, resident int
	_, err = fmt.Sscan(string(text), &size, &resident)
	return float64(resident * os.Getpagesize()), err
}

// sayProgress reports only on recent calls, so its cost does not grow.
func (c *cluster) sayProgress(t periodicLoad, began time.Time, s sample) {
	to := s.at.Add(-time.Second)
	v := t.evaluate(to.Add(-sampleEvery), to)
	c.bench.opts.Say("%v: %.0f of %.0f s, now p50 %v, p99 %v, %d missing after a second, leader %.0f MiB",
		t, s.at.Sub(began).Seconds(), c.bench.opts.Duration.Seconds(),
		quantile(v.lateness, .5).Round(time.Millisecond), quantile(v.lateness, .99).Round(time.Millisecond),
		v.missed, s.memory/(1<<20))
}

// measuredLoad is a load whose measurement has ended.
type measuredLoad struct {
	periodicLoad
	samples  []sample // at least two
	arrivals instants
}

// row returns all figures. v is the tally from the first sample to the last.
func (m measuredLoad) row(v tally) Row {
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	executed := float64(m.arrivals.between(first.at, last.at)) / last.at.Sub(first.at).Seconds()
	executed = min(executed, float64(v.due)/last.at.Sub(first.at).Seconds()) // any more were left from the warmup
	row := Row{At: m.String(), Summary: []Row{{At: "whole", Figures: m.figures(first, last, v)}}}
	row.Figures = slices.Concat([]Figure{perSecond("executed", executed)}, v.delays(), []Figure{
		count("doubled", m.sink.doubled()),
		mebibytes("leader at first", first.memory),
		mebibytes("in the middle", m.samples[len(m.samples)/2].memory),
		mebibytes("at last", last.memory),
	}, last.since(first.cpuUsage))
	if windows := m.windows(); len(windows) > 1 {
		row.Windows = windows
		row.Summary = append(row.Summary, summarize(windows)...)
	}
	return row
}

// windows divides the load into windows. A remaining sample belongs to the last one.
func (m measuredLoad) windows() []Row {
	began := m.samples[0].at
	windows := make([]Row, (len(m.samples)-1)/samplesPerWindow)
	for i := range windows {
		from, to := m.samples[i*samplesPerWindow], m.samples[(i+1)*samplesPerWindow]
		if i == len(windows)-1 {
			to = m.samples[len(m.samples)-1]
		}
		windows[i] = Row{
			At:      fmt.Sprintf("%.0f to %.0f s", from.at.Sub(began).Seconds(), to.at.Sub(began).Seconds()),
			Figures: m.figures(from, to, m.evaluate(from.at, to.at)),
		}
	}
	return windows
}

// figures describes the time between two samples: the delays of the calls that were due in it, the CPU time for each
// that arrived in it, and the memory at its end. For each figure, more is worse.
func (m measuredLoad) figures(from, to sample, v tally) []Figure {
	figures := []Figure{millis("p50", quantile(v.lateness, .5)), millis("p99", quantile(v.lateness, .99))}
	figures = append(figures, to.each(from.cpuUsage, m.arrivals.between(from.at, to.at))...)
	figures = append(figures,
		mebibytes("leader", to.memory),
		count("missed", v.missed),
		count("connections", to.connections-from.connections),
	)
	if m.sink.call.Secure() {
		figures = append(figures, count("full handshakes", to.full-from.full), count("resumed", to.resumed-from.resumed))
	}
	return figures
}

// summarize returns the first and the last window, and the worst value of each figure in any window.
func summarize(windows []Row) []Row {
	worst := Row{At: "worst window", Figures: slices.Clone(windows[0].Figures)}
	for _, w := range windows {
		for i, f := range worst.Figures {
			worst.Figures[i].Value = max(f.Value, w.value(f.Name))
		}
	}
	return []Row{
		{At: "first window", Figures: windows[0].Figures},
		{At: "last window", Figures: windows[len(windows)-1].Figures},
		worst,
		{At: "worst ÷ first", Figures: worst.dividedBy(windows[0])},
	}
}
