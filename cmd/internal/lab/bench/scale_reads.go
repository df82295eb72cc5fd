//go:build linux

package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// readFor is how long a read is repeated. It spans several due times of the ticking job. Only tests change it.
var readFor = 2500 * time.Millisecond

// timedRead is a GET, with its Accept-Encoding.
type timedRead struct {
	name, path, encoding string
	once                 bool // only the first one is of interest
}

// timeReads measures each kind of read on the leader. One that fails is noted: the others still tell something.
func (s *scaleRun) timeReads(ctx context.Context) error {
	hour := time.Now().UTC().Add(time.Hour).Format(time.RFC3339)
	for _, read := range []timedRead{
		{"first search", "/v1/jobs?_start=0&_end=50&search=nightly", "gzip", true},
		{"search", "/v1/jobs?_start=0&_end=50&search=" + jobName(s.size/2), "gzip", false},
		{"page of 100", "/v1/jobs?_start=0&_end=100", "gzip", false},
		{"late page of 100", fmt.Sprintf("/v1/jobs?_start=%d&_end=%d", max(0, s.size-100), s.size), "gzip", false},
		{"page by last run", "/v1/jobs?_start=0&_end=50&_sort=last_run&_order=DESC", "gzip", false},
		{"first upcoming hour", "/v1/upcoming?step=1m&to=" + hour, "gzip", true},
		{"upcoming day", "/v1/upcoming", "gzip", false},
		{"list all", "/v1/jobs", "identity", false},
		{"list all, packed", "/v1/jobs", "gzip", false},
	} {
		s.bench.opts.Say("reading: %s", read.name)
		leader := s.leaderURL(ctx)
		var took time.Duration
		var failed error
		delay, err := s.delayDuring(ctx, func() { took, failed = s.repeat(ctx, leader, read) })
		if err != nil {
			return fmt.Errorf("%s: %w", read.name, err)
		}
		if failed != nil {
			s.result.note("%d jobs: %s failed after %.1f s: %v", s.size, read.name, took.Seconds(), failed)
		} else {
			s.add(millis(read.name, took))
		}
		s.add(millis(read.name+": delay", delay))
	}
	m, err := s.metrics(ctx, s.leaderURL(ctx))
	s.add(mebibytes("leader after reads", m["process_resident_memory_bytes"]))
	return err
}

// repeat returns the median time of a read, or the time of the one that has failed.
func (s *scaleRun) repeat(ctx context.Context, member string, read timedRead) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var took []time.Duration
	for first := time.Now(); len(took) == 0 || (!read.once && time.Since(first) < readFor); {
		began := time.Now()
		err := s.transfer(ctx, "GET", member+read.path, header("Accept-Encoding", read.encoding), nil, io.Discard)
		if err != nil {
			return time.Since(began), err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return quantile(took, .5), nil
}

// headStart is how long before a due time a disturbance begins, so that even a short one meets it.
const headStart = 10 * time.Millisecond

// delayDuring returns the worst delay of the ticking job from when disturb is called until it has returned.
func (s *scaleRun) delayDuring(ctx context.Context, disturb func()) (worst time.Duration, err error) {
	from := time.Now().Add(time.Second + headStart).Truncate(time.Second)
	if err := sleep(ctx, time.Until(from.Add(-headStart))); err != nil {
		return 0, err
	}
	disturb()
	to := time.Now().Add(time.Second)
	err = pollEvery(ctx, 50*time.Millisecond, slowStepTimeout, func(context.Context) (err error) {
		worst, err = s.tick.worstDelay(from, to)
		return err
	})
	return worst, err
}

// worstDelay returns the longest time from a due time in [from, to) until a call for it. A due time that was skipped
// counts until the call for a later one. The load must have one job.
func (t periodicLoad) worstDelay(from, to time.Time) (worst time.Duration, err error) {
	for key := range t.dues(from, to) {
		due := time.Unix(0, key.due)
		called := t.evaluate(due, time.Now()).first
		if called.IsZero() {
			return 0, errors.New("the job that is due each second no longer runs")
		}
		worst = max(worst, called.Sub(due))
	}
	return worst, nil
}
