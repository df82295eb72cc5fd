package notify

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Alertmanager drops an alert that is not repeated within its resolve_timeout, five minutes by
// default, and all alerts when it restarts. Firing alerts are sent without an end time: it would come
// from a different clock, and Alertmanager discards a recovery that seems to be after the end or in
// the future. Instead the leader repeats all firing alerts; see repeatAlerts.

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
	{orrery.NewsLate, "OrreryJobLate", "error"},
	{jobs.NewsStuck, "OrreryJobStuck", "error"},
}

func alertmanager(s Service, r *report, m message) orrery.Webhook {
	return s.alerts(s.alertsOf(r, m))
}

// alertsOf returns the alerts that a report raises or resolves.
func (s Service) alertsOf(r *report, m message) (all []alert) {
	about := r.event
	if !r.isProblem() {
		if about = r.recovers; about == 0 {
			about = orrery.NewsFailure
		}
	}
	for _, kind := range alertKinds {
		if about&kind.news == 0 {
			continue
		}
		a := alert{
			Labels:       map[string]string{"alertname": kind.name, "job_name": r.JobName, "severity": kind.severity},
			Annotations:  map[string]string{"summary": m.title, "description": m.body()},
			GeneratorURL: m.link,
		}
		if s.cluster != "" {
			a.Labels["cluster"] = s.cluster
		}
		if !r.isProblem() {
			a.EndsAt = toSeconds(r.at)
		}
		all = append(all, a)
	}
	return all
}

func toSeconds(t time.Time) *time.Time { return new(t.UTC().Truncate(time.Second)) }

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
	// repeatInterval is how often firing alerts are repeated, as in Prometheus.
	repeatInterval = time.Minute

	// alertsPerRequest bounds the alerts in one request.
	alertsPerRequest = 100

	// jobsPerPage is how many jobs one request to the Store reads.
	jobsPerPage = 1000

	// missedLookback is how many of a job's latest executions are searched for the missed one.
	missedLookback = 50
)

// repeat repeats the firing alerts until the Sender is closed.
func (s *Sender) repeat() {
	ticker := time.NewTicker(repeatInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if err := s.repeatAlerts(s.ctx); err != nil && s.ctx.Err() == nil {
				s.cfg.Log.Debug("cannot repeat alerts", "error", err)
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// repeatAlerts sends all firing alerts to the services that let them expire, if this member leads.
// They are derived from the state, so changes of leader and restarts of a service do not matter.
func (s *Sender) repeatAlerts(ctx context.Context) error {
	if !s.cfg.Leads() {
		return nil
	}
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return err
	}
	scopes, err := s.scopes(ctx, "")
	if err != nil {
		return err
	}
	expiring := func(scope *orrery.Scope) []Service {
		return slices.DeleteFunc(slices.Clone(hooks.servicesOf(scope)), func(s Service) bool { return !s.kind.expires })
	}
	needed := func(scope *orrery.Scope) bool { return len(expiring(scope)) > 0 }
	if !needed(nil) && !slices.ContainsFunc(slices.Collect(maps.Values(scopes)), needed) {
		return nil
	}
	firing, err := s.firing(ctx, hooks.Wants(), scopes)
	for scope, reports := range firing {
		for _, service := range expiring(scope) {
			for batch := range slices.Chunk(reports, alertsPerRequest) {
				if err := s.repeatTo(ctx, service, batch, hooks.Link); err != nil {
					s.cfg.Log.Debug("cannot repeat alerts", "error", err)
					break
				}
			}
		}
	}
	return err
}

// repeatTo repeats some alerts, and resolves those of jobs that have recovered meanwhile.
func (s *Sender) repeatTo(ctx context.Context, service Service, batch []*report, link string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	service, err := s.withSecrets(ctx, service)
	if err != nil {
		return err
	}
	service.cluster = s.clusterName()
	var all []alert
	for _, r := range batch {
		for _, a := range service.alertsOf(r, r.message(nil, link)) {
			if !r.at.IsZero() { // the state does not keep when a job became late
				a.StartsAt = toSeconds(r.at) // a service that was restarted has forgotten
			}
			all = append(all, a)
		}
	}
	err = s.exchange(ctx, service.receiver(), nil, func() (*http.Request, error) {
		return newRequest(ctx, service.alerts(all))
	})
	for _, r := range batch {
		if err == nil {
			err = s.resolveIfRecovered(ctx, service, r, link)
		}
	}
	return err
}

// firing returns a report of each unresolved problem that should alert, by the scope of its job, which may be nil.
// Disabled jobs have none.
func (s *Sender) firing(
	ctx context.Context, wants orrery.ClusterNotify, scopes map[string]*orrery.Scope,
) (map[*orrery.Scope][]*report, error) {
	all := map[*orrery.Scope][]*report{}
	for after := ""; ; {
		page, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListJobs{
			ListJobs: &orrerypb.ListJobsRequest{Brief: true, After: after, Limit: jobsPerPage},
		}})
		if err != nil {
			return nil, err
		}
		for _, view := range page.GetJobs() {
			state := view.GetState()
			after = state.GetName()
			if state.GetDisabled() || state.GetDismissed() {
				continue
			}
			for _, kind := range alertKinds {
				if store.TroubleOf(state)&kind.news == 0 {
					continue
				}
				scope := scopes[state.GetScope()]
				r, err := s.firingReport(ctx, state, kind.news, scope.Notifies(wants))
				if err != nil {
					return nil, err
				}
				if r != nil {
					all[scope] = append(all[scope], r)
				}
			}
		}
		if len(page.GetJobs()) < jobsPerPage {
			return all, nil
		}
	}
}

// firingReport returns a report of one problem of a job, or nil if it is over or should not alert.
func (s *Sender) firingReport(
	ctx context.Context, job *orrerypb.JobState, event orrery.News, wants orrery.ClusterNotify,
) (*report, error) {
	if event == orrery.NewsLate && job.GetLate() == nil { // other work keeps the job from recovering
		return nil, nil
	}
	x, err := s.culprit(ctx, job, event)
	if (x == nil && event != orrery.NewsLate) || err != nil {
		return nil, err
	}
	occasion := orrery.Occasion{News: event}
	n := &orrerypb.Notification{
		Job:       job.GetName(),
		Uid:       job.GetUid(),
		Execution: x.GetId(),
		Reason:    x.GetReason(),
		Record:    x,
	}
	switch event {
	case orrery.NewsMissed:
		n.Kind = store.NotificationMissed
		n.AtNs = job.GetMissedNs()
		if n.Reason == "" {
			n.Reason = string(orrery.ReasonUnplaced) // it still waits
		}
	case orrery.NewsSlow:
		n.Kind = store.NotificationSlow
		n.AtNs = x.GetWatch().GetSetNs() + x.GetWatch().GetForNs()
	case jobs.NewsStuck:
		n.Kind = attention.EventStuck
		n.AtNs = time.Now().UnixNano()
		n.Stuck = proto.CloneOf(job.GetStuck())
		n.Stuck.Execution = x.GetId() // it may have replaced the waiter that was reported
	case orrery.NewsLate:
		n.Kind = store.NotificationLate
		n.Forecast = job.GetLate()
	default:
		n.Kind = store.NotificationAfter
		n.AtNs = x.GetClosedNs()
		n.Outcome = x.GetOutcome()
		occasion.Ended = orrery.Outcome(x.GetOutcome())
	}
	view, err := s.job(ctx, n.Job, n.Uid)
	if view == nil || err != nil {
		return nil, err
	}
	definition := wire.ToJob(view.GetRecord().GetJob()).WithDefaults(orrery.ClusterConfig{})
	receivers := definition.Notify.Receivers
	if job.GetMissedNs() != 0 || event == jobs.NewsStuck {
		// The state has sent a notification of a missed or stuck run, so it applies the defaults for those.
		receivers = definition.Receivers
	}
	if _, members := receivers(wants, occasion); members != orrery.AudienceAll {
		return nil, nil
	}
	return s.reportOf(ctx, n)
}

// culprit returns the execution that a problem is about, or nil if there is none.
func (s *Sender) culprit(
	ctx context.Context, job *orrerypb.JobState, event orrery.News,
) (*orrerypb.ExecutionRecord, error) {
	if event == orrery.NewsFailure {
		record, _, err := s.record(ctx, &orrerypb.Notification{Execution: job.GetLastFailure()})
		return record, err
	}
	if event == jobs.NewsStuck {
		return s.stuckRun(ctx, job)
	}
	slow := event == orrery.NewsSlow
	if event == orrery.NewsLate || (!slow && job.GetMissedNs() == 0) { // without MissedNs, notifications were off
		return nil, nil
	}
	latest := &orrerypb.ListExecutionsRequest{Job: job.GetName(), Limit: missedLookback}
	if slow {
		latest.Open = true
		latest.Limit = 0
	}
	page, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: latest}})
	if err != nil {
		return nil, err
	}
	for _, x := range page.GetExecutions() {
		if (slow && x.GetWatch().GetSlow()) || (!slow && x.GetMissed()) {
			return x, nil
		}
	}
	if slow {
		return nil, nil
	}
	return &orrerypb.ExecutionRecord{
		Uid:     job.GetUid(),
		Outcome: uint32(orrery.OutcomeSkipped),
		Reason:  string(orrery.ReasonMisfire),
	}, nil
}

// stuckRun returns the execution of a job that is stuck now, or nil.
func (s *Sender) stuckRun(ctx context.Context, job *orrerypb.JobState) (*orrerypb.ExecutionRecord, error) {
	request := &orrerypb.AttentionRequest{Job: job.GetName(), NowNs: time.Now().UnixNano()}
	response, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_Attention{Attention: request}})
	for _, c := range response.GetConcerns() {
		if c.GetUid() == job.GetUid() && c.GetKind() == attention.Stuck && job.GetStuck() != nil {
			record, _, err := s.record(ctx, &orrerypb.Notification{Execution: c.GetExecution()})
			return record, err
		}
	}
	return nil, err
}

// read queries the state. A refusal is returned as an error.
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
