package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/job"
	routing "github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file says who gets an event. The Notifier asks that first, and then has the event sent to each receiver by itself.

// target is a receiver of a job's events. It comes from the member's configuration, the cluster, the job's scope or the
// job's owners.
type target struct {
	routing.Route
	gets bool // the notification in question
	send func(ctx context.Context) error
}

// routedTo returns the answer that names the receivers of a notification.
func routedTo(n *orrerypb.Notification, targets []target) routing.Routed {
	answer := routing.Routed{Try: n.GetDelivery().GetTry()}
	ids := ""
	for _, t := range targets {
		ids += t.Receiver + " "
		if t.gets {
			answer.Routes = append(answer.Routes, t.Route)
		}
	}
	answer.Version = hash(ids)
	return answer
}

// targets returns the receivers of a notification's job. Its errors are temporary.
func (s *Sender) targets(ctx context.Context, n *orrerypb.Notification) ([]target, error) {
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return nil, err
	}
	scope, err := s.scopeOf(ctx, n)
	if err != nil {
		return nil, err
	}
	hooks.Services = hooks.servicesOf(scope)
	if !hooks.hasMailOrServices() { // for webhooks alone, the state has already decided
		return s.webhookTargets(n, hooks, true), nil
	}
	r, err := s.outlineOf(ctx, n)
	if err != nil {
		return nil, err
	}
	if scope != nil {
		r.owner = cmp.Or(r.owner, scope.OwnerEmail)
	}
	wantsEnd := !hooks.OnlyFailure || r.isProblem() || r.always || r.asks()
	return slices.Concat(
		s.webhookTargets(n, hooks, wantsEnd), s.ownerTargets(n, hooks, r), s.serviceTargets(n, hooks, r),
	), nil
}

// webhookTargets returns the webhooks of the member's configuration.
func (s *Sender) webhookTargets(n *orrerypb.Notification, hooks Hooks, wantsEnd bool) (all []target) {
	isRegular := job.Audience(n.GetAudience()) <= job.AudienceRegular
	add := func(hook job.Webhook, e entry, gets bool) {
		all = append(all, target{
			Route: routing.Route{Receiver: e.Name, Host: e.Name, Pair: "config"},
			gets:  gets && isRegular,
			send: func(ctx context.Context) error {
				return s.failures.tried(n, destination{receiver: e.identity()}, s.send(ctx, n, hook))
			},
		})
	}
	if hooks.Before.URL != "" {
		add(hooks.Before, hooks.beforeEntry(), isStart(n))
	}
	if hooks.After.URL != "" {
		add(hooks.After, hooks.afterEntry(), !isStart(n) && wantsEnd)
	}
	return all
}

func isStart(n *orrerypb.Notification) bool { return kindOf(n) == store.NotificationBefore }

// ownerTargets returns a receiver for each address of a job's owners.
func (s *Sender) ownerTargets(n *orrerypb.Notification, hooks Hooks, r *report) (all []target) {
	m, server := hooks.Mail, hooks.mailEntry().identity()
	if m.Host == "" || r.owner == "" {
		return nil
	}
	gets := !isStart(n) && job.Audience(n.GetAudience()) <= job.AudienceRegular &&
		(!(m.OnlyFailure || r.likeCron) || r.isNotable()) && (!m.Incidents || r.asks())
	gets = gets || n.GetMailsOutput()
	addresses, invalid := m.owners(r.owner)
	if invalid != nil {
		addresses = []string{r.owner} // it is reported as refused
	}
	for _, address := range addresses {
		route := mailRoute(address, r)
		if n.GetMailsOutput() { // a summary would leave the output out
			route.Cause = fmt.Sprint("output ", r.id)
		}
		all = append(all, target{Route: route, gets: gets, send: func(ctx context.Context) error {
			s.failures.forgetFormerOwners(n.GetUid(), addresses)
			err := invalid
			if err == nil {
				err = s.tell(ctx, mailTo(address), n)
			}
			return s.failures.tried(n, destination{receiver: server, address: address}, err)
		}})
	}
	return all
}

// mailRoute returns the route of a report to a mailbox. It is the same for an owner and for a receiver with that address.
func mailRoute(address string, r *report) routing.Route {
	return routing.Route{
		Receiver: fmt.Sprintf("%s/%08x", mailService, hash(address)),
		Host:     mailService,
		Timeout:  2*mailTimeout + 2*requestTimeout, // it may wait for a connection first
		Cause:    r.cause(),
		Tone:     r.tone(),
	}
}

// serviceTargets returns the services. Their secrets are only opened to send something.
func (s *Sender) serviceTargets(n *orrerypb.Notification, hooks Hooks, r *report) (all []target) {
	isNews := !isStart(n) && job.Audience(n.GetAudience()) == job.AudienceAll && r.isNotable()
	isWatched := job.Audience(n.GetAudience()) != job.AudienceNone
	for i, service := range hooks.Services {
		all = append(all, target{
			Route: service.route(r),
			gets:  service.gets(r) && ((service.kind.pings && isWatched) || isNews),
			send: func(ctx context.Context) error {
				e := s.entryOf(ctx, i, service)
				to := destination{receiver: e.identity()}
				if e.Error != "" {
					return s.failures.tried(n, to, errors.New(e.Error))
				}
				return s.failures.tried(n, to, s.tell(ctx, e.alone.Services[0], n))
			},
		})
	}
	return all
}

// route returns the route of a report to a service whose secrets are not filled in.
func (s Service) route(r *report) routing.Route {
	if s.Name == mailService && s.stored.Name == "" {
		return mailRoute(s.url, r)
	}
	definition := s.stored.Name + " " + s.url + " " + s.key
	if s.scope != nil {
		definition += " " + s.scope.Name // whose secrets it uses
	}
	if s.Name == mailService {
		return mailRoute(definition, r)
	}
	route := routing.Route{Receiver: fmt.Sprintf("%s/%08x", s.Name, hash(definition)), Host: s.Name, Monitors: s.kind.pings}
	if s.kind.forPeople() {
		route.Cause = r.cause()
		route.Tone = r.tone()
	}
	return route
}

// gets reports whether a report is of a sort that the service gets. A question is no incident, so it also goes to the chats,
// mailboxes and webhooks that get no other events.
func (s Service) gets(r *report) bool {
	if r.asks() {
		return s.kind.forPeople() || s.Name == receiver.Webhook
	}
	return !s.incidents
}

// tell sends a notification, with those that it sums up, to a service whose secrets are filled in.
func (s *Sender) tell(ctx context.Context, service Service, n *orrerypb.Notification) error {
	r, err := s.reportOf(ctx, n)
	if err != nil {
		return err
	}
	m, err := s.summarize(ctx, r, n.GetDelivery().GetOthers())
	if err != nil {
		return err
	}
	if service.Name == mailService {
		return s.mailReport(service.url, r, m)
	}
	return s.post(ctx, service, r, m)
}

// summarize returns the message about a report and some further notifications. Its errors are temporary.
func (s *Sender) summarize(ctx context.Context, r *report, others []*orrerypb.Notification) (message, error) {
	m := r.message(s.hooks.Load().Link)
	if len(others) > 0 {
		m.title = fmt.Sprintf("%s, and %d more", m.title, len(others))
	}
	for i, n := range others {
		if eventOf(n) != r.event {
			m.othersHead = "Other events:"
		}
		if i >= maxOthers { // it is only named
			m.addOther(n.GetJob(), "")
			continue
		}
		other, err := s.reportOf(ctx, n)
		if err != nil {
			return m, err
		}
		m.addOther(n.GetJob(), other.line())
	}
	return m, nil
}
