//go:build linux

package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// workerTags place a job on the worker of a started cluster.
var workerTags = map[string]string{"bench": "worker"}

// haystack is a job in which each output has one line to find.
type haystack struct {
	runs  int
	items int // of each run; 0: it has none
}

func (h haystack) outputs() int { return h.runs * max(1, h.items) }

func (h haystack) name() string {
	if h.items > 0 {
		return fmt.Sprintf("%d-items", h.items)
	}
	return fmt.Sprintf("%d-runs", h.runs)
}

func (h haystack) job() jobJSON {
	// The line is not among the last 1 KiB, which the record keeps, and the rest does not compress to nothing.
	const command = "echo needle; od -An -tx8 -N1024 /dev/urandom"
	j := jobJSON{"name": h.name(), "schedule": "@manually", "command": command, "tags": workerTags}
	if h.items > 0 {
		j["each"] = h.items
	}
	return j
}

// searchRounds is how often each search is timed.
const searchRounds = 3

func (b *Bench) search(ctx context.Context, r *Result) error {
	return b.searchIn(ctx, r, haystack{runs: 300}, haystack{runs: 1, items: 100}, haystack{runs: 1, items: 1000})
}

// searchIn searches the output of items while the state and their worker have them, and then all output once only the
// archive has it.
func (b Bench) searchIn(ctx context.Context, r *Result, runs haystack, items ...haystack) error {
	r.note("requests, read: from the bucket, in the first search; took, CPU of the agents: medians of %d", searchRounds)
	s := &bucket{}
	if err := s.start(); err != nil {
		return err
	}
	defer s.server.Close()
	b.opts.Archive = true
	b.worker = true
	all := append([]haystack{runs}, items...)
	return b.withCluster(ctx, func(c *cluster) error {
		if err := c.setArchive(ctx, s); err != nil {
			return err
		}
		for _, h := range all {
			if err := c.fillHaystack(ctx, h); err != nil {
				return err
			}
		}
		if err := c.measureSearches(ctx, r, s, "in the state", items); err != nil {
			return err
		}
		if err := c.leaveToArchive(ctx, all); err != nil {
			return err
		}
		return c.measureSearches(ctx, r, s, "archived", all)
	})
}

// fillHaystack runs a job, and has its rows written to a separate file: no search then gains from an earlier one.
func (c *cluster) fillHaystack(ctx context.Context, h haystack) error {
	c.bench.opts.Say("running %s", h.name())
	if err := c.call(ctx, c.url(0), "POST", "/v1/jobs", h.job(), nil); err != nil {
		return err
	}
	if err := c.runJob(ctx, h.name(), h.runs); err != nil {
		return err
	}
	if err := c.call(ctx, c.url(0), "POST", "/v1/archive/flush", nil, nil); err != nil {
		return err
	}
	return poll(ctx, func(ctx context.Context) error {
		var a api.Archive
		err := c.call(ctx, c.url(0), "GET", "/v1/archive", nil, &a)
		if a.Flushing {
			return errors.New("the archive is still being written")
		}
		return err
	})
}

// leaveToArchive removes the jobs and the worker, which first sends its output.
func (c *cluster) leaveToArchive(ctx context.Context, all []haystack) error {
	for _, h := range all {
		if err := c.call(ctx, c.url(0), "DELETE", "/v1/jobs/"+h.name(), nil, nil); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return c.live.Members()[c.bench.opts.Servers].Leave(ctx)
}

func (c *cluster) measureSearches(ctx context.Context, r *Result, s *bucket, where string, all []haystack) error {
	for _, h := range all {
		c.bench.opts.Say("searching %s, %s", h.name(), where)
		var took, cpu []time.Duration
		var read []traffic
		s.takeTraffic()
		for range searchRounds {
			before := c.cpuUsage()
			if err := c.grep(ctx, h); err != nil {
				return err
			}
			after := c.cpuUsage()
			took = append(took, after.at.Sub(before.at))
			cpu = append(cpu, after.cluster-before.cluster)
			read = append(read, s.takeTraffic())
		}
		r.add(h.name()+", "+where,
			count("requests", read[0].requests), count("for rows", read[0].ofFiles),
			count("for output", read[0].ofOutput), mebibytes("read", float64(read[0].bytes)),
			millis("took", median(took)), millis("CPU", median(cpu)))
	}
	return nil
}

// grep searches with the command line of the members' program, and fails unless that finds every line.
func (c *cluster) grep(ctx context.Context, h haystack) error {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, c.bench.opts.Program, "logs", h.name(), "--grep", "needle", "--addr", c.url(0))
	cmd.Env = []string{"HOME=" + c.live.Dir} // without the user's token and logins
	cmd.Stderr = &stderr
	found, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("search %s: %w: %s", h.name(), err, &stderr)
	}
	if n := bytes.Count(found, []byte("\n")); n != h.outputs() {
		return fmt.Errorf("search %s: found %d lines, expected %d: %s", h.name(), n, h.outputs(), &stderr)
	}
	return nil
}
