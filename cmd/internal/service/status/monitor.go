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
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The leader builds its status even if nobody asks. So it knows when a problem began and ended, has stuck runs notified,
// and sends alerts.

const (
	// monitorEvery is the least pause between two checks, and so the precision of a problem's start.
	monitorEvery = 10 * time.Second

	// promptAfter is the least pause before a check that a failure or a recovery calls for.
	promptAfter = time.Second

	// monitorTimeout bounds a check. The next one sends the reports that are left.
	monitorTimeout = time.Minute
)

// Monitor checks the cluster regularly while this member leads, until the context of the member's client ends. alerts is nil
// unless the member is a server.
func (r *Reporter) Monitor(c *gateway.Client, alerts Alerts, log *slog.Logger) {
	var links sync.WaitGroup
	defer links.Wait()
	links.Go(func() { r.monitorLinks(c) })
	if alerts == nil {
		alerts = noAlerts{}
	}
	for rest := time.Duration(0); awaitCheck(c, rest, alerts.Changed()); {
		began := time.Now()
		err := alerts.Follow(c.Context(), r.leaderless())
		if r.member.Leader() == r.self {
			err = errors.Join(err, r.checkOnce(c, alerts))
		} else {
			r.monitored.Store(nil)
			r.starts.forget(began.Add(-monitorTimeout))
			err = errors.Join(err, alerts.Lead(c.Context(), nil))
		}
		if err != nil {
			log.Debug("cannot check the cluster's status", "error", err)
		}
		rest = 0 // without the leadership, a check was slow because it waited, and the next one may have to report that
		if r.member.Leader() == r.self {
			rest = min(scanRest*time.Since(began), monitorTimeout)
		}
	}
}

// awaitCheck waits until the next check is due, but at least for rest. It reports false if the client's context ends first.
func awaitCheck(c *gateway.Client, rest time.Duration, changed <-chan struct{}) bool {
	regular := time.After(max(monitorEvery, rest))
	select {
	case <-c.Context().Done():
		return false
	case <-time.After(max(promptAfter, rest)):
	}
	select {
	case <-c.Context().Done():
		return false
	case <-regular:
	case <-changed:
	}
	return true
}

func (r *Reporter) checkOnce(c *gateway.Client, alerts Alerts) error {
	ctx, cancel := context.WithTimeout(c.Context(), monitorTimeout)
	defer cancel()
	fateOf := fates{c}.of // it is called after this check
	c = c.WithContext(ctx)
	began := time.Now()
	linksKnown := r.brokenLinks.Load() != nil
	var v survey
	s := r.collect(c, nil, func(c *gateway.Client, s *api.Status) (err error) {
		v, err = r.survey(c, focus{})
		v.addTotals(s)
		v.addProblems(s)
		return err
	})
	r.settle(c, &s)
	r.monitored.Store(&s.Findings)
	err := alerts.Lead(ctx, func() incident.Survey { return incidentsOf(s, v, fateOf) })
	if s.JobsUnknown {
		return errors.New("the state of jobs is unknown")
	}
	err = errors.Join(err, r.giveUpDeleted(c, v.memory), r.reportStuck(c, v), c.ResealSecrets())
	r.starts.forget(began)
	return errors.Join(err, r.recordProblems(c, v, s.Findings), r.endAcknowledgements(c, linksKnown))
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
		if a.GetUntilNs() == 0 { // the record has only a sighting
			continue
		}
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
