package notify

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Tried is the result of sending examples to one receiver.
type Tried struct {
	Receiver string // without secrets
	Of       string // the kinds of examples
	Err      error  // nil: it accepted all of them
}

// TriedJob is the name of the job in examples.
const TriedJob = "orrery-notify-test"

const (
	exampleWhy    = "This is a test from orrery notify test. Nothing is wrong."
	exampleOutput = "The last lines of the job's output appear here."
)

// exampleEvents are the events for which there are examples. The recovery comes last and resolves
// the alerts raised by the others.
var exampleEvents = []job.News{
	job.NewsFailure, job.NewsMissed, job.NewsSlow, job.NewsLate, job.NewsRecovery,
}

// Try sends examples to one receiver after another: the given events, or a start and a success to services
// that monitor jobs. Mail goes to the address to, or to the sender if it is "".
func Try(ctx context.Context, net network.Network, hooks Hooks, self, to string, events job.News) []Tried {
	s := newTrial(net, hooks, self)
	defer s.Close()
	return s.try(ctx, to, events, true)
}

// newTrial returns a Sender for examples. It shares no failures with the real one.
func newTrial(net network.Network, hooks Hooks, self string) *Sender {
	s := New(Config{
		Self: self, Network: net, Hooks: hooks, Log: slog.New(slog.DiscardHandler),
		Ask: func(context.Context, *orrerypb.Request) (*orrerypb.Response, error) {
			// An example has none.
			return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(check.NotFound)}}, nil
		},
	})
	s.isTrial = true
	return s
}

// try is [Try]. Without withOwners, the mail server only serves the service mail.
func (s *Sender) try(ctx context.Context, to string, events job.News, withOwners bool) []Tried {
	hooks, self := s.hooks.Load(), s.cfg.Self
	var all []Tried
	try := func(
		name, of string,
		examples []*orrerypb.Notification,
		send func(ctx context.Context, n *orrerypb.Notification) error,
	) {
		tried := Tried{Receiver: name, Of: of}
		for _, n := range examples {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			tried.Err = send(ctx, n)
			cancel()
			if tried.Err != nil {
				break
			}
		}
		all = append(all, tried)
	}
	var ofEvents []*orrerypb.Notification
	for _, one := range exampleEvents {
		if events&one != 0 {
			ofEvents = append(ofEvents, example(one, self))
		}
	}
	start := &orrerypb.Notification{Kind: store.NotificationBefore, Job: TriedJob, AtNs: time.Now().UnixNano()}
	if hook := hooks.Before; hook.URL != "" {
		try(
			"pre-webhook-endpoint "+hook.Receiver(),
			"a start",
			[]*orrerypb.Notification{start},
			func(ctx context.Context, n *orrerypb.Notification) error {
				return s.send(ctx, n, hook)
			},
		)
	}
	if hook := hooks.After; hook.URL != "" {
		try(
			"webhook-endpoint "+hook.Receiver(),
			events.String(),
			ofEvents,
			func(ctx context.Context, n *orrerypb.Notification) error { return s.send(ctx, n, hook) },
		)
	}
	m := hooks.Mail
	to = cmp.Or(to, m.sender())
	if withOwners && m.Host != "" && m.Incidents {
		all = append(all, s.tryIncidents(ctx, mailTo(to), events))
	} else if withOwners && m.Host != "" {
		try(
			"mail "+m.receiver()+" to "+to,
			events.String(),
			ofEvents,
			func(ctx context.Context, n *orrerypb.Notification) error {
				return s.mailExample(s.exampleReport(ctx, n), to)
			},
		)
	}
	for _, service := range hooks.Services {
		if service.incidents {
			all = append(all, s.tryIncidents(ctx, service, events))
			continue
		}
		of, examples := events.String(), ofEvents
		if service.kind.pings { // a failure would raise an alert that must be resolved manually
			of, examples = "a start and a success", []*orrerypb.Notification{start, example(job.NewsRecovery, self)}
		}
		try(
			service.Name+" "+service.host(),
			of,
			examples,
			func(ctx context.Context, n *orrerypb.Notification) error {
				r := s.exampleReport(ctx, n)
				return s.post(ctx, service, r, r.message(hooks.Link))
			},
		)
	}
	return all
}

// example returns a notification as the leader would find it in the outbox.
func example(event job.News, self string) *orrerypb.Notification {
	now := time.Now().UnixNano()
	n := &orrerypb.Notification{Kind: store.NotificationAfter, Job: TriedJob, AtNs: now}
	result := &orrerypb.Result{Output: []byte(exampleOutput)}
	switch event {
	case job.NewsFailure:
		n.Outcome = uint32(execution.OutcomeFailed)
		n.Reason = "test"
	case job.NewsRecovery:
		n.Outcome = uint32(execution.OutcomeSucceeded)
		n.Recovers = uint32(problems &^ job.NewsStuck) // which has no example
	case job.NewsMissed:
		n.Kind = store.NotificationMissed
		n.Reason = "test"
		return n
	case job.NewsLate:
		n.Kind = store.NotificationLate
		n.Forecast = &orrerypb.Forecast{ByNs: now, ExpectedNs: now + int64(time.Hour), Path: []string{TriedJob}}
		return n
	case job.NewsSlow:
		n.Kind = store.NotificationSlow
	}
	n.Record = &orrerypb.ExecutionRecord{
		JobName:   TriedJob,
		StartedNs: now,
		Outcome:   n.Outcome,
		Slots: []*orrerypb.SlotRecord{{
			N:        1,
			Member:   self,
			Outcome:  n.Outcome,
			Attempts: []*orrerypb.AttemptRecord{{N: 1, Member: self, Outcome: n.Outcome, Result: result}},
		}},
	}
	return n
}

func (s *Sender) exampleReport(ctx context.Context, n *orrerypb.Notification) *report {
	r, _ := s.reportOf(ctx, n) // only the state could fail
	r.why = exampleWhy
	return r
}

// mailExample mails a report to each of the addresses in a text like owner_email.
func (s *Sender) mailExample(r *report, to string) error {
	hooks := s.hooks.Load()
	owners, err := hooks.Mail.owners(to)
	for _, owner := range owners {
		err = errors.Join(err, s.mailReport(owner, r, r.message(hooks.Link)))
	}
	return err
}

// exampleKinds has the kind of an incident for each of the example events that is a problem.
var exampleKinds = map[job.News]attention.Kind{
	job.NewsFailure: attention.Failed, job.NewsMissed: attention.Missed,
	job.NewsSlow: attention.Slow, job.NewsLate: attention.Late,
}

// tryIncidents opens a made-up incident with the kinds of some events, and resolves it if they include the recovery.
func (s *Sender) tryIncidents(ctx context.Context, service Service, events job.News) Tried {
	tried := Tried{Receiver: service.Name + " " + service.host()}
	if service.Name == heartbeatService {
		tried.Of = "a heartbeat"
		tried.Err = s.ping(ctx, service)
		return tried
	}
	now := time.Now()
	one := incident.Incident{Entry: incident.Entry{
		ID: incident.OfJob(TriedJob), Job: TriedJob, Severity: incident.Error, Since: now,
		Title: TriedJob + " failed on " + s.cfg.Self, Text: exampleWhy, Excerpt: exampleOutput,
	}}
	for _, event := range exampleEvents {
		if kind := exampleKinds[event&events]; kind != "" {
			one.Kinds = append(one.Kinds, kind)
		}
	}
	told := &orrerypb.Told{
		Incident: one.ID, Title: one.Title, Severity: string(one.Severity), Kinds: one.Kinds, SinceNs: now.UnixNano(), Changes: 1,
	}
	send := func(what string, change incident.Change) {
		if tried.Err == nil {
			tried.Of = strings.TrimPrefix(tried.Of+" and "+what, " and ")
			tried.Err = s.sendNews(ctx, service, news{[]incident.Change{change}, now, s.hooks.Load().Link, s.cfg.Self})
		}
	}
	if len(one.Kinds) > 0 {
		send("an incident", incident.Change{Event: incident.Opened, Incident: one, Told: told})
	} else {
		told.Kinds = slices.Sorted(maps.Values(exampleKinds)) // it ends whatever an earlier test has opened
	}
	if events&job.NewsRecovery != 0 {
		ended := incident.Incident{Entry: incident.Entry{ID: one.ID, Job: one.Job}}
		send("its end", incident.Change{Event: incident.Resolved, Incident: ended, Former: told})
	}
	return tried
}
