//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// jobsPage is the request of the web interface's list of jobs.
const jobsPage = "/v1/jobs?_start=0&_end=50&fields=name,tags,displayname,schedule,schedule_brief,timezone,owner," +
	"disabled,status,next,paused_by,paused_from,pause_cause,last_success,last_error,labels,scope,metadata,executor," +
	"recent,running,waiting,attention"

// timedReads is how often a read is timed. Only tests change it.
var timedReads = 7

// readPause is the time between two reads of a kind. It is longer than a member keeps an overview.
const readPause = 1100 * time.Millisecond

// failed times the requests of the pages that a person opens first, after each of many jobs has run once.
func (b *Bench) failed(ctx context.Context, r *Result) error {
	return b.eachRate([]int{10_000}, func(jobs int) error {
		var rows []Row
		for _, does := range []behavior{answers, fails} {
			err := b.withService(ctx, does, func(c *cluster, s service) error {
				if err := c.runEachOnce(ctx, s, jobs); err != nil {
					return err
				}
				figures, err := c.timePages(ctx)
				rows = append(rows, Row{At: fmt.Sprintf("the host of %d jobs %s", jobs, does), Figures: figures})
				return err
			})
			if err != nil {
				return err
			}
		}
		r.Rows = append(r.Rows, rows[0], rows[1], Row{At: "fails ÷ answers", Figures: rows[1].dividedBy(rows[0])})
		return nil
	})
}

// runEachOnce writes jobs that call a service, runs each, and waits until all have ended.
func (c *cluster) runEachOnce(ctx context.Context, s service, jobs int) error {
	c.bench.opts.Say("writing and running %d jobs", jobs)
	if _, _, err := c.put(ctx, 0, jobs, s.job); err != nil {
		return err
	}
	err := c.clients(ctx, jobs, func(ctx context.Context, i int) error {
		return c.call(ctx, c.url(i), "POST", "/v1/jobs/"+jobName(i)+"/run", nil, nil)
	})
	if err != nil {
		return err
	}
	return c.awaitIdle(ctx)
}

// awaitIdle waits until no execution is open.
func (c *cluster) awaitIdle(ctx context.Context) error {
	leader := c.leaderURL(ctx)
	return pollEvery(ctx, 20*time.Millisecond, stepTimeout, func(ctx context.Context) error {
		var open []struct{}
		err := c.call(ctx, leader, "GET", "/v1/executions?limit=1&state=queued,running&consistent=true", nil, &open)
		if err == nil && len(open) > 0 {
			return errors.New("executions are still open")
		}
		return err
	})
}

// timePages returns the median time of each request on the leader.
func (c *cluster) timePages(ctx context.Context) (figures []Figure, err error) {
	reads := []timedRead{
		{name: "Jobs", path: jobsPage},
		{name: "overview", path: "/v1/overview"},
		{name: "a job", path: "/v1/attention?job=" + jobName(0)},
	}
	leader := c.leaderURL(ctx)
	took := make([][]time.Duration, len(reads))
	for range timedReads {
		if err := sleep(ctx, readPause); err != nil {
			return nil, err
		}
		for i, read := range reads {
			began := time.Now()
			if err := c.transfer(ctx, "GET", leader+read.path, nil, nil, io.Discard); err != nil {
				return nil, err
			}
			took[i] = append(took[i], time.Since(began))
		}
	}
	for i, read := range reads {
		figures = append(figures, millis(read.name, median(took[i])))
	}
	return figures, nil
}

// owed measures how the cost of a job's executions grows with the number of its failures that are still owed.
func (b *Bench) owed(ctx context.Context, r *Result) error {
	for _, does := range []behavior{answers, fails} {
		var first Row
		err := b.eachRate([]int{100, 1_000}, func(runs int) error {
			return b.withService(ctx, does, func(c *cluster, s service) error {
				figures, err := c.runForCustomers(ctx, s, runs)
				row := Row{At: fmt.Sprintf("%d executions whose host %s", runs, does), Figures: figures}
				row.addRatio("÷ fewest", "CPU", first)
				row.addRatio("÷ fewest, again", "CPU again", first)
				r.Rows = append(r.Rows, row)
				if first.At == "" {
					first = row
				}
				return err
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// runForCustomers runs one job for each of some customers, and then for each again. It returns the cluster's CPU time
// for both passes.
func (c *cluster) runForCustomers(ctx context.Context, s service, customers int) (figures []Figure, err error) {
	invoice := s.job(0)
	invoice["name"] = "invoice"
	invoice["params"] = jobJSON{"customer": jobJSON{"type": "number"}}
	err = poll(ctx, func(ctx context.Context) error { // the cluster may have no leader yet
		return c.call(ctx, c.url(0), "POST", "/v1/jobs", invoice, nil)
	})
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"CPU", "CPU again"} {
		c.bench.opts.Say("running a job for %d customers", customers)
		before := c.cpuUsage()
		err := c.clients(ctx, customers, func(ctx context.Context, i int) error {
			return c.call(ctx, c.url(i), "POST", "/v1/jobs/invoice/run", jobJSON{"customer": i}, nil)
		})
		if err == nil {
			err = c.awaitIdle(ctx)
		}
		if err != nil {
			return figures, err
		}
		figures = append(figures, millis(name, c.cpuUsage().cluster-before.cluster))
	}
	return figures, nil
}
