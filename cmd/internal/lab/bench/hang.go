//go:build linux

package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// healthyCalls is how many jobs call the receiver each second while the service hangs.
const healthyCalls = 20

// hang measures healthy jobs beside many that call one service. All skip a due time while they still run or wait, so a
// start that is a second late shows as a miss.
func (b *Bench) hang(ctx context.Context, r *Result) error {
	return b.eachRate([]int{10_000}, func(callers int) error {
		for _, does := range []behavior{answers, hangs} {
			err := b.withService(ctx, does, func(c *cluster, s service) error {
				label := fmt.Sprintf("the host of %d jobs %s", callers, does)
				return c.measureBesideCallers(ctx, r, label, s, callers)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *cluster) measureBesideCallers(ctx context.Context, r *Result, label string, s service, callers int) error {
	starts := filepath.Join(c.live.Dir, "starts")
	command := jobJSON{"name": "command", "schedule": "@every 1s", "concurrency": "forbid", "command": "date +%s%N >>'" + starts + "'"}
	healthy := periodicLoad{jobs: healthyCalls, period: time.Second, spread: true, skips: true, label: label}
	healthy.prepare = func(c *cluster, ctx context.Context) error {
		c.bench.opts.Say("writing %d jobs that are due every %v", callers, callTimeout)
		load := periodicLoad{jobs: callers, period: callTimeout, spread: true, anchor: firstDue(slowWrites(callers) / 4)}
		_, _, err := c.put(ctx, healthyCalls, healthyCalls+callers, func(i int) jobJSON {
			j := s.job(i)
			j["schedule"] = "@every " + load.period.String()
			j["starts_at"] = load.anchor.Add(load.offset(i - healthyCalls)).UTC().Format(time.RFC3339Nano)
			j["concurrency"] = "forbid"
			return j
		})
		if err != nil {
			return err
		}
		return c.call(ctx, c.url(0), "POST", "/v1/jobs", command, nil)
	}
	return c.underLoad(ctx, r, &healthy, func() error {
		from := time.Now()
		samples, err := c.sampleLoad(ctx, healthy)
		if err != nil {
			return err
		}
		last := samples[len(samples)-1]
		calls := healthy.settle(ctx, from, last.at, callTimeout)
		gap, err := longestGap(starts, from, last.at)
		figures := append([]Figure{millis("command's longest gap", gap)}, calls.delays()...)
		r.add(label, append(figures, last.since(samples[0].cpuUsage)...)...)
		return err
	})
}

// longestGap returns the longest time between from and to without a start. The file has a line for each start, in Unix
// nanoseconds.
func longestGap(file string, from, to time.Time) (longest time.Duration, err error) {
	text, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		return 0, err
	}
	previous := from
	for line := range strings.FieldsSeq(string(text)) {
		ns, err := strconv.ParseInt(line, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read the command's starts: %w", err)
		}
		if start := time.Unix(0, ns); start.After(previous) && start.Before(to) {
			longest = max(longest, start.Sub(previous))
			previous = start
		}
	}
	return max(longest, to.Sub(previous)), nil
}
