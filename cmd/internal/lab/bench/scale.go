//go:build linux

package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// scale measures clusters with many daily jobs, and one that is due each second.
func (b *Bench) scale(ctx context.Context, r *Result) error {
	r.tall = true
	untimed, client := *b, *b.http
	client.Timeout = 0 // each step has its own limit
	untimed.http = &client
	for _, jobs := range b.opts.Jobs {
		r.add(fmt.Sprintf("%d jobs", jobs))
		err := untimed.withCluster(ctx, func(c *cluster) error {
			return (&scaleRun{cluster: c, size: jobs, result: r}).measure(ctx)
		})
		if err != nil {
			return err
		}
	}
	r.note("written, disk: for the last jobs, at most %d, which clients write one by one; disk is the leader's, scaled to %[1]d jobs", writtenSingly)
	r.note("reads: the median of those that begin within %v; delay: the worst of the job that is due each second, meanwhile", readFor)
	return nil
}

// writtenSingly is how many jobs are written one by one. Those before them are uploaded in files, which is faster. Only
// tests change it.
var writtenSingly = 100_000

// slowStepTimeout limits steps whose time grows with the state.
const slowStepTimeout = 30 * time.Minute

// scaleRun is the measurement of one cluster. It adds its figures to the last row of the result.
type scaleRun struct {
	*cluster
	size   int // the number of jobs, including the ticking one
	result *Result
	tick   periodicLoad // job 0, which is due each second
}

func (s *scaleRun) add(figures ...Figure) {
	row := &s.result.Rows[len(s.result.Rows)-1]
	row.Figures = append(row.Figures, figures...)
}

func (s *scaleRun) measure(ctx context.Context) error {
	sink, release := s.bench.receiver.open()
	defer release()
	s.tick = periodicLoad{jobs: 1, period: time.Second, anchor: firstDue(slowWrites(1)), sink: sink}
	s.add(millis("first leader", s.startup))
	for _, step := range []func(context.Context) error{
		s.write, s.timeReads, s.takeOver, s.coldStart, s.backUpAndRestore,
	} {
		ctx, cancel := context.WithTimeout(ctx, slowStepTimeout)
		err := step(ctx)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// daily returns the i-th job, which is due once a day: at one of 720 minutes, from six hours after the start.
func (s *scaleRun) daily(i int) jobJSON {
	j, due := idle(i), s.tick.anchor.UTC().Add(6*time.Hour+time.Duration(i%720)*time.Minute)
	j["schedule"] = fmt.Sprintf("0 %d %d * * *", due.Minute(), due.Hour())
	j["timezone"] = "UTC"
	return j
}

// write writes all jobs.
func (s *scaleRun) write(ctx context.Context) error {
	if _, _, err := s.put(ctx, 0, 1, s.tick.job); err != nil {
		return err
	}
	defer s.showProgress(ctx)()
	from := max(1, s.size-writtenSingly)
	if err := s.upload(ctx, 1, from, s.daily); err != nil {
		return err
	}
	leader, err := s.live.Ready(ctx)
	if err != nil {
		return err
	}
	before, unknown := diskWritten(leader)
	_, took, err := s.put(ctx, from, s.size, s.daily)
	if err != nil {
		return err
	}
	if after, err := diskWritten(leader); errors.Join(unknown, err) != nil {
		s.result.note("%d jobs: the disk was not measured: %v", s.size, errors.Join(unknown, err))
	} else if n := float64(s.size - from); n > 0 {
		s.add(perSecond("written", n/took.Seconds()), mebibytes("disk", (after-before)*float64(writtenSingly)/n))
	}
	m, err := s.metrics(ctx, leader.URL())
	s.add(mebibytes("leader as written", m["process_resident_memory_bytes"]))
	return err
}

// diskWritten returns how many bytes a member's agent has sent to the disk.
func diskWritten(m *live.Member) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", m.PID()))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes: ")
	number, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(number, 64)
}

// showProgress reports the number of jobs every five seconds, until stop is called.
func (s *scaleRun) showProgress(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	s.bench.opts.Say("writing %d jobs", s.size)
	go func() {
		defer close(done)
		for began := time.Now(); sleep(ctx, 5*time.Second) == nil; {
			if n, err := s.countJobs(ctx); err == nil {
				s.bench.opts.Say("%d of %d jobs after %.0f s", n, s.size, time.Since(began).Seconds())
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// takeOver kills the leader, and measures the time until the ticking job runs again.
func (s *scaleRun) takeOver(ctx context.Context) error {
	if len(s.live.Servers()) < 3 {
		return nil
	}
	s.bench.opts.Say("killing the leader")
	leader, err := s.live.Ready(ctx)
	if err != nil {
		return err
	}
	delay, err := s.delayDuring(ctx, leader.Kill)
	if err == nil {
		s.add(millis("killed leader: delay", delay))
	}
	return err
}

// coldStart kills all servers, and measures the time until a leader answers again.
func (s *scaleRun) coldStart(ctx context.Context) error {
	s.bench.opts.Say("restarting all servers")
	for _, m := range s.live.Servers() {
		m.Kill()
	}
	took, err := s.upWithin(ctx, slowStepTimeout)
	if err != nil {
		return err
	}
	s.add(millis("cold start", took))
	leader := s.leaderURL(ctx)
	if err := s.call(ctx, leader, "GET", "/debug/pprof/heap?gc=1", nil, nil); err != nil {
		return err
	}
	m, err := s.metrics(ctx, leader)
	s.add(
		mebibytes("leader after it", m["process_resident_memory_bytes"]),
		mebibytes("its live heap", m["go_memstats_heap_alloc_bytes"]),
	)
	return err
}

// backUpAndRestore saves a snapshot, restores it, and waits until the cluster answers with all jobs.
func (s *scaleRun) backUpAndRestore(ctx context.Context) error {
	s.bench.opts.Say("saving a snapshot")
	var snapshot bytes.Buffer
	began := time.Now()
	if err := s.transfer(ctx, "GET", s.leaderURL(ctx)+"/v1/snapshot", nil, nil, &snapshot); err != nil {
		return err
	}
	s.add(millis("backup", time.Since(began)), mebibytes("its size", float64(snapshot.Len())))
	s.bench.opts.Say("restoring it")
	began = time.Now()
	err := s.transfer(ctx,
		"POST",
		s.leaderURL(ctx)+"/v1/snapshot",
		header("Content-Type", "application/octet-stream"),
		&snapshot,
		io.Discard,
	)
	if err != nil {
		return err
	}
	if _, err := s.upWithin(ctx, slowStepTimeout); err != nil {
		return err
	}
	s.add(millis("restore", time.Since(began)))
	return s.expectJobs(ctx, s.size)
}
