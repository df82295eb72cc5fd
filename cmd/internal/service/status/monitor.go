package status

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The leader builds its status even if nobody asks. So it knows when a problem began and ended, and has stuck runs
// notified.

const (
	// monitorEvery is the least pause between two checks, and so the precision of a problem's start.
	monitorEvery = 10 * time.Second

	// monitorTimeout bounds a check. The next one sends the reports that are left.
	monitorTimeout = time.Minute
)

// Monitor checks the cluster regularly while this member leads, until the context of the member's client ends.
func (r *Reporter) Monitor(c *gateway.Client, log *slog.Logger) {
	var links sync.WaitGroup
	defer links.Wait()
	links.Go(func() { r.monitorLinks(c) })
	for pause := monitorEvery; ; {
		select {
		case <-c.Context().Done():
			return
		case <-time.After(pause):
		}
		began := time.Now()
		if r.member.Leader() != r.self {
			r.monitored.Store(nil)
			r.starts.forget(began.Add(-monitorTimeout))
		} else if err := r.checkOnce(c); err != nil {
			log.Debug("cannot check the cluster's status", "error", err)
		}
		pause = min(max(monitorEvery, scanRest*time.Since(began)), monitorTimeout)
	}
}

func (r *Reporter) checkOnce(c *gateway.Client) error {
	ctx, cancel := context.WithTimeout(c.Context(), monitorTimeout)
	defer cancel()
	c = c.WithContext(ctx)
	began := time.Now()
	linksKnown := r.brokenLinks.Load() != nil
	var v survey
	s := r.collect(c, nil, func(c *gateway.Client, s *api.Status) (err error) {
		v, err = r.survey(c, "")
		v.addTotals(s)
		v.addProblems(s)
		return err
	})
	r.settle(c, &s)
	r.monitored.Store(&s.Findings)
	if s.JobsUnknown {
		return errors.New("the state of jobs is unknown")
	}
	err := r.reportStuck(c, v)
	r.starts.forget(began)
	return errors.Join(err, r.endAcknowledgements(c, linksKnown))
}

// reportStuck has the stuck runs notified. A wait must have been in vain for a while, since a job may be disabled only
// for a deployment.
func (r *Reporter) reportStuck(c *gateway.Client, v survey) error {
	var due []*orrerypb.Stuck
	for _, k := range v.concerns {
		if k.Unreported && (k.Stuck.GetAwaited() == "" || v.now.Sub(r.startOf(k.Concern, v.now)) > attention.LongWait) {
			due = append(due, k.Stuck)
		}
	}
	for _, why := range due {
		if err := c.ReportStuck(why); err != nil {
			return err
		}
	}
	return nil
}

// endAcknowledgements ends those that have expired, and those without a duration whose problem is over. A new leader
// cannot tell whether a broken link is repaired until it has tried the links, which linksKnown reports.
func (r *Reporter) endAcknowledgements(c *gateway.Client, linksKnown bool) error {
	known, err := c.KnownProblems()
	for _, id := range slices.Sorted(maps.Keys(known)) {
		a := known[id].GetAcknowledgement()
		t, _ := topicOf(api.Finding{ID: id})
		over := !r.starts.has(id) && (t != brokenLink || linksKnown)
		if time.Now().UnixNano() >= a.GetUntilNs() || (!a.GetLasting() && over) {
			err = errors.Join(err, c.ForgetProblem(known[id]))
		}
	}
	return err
}

// MeasureProblems reports, on the leader, the findings of its latest check.
func (r *Reporter) MeasureProblems(set func(name, help string, counter bool, value float64, labels ...string)) {
	all := r.monitored.Load()
	if all == nil || r.member.Leader() != r.self {
		return
	}
	for _, f := range *all {
		value := 1.0
		if f.Acknowledged != nil {
			value = 0
		}
		t, name := topicOf(f)
		set("orrery_problem",
			"1 for each problem that is not in a job's attention, 0 once it is acknowledged; only on the leader.",
			false, value, "topic", t.name, "subject", name)
	}
}
