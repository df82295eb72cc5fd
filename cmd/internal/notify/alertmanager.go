package notify

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Alertmanager forgets an alert that is not repeated, five minutes after the last time unless its
// resolve_timeout says otherwise, and all alerts when it restarts. So alerts have no end of their own: it would be by
// another clock, and a recovery that seems to come after it, or from the future, is discarded. The leader repeats what
// stands, see standing.go.

// alert is an alert as Alertmanager's API accepts it. Its labels identify it.
type alert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     *time.Time        `json:"startsAt,omitempty"` // nil: when it arrives
	EndsAt       *time.Time        `json:"endsAt,omitempty"`   // nil: when it is no longer repeated
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// alertKinds are Alertmanager's names and severities for problems.
var alertKinds = []struct {
	news           orrery.News
	name, severity string
}{
	{orrery.NewsFailure, "OrreryJobFailed", "error"},
	{orrery.NewsMissed, "OrreryJobMissed", "error"},
	{orrery.NewsSlow, "OrreryJobSlow", "warning"},
}

func alertmanager(s Service, t *story, m message) orrery.Webhook {
	return s.alerts(s.alertsOf(t, m))
}

// alertsOf returns the alerts that a report raises, or ends.
func (s Service) alertsOf(t *story, m message) (all []alert) {
	about := t.news
	if !t.bad() {
		if about = t.recovers; about == 0 {
			about = orrery.NewsFailure
		}
	}
	for _, kind := range alertKinds {
		if about&kind.news == 0 {
			continue
		}
		a := alert{
			Labels:       map[string]string{"alertname": kind.name, "job_name": t.JobName, "severity": kind.severity},
			Annotations:  map[string]string{"summary": m.title, "description": m.body()},
			GeneratorURL: m.link,
		}
		if s.cluster != "" {
			a.Labels["cluster"] = s.cluster
		}
		if !t.bad() {
			a.EndsAt = inSeconds(t.at)
		}
		all = append(all, a)
	}
	return all
}

func inSeconds(t time.Time) *time.Time { return new(t.UTC().Truncate(time.Second)) }

// alerts returns the request that posts alerts.
func (s Service) alerts(all []alert) orrery.Webhook {
	h := payload(all)
	h.URL = s.url
	if !strings.HasSuffix(strings.TrimRight(s.url, "/"), "/alerts") {
		h.URL = s.at("api", "v2", "alerts").String()
	}
	h.Headers = map[string]string{"Content-Type": "application/json"}
	if s.key != "" {
		h.Headers["Authorization"] = "Bearer " + s.key
	}
	return h
}

const (
	// repeatEvery is the interval at which alerts are repeated. Prometheus takes as long.
	repeatEvery = time.Minute

	// alertsAtOnce bounds the alerts in one request.
	alertsAtOnce = 100

	// jobsAtOnce is how many jobs are read between two messages to the Store.
	jobsAtOnce = 1000

	// missedAmong is how many of a job's latest executions may have the one that was missed.
	missedAmong = 50
)

// repeat repeats the alerts that stand, until the Sender is closed.
func (s *Sender) repeat() {
	ticker := time.NewTicker(repeatEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if err := s.repeatAlerts(s.ctx); err != nil && s.ctx.Err() == nil {
				s.cfg.Log.Debug("alerts were not repeated", "error", err)
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// repeatAlerts tells the services that forget alerts of all that stand, if this member leads. What stands follows from
// the state, so it does not matter who has led and which service was restarted.
func (s *Sender) repeatAlerts(ctx context.Context) error {
	hooks := s.hooks.Load()
	services := slices.DeleteFunc(slices.Clone(hooks.Services), func(s Service) bool { return !s.kind.forgets })
	if len(services) == 0 || !s.cfg.Leads() {
		return nil
	}
	stand, err := s.standing(ctx, hooks.Wants())
	if err != nil {
		return err
	}
	for _, service := range services {
		for some := range slices.Chunk(stand, alertsAtOnce) {
			if err := s.repeatTo(ctx, service, some, hooks.Link); err != nil {
				s.cfg.Log.Debug("alerts were not repeated", "error", err)
				break
			}
		}
	}
	return nil
}

// repeatTo repeats some alerts. Those of jobs that have recovered meanwhile are taken back.
func (s *Sender) repeatTo(ctx context.Context, service Service, some []*story, link string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	service.cluster = s.clusterName()
	var all []alert
	for _, t := range some {
		for _, a := range service.alertsOf(t, t.message(nil, link)) {
			a.StartsAt = inSeconds(t.at) // a service that was restarted has forgotten
			all = append(all, a)
		}
	}
	err := s.exchange(ctx, orrery.Webhook{URL: service.url}, nil, func() (*http.Request, error) {
		return newRequest(ctx, service.alerts(all))
	})
	for _, t := range some {
		if err == nil {
			err = s.takeBack(ctx, service, t, link)
		}
	}
	return err
}

// standing returns a report of each problem that no success has made up for, if its alert is wanted. A disabled job has
// none.
func (s *Sender) standing(ctx context.Context, wants orrery.ClusterNotify) (all []*story, err error) {
	for after := ""; ; {
		page, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListJobs{
			ListJobs: &orrerypb.ListJobsRequest{Brief: true, After: after, Limit: jobsAtOnce},
		}})
		if err != nil {
			return nil, err
		}
		for _, view := range page.GetJobs() {
			state := view.GetState()
			after = state.GetName()
			if state.GetDisabled() {
				continue
			}
			for _, news := range []orrery.News{orrery.NewsFailure, orrery.NewsMissed, orrery.NewsSlow} {
				if store.TroubleOf(state)&news == 0 {
					continue
				}
				t, err := s.stands(ctx, state, news, wants)
				if err != nil {
					return nil, err
				}
				if t != nil {
					all = append(all, t)
				}
			}
		}
		if len(page.GetJobs()) < jobsAtOnce {
			return all, nil
		}
	}
}

// stands returns a report of one problem of a job, or nil if it is over or nobody wants an alert.
func (s *Sender) stands(ctx context.Context, of *orrerypb.JobState, news orrery.News, wants orrery.ClusterNotify) (*story, error) {
	x, err := s.culprit(ctx, of, news)
	if x == nil || err != nil {
		return nil, err
	}
	occasion := orrery.Occasion{News: news}
	n := &orrerypb.Notification{Job: of.GetName(), Uid: of.GetUid(), Execution: x.GetId(), Reason: x.GetReason(), Record: x}
	switch news {
	case orrery.NewsMissed:
		n.Kind, n.AtNs = store.NotificationMissed, of.GetMissedNs()
		if n.Reason == "" {
			n.Reason = string(orrery.ReasonUnplaced) // it still waits
		}
	case orrery.NewsSlow:
		n.Kind, n.AtNs = store.NotificationSlow, x.GetWatch().GetSetNs()+x.GetWatch().GetForNs()
	default:
		n.Kind, n.AtNs, n.Outcome = store.NotificationAfter, x.GetClosedNs(), x.GetOutcome()
		occasion.Ended = orrery.Outcome(x.GetOutcome())
	}
	view, err := s.job(ctx, n.Job, n.Uid)
	if view == nil || err != nil {
		return nil, err
	}
	notify := wire.ToJob(view.GetRecord().GetJob()).Notify
	if _, members := notify.Tells(wants, occasion); members != orrery.AudienceAll {
		return nil, nil
	}
	return s.storyOf(ctx, n)
}

// culprit returns the execution that a problem is about, or nil if there is none.
func (s *Sender) culprit(ctx context.Context, of *orrerypb.JobState, news orrery.News) (*orrerypb.ExecutionRecord, error) {
	if news == orrery.NewsFailure {
		return s.record(ctx, &orrerypb.Notification{Execution: of.GetLastFailure()})
	}
	slow := news == orrery.NewsSlow
	if !slow && of.GetMissedNs() == 0 { // nobody was to be told
		return nil, nil
	}
	latest := &orrerypb.ListExecutionsRequest{Job: of.GetName(), Limit: missedAmong}
	if slow {
		latest.Open, latest.Limit = true, 0
	}
	page, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: latest}})
	if err != nil {
		return nil, err
	}
	for _, x := range page.GetExecutions() {
		if slow && x.GetWatch().GetSlow() || !slow && x.GetMissed() {
			return x, nil
		}
	}
	if slow {
		return nil, nil
	}
	return &orrerypb.ExecutionRecord{Uid: of.GetUid(), Outcome: uint32(orrery.OutcomeSkipped), Reason: string(orrery.ReasonMisfire)}, nil
}

// read queries the state. An answer that is an error counts as one.
func (s *Sender) read(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := s.cfg.Ask(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("read the state: %s", err)
	}
	if answer := response.GetAnswer(); answer.GetCode() != "" {
		return nil, fmt.Errorf("read the state: %s", answer.GetText())
	}
	return response, nil
}
