package notify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/mail"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/receiver"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// target is a receiver from the member's configuration, from the cluster, or from the scope of a job.
type target struct {
	name string // stable for the same receiver; never shown
	send func(ctx context.Context) error
}

// notifyConfigured notifies all configured receivers that have not been notified yet. A nil error,
// or one with code Invalid, means that none remain.
func (s *Sender) notifyConfigured(ctx context.Context, n *orrerypb.Notification) error {
	targets, err := s.targets(ctx, n)
	if err != nil {
		return err
	}
	done := s.progress.get(n.GetId())
	errs := make([]error, len(targets))
	var work sync.WaitGroup
	for i, target := range targets {
		if err, ok := done[target.name]; ok {
			errs[i] = err
			continue
		}
		work.Go(func() { errs[i] = target.send(ctx) })
	}
	work.Wait()
	err = combine(errs)
	if err == nil || orrery.CodeOf(err) == orrery.Invalid {
		s.progress.forget(n.GetId())
		return err
	}
	for i, target := range targets {
		if errs[i] == nil || orrery.CodeOf(errs[i]) == orrery.Invalid {
			s.progress.set(n.GetId(), target.name, errs[i])
		}
	}
	return err
}

// targets returns the receivers of a notification. The notification's details are only read if
// there are receivers other than webhooks: for webhooks, the state has already decided.
func (s *Sender) targets(ctx context.Context, n *orrerypb.Notification) ([]target, error) {
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return nil, err
	}
	before := kindOf(n) == store.NotificationBefore
	audience := orrery.Audience(n.GetAudience())
	scope, err := s.scopeOf(ctx, n)
	if err != nil {
		return nil, err
	}
	wants := scope.Notifies(hooks.Wants())
	hooks.Services = hooks.servicesOf(scope)
	var r *report
	if hooks.hasMailOrServices() {
		if r, err = s.reportOf(ctx, n); err != nil {
			return nil, err
		}
		if scope != nil {
			r.owner = cmp.Or(r.owner, scope.OwnerEmail)
		}
	}
	var all []target
	hook, entryOfHook := hooks.After, hooks.afterEntry
	if before {
		hook, entryOfHook = hooks.Before, hooks.beforeEntry
	}
	if hook.URL != "" && audience <= orrery.AudienceRegular &&
		(r == nil || before || !hooks.OnlyFailure || r.isProblem() || r.always || r.asks()) {
		tried := s.failures.observer(n, entryOfHook().identity())
		all = append(all, target{
			"webhook " + hook.URL, func(ctx context.Context) error { return tried(s.send(ctx, n, hook)) },
		})
	}
	if r == nil {
		return all, nil
	}
	outdated := r.precedesRecovery(wants)
	if outdated { // a recovery that was delayed or is repeated is only a success by now
		r.event = 0
	}
	mail := hooks.Mail
	if mail.Host != "" && r.owner != "" && !before && audience <= orrery.AudienceRegular &&
		(!mail.OnlyFailure || r.isNotable()) {
		tried := s.failures.observer(n, hooks.mailEntry().identity())
		all = append(all, target{
			"mail", func(ctx context.Context) error { return s.mail(ctx, mail, r, hooks.Link, tried) },
		})
	}
	for i, service := range hooks.Services {
		if r.asks() && (service.kind.alerts || service.kind.pings) {
			continue
		}
		if outdated && service.kind.alerts { // it would resolve the alert
			continue
		}
		if service.kind.pings || (!before && audience == orrery.AudienceAll && r.isNotable()) {
			all = append(all, target{
				service.Name + " " + service.url + " " + service.key + " " + service.stored,
				func(ctx context.Context) error {
					e := s.entryOf(ctx, i, service)
					tried := s.failures.observer(n, e.identity())
					if e.Error != "" {
						return tried(errors.New(e.Error))
					}
					return s.notifyService(ctx, e.alone.Services[0], r, hooks.Link, tried)
				},
			})
		}
	}
	return all, nil
}

// mail notifies the owner of a job, combining simultaneous ends.
func (s *Sender) mail(ctx context.Context, m Mail, r *report, link string, tried observer) error {
	recipients, err := m.owners(r.owner)
	if err != nil {
		return tried(err)
	}
	return s.sendBatched(ctx, r, "mail "+r.owner, func(others []string) error {
		return tried(s.mailToAll(recipients, m, r, others, link))
	})
}

// mailToAll sends one mail, or one to each recipient if that is refused.
func (s *Sender) mailToAll(recipients []*mail.Address, m Mail, r *report, others []string, link string) error {
	err := s.mailTo(recipients, m, r, others, link)
	if orrery.CodeOf(err) != orrery.Invalid || len(recipients) == 1 {
		return err
	}
	// The server may have refused one of the addresses only.
	var refused []error
	for i := range recipients {
		if err := s.mailTo(recipients[i:i+1], m, r, others, link); err != nil {
			refused = append(refused, err)
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return orrery.Invalidf("%s", joinErrors(refused)) // a retry would send the others a duplicate
}

// mailTo sends one mail. It takes as long as the mail server, however long the Notifier waits.
func (s *Sender) mailTo(recipients []*mail.Address, m Mail, r *report, others []string, link string) error {
	msg, err := m.compose(r, recipients, others, link)
	if err != nil {
		return err
	}
	name := m.receiver()
	ticket, err := s.receivers.admit(name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, mailTimeout)
	defer cancel()
	_, err = m.send(ctx, s.cfg.Network, s.roots, msg)
	switch {
	case s.ctx.Err() != nil:
	case orrery.CodeOf(err) == orrery.Invalid:
		s.recordResult(name, ticket, nil, 0)
	default:
		s.recordResult(name, ticket, err, 0)
	}
	return err
}

// notifyService notifies a service whose secrets are filled in.
func (s *Sender) notifyService(ctx context.Context, service Service, r *report, link string, tried observer) error {
	post := func(others []string) error { return tried(s.post(ctx, service, r, r.message(others, link))) }
	if service.Name == receiver.Webhook { // a program wants each event, not a summary
		return post(nil)
	}
	if service.kind.pings || service.kind.alerts {
		if err := post(nil); err != nil || !r.isProblem() {
			return err
		}
		return s.resolveIfRecovered(ctx, service, r, link)
	}
	return s.sendBatched(ctx, r, service.Name+" "+service.url, post)
}

// resolveIfRecovered repeats the recovery for a service that keeps alerts open, in case the
// recovery was sent before the service accepted the problem. Otherwise the alert would never be
// resolved.
func (s *Sender) resolveIfRecovered(ctx context.Context, service Service, r *report, link string) error {
	view, err := s.job(ctx, r.JobName, r.uid)
	state := view.GetState()
	if err != nil || state.GetTrouble() != 0 || orrery.Outcome(state.GetLastOutcome()) != orrery.OutcomeSucceeded {
		return err
	}
	again := *r
	again.Outcome = orrery.OutcomeSucceeded.String()
	again.Success = true
	again.ExitCode = 0
	again.Kind = store.NotificationAfter
	again.recovers = r.event
	again.event = orrery.NewsRecovery
	again.why = "It has succeeded since."
	return s.post(ctx, service, &again, again.message(nil, link))
}

// sendBatched sends a report together with those batched with it. It returns a [retryAfter] if the
// report must wait for its batch, or if the answer takes longer than ctx.
func (s *Sender) sendBatched(ctx context.Context, r *report, to string, send func(others []string) error) error {
	if wait := r.FinishedAt.Add(recoveryDelay).Sub(s.batcher.now()); r.event == orrery.NewsRecovery && wait > 0 {
		return &batchedError{min(wait, recoveryDelay)}
	}
	key := to + " " + r.cause()
	others, alreadySent, err := s.batcher.join(key, r.id, r.line())
	if alreadySent || err != nil {
		return err
	}
	sent := make(chan error, 1)
	s.work.Go(func() {
		err := send(others)
		s.batcher.finish(key, err == nil || orrery.CodeOf(err) == orrery.Invalid)
		sent <- err
	})
	select {
	case err := <-sent:
		s.batcher.confirm(key, r.id)
		return err
	case <-ctx.Done():
		return &delayedError{errors.New("the receiver has not answered in time"), batchRetry}
	}
}

// retryAfter is an error that says when to retry.
type retryAfter interface {
	error
	delay() time.Duration
}

// isBatched reports whether an error is only a deliberate delay, which says nothing about the receiver.
func isBatched(err error) bool {
	_, batched := errors.AsType[*batchedError](err)
	return batched
}

// delayedError says why one or more receivers are not notified yet.
type delayedError struct {
	error
	wait time.Duration
}

func (e *delayedError) delay() time.Duration { return e.wait }

// shortRetry is the retry delay for a failed receiver while others have their own delays, which the
// Notifier's growing backoff would hold up.
const shortRetry = 5 * time.Second

// combine combines the results for several receivers. An error with code Invalid means that all were
// notified, except those that failed permanently.
func combine(errs []error) error {
	var pending, final []error
	wait, failed := time.Duration(0), false
	allBatched := true
	for _, err := range errs {
		retry, hasDelay := errors.AsType[retryAfter](err)
		switch {
		case err == nil:
			continue
		case orrery.CodeOf(err) == orrery.Invalid:
			final = append(final, err)
			continue
		case hasDelay && (wait == 0 || retry.delay() < wait):
			wait = retry.delay()
		case !hasDelay:
			failed = true
		}
		pending = append(pending, err)
		allBatched = allBatched && isBatched(err)
	}
	switch {
	case len(pending) == 1:
		return pending[0]
	case len(pending) > 0 && allBatched:
		return &batchedError{wait}
	case len(pending) > 0 && wait > 0 && failed:
		return &delayedError{errors.New(joinErrors(pending)), min(wait, shortRetry)}
	case len(pending) > 0 && wait > 0:
		return &delayedError{errors.New(joinErrors(pending)), wait}
	case len(pending) > 0:
		return errors.New(joinErrors(pending))
	case len(final) > 0:
		return orrery.Invalidf("%s", joinErrors(final))
	}
	return nil
}

func joinErrors(errs []error) string {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

// maxProgress exceeds the number of pending notifications. A notification whose progress is forgotten is sent again.
const maxProgress = 20_000

// progress remembers which receivers of a pending notification have been notified.
type progress struct {
	mu   sync.Mutex
	rows map[uint64]map[string]error // nil: notified; otherwise the final error
}

// get returns the results of a notification so far.
func (p *progress) get(id uint64) map[string]error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.rows[id])
}

func (p *progress) set(id uint64, name string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rows == nil || len(p.rows) >= maxProgress {
		p.rows = map[uint64]map[string]error{}
	}
	if p.rows[id] == nil {
		p.rows[id] = map[string]error{}
	}
	p.rows[id][name] = err
}

func (p *progress) forget(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.rows, id)
}
