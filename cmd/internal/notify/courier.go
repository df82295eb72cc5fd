package notify

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// chatPause follows the messages to people, so that a burst of failures becomes a summary.
	chatPause = 20 * time.Second

	// fewChanges is how many changes with one event get a message each. More get a summary.
	fewChanges = 3

	// summaryNames bounds the bytes of the names in one summary, so that every chat has room for all of them.
	summaryNames = 1000

	// heartbeatEvery is how often a cluster that schedules says so.
	heartbeatEvery = time.Minute

	// firstRetry is the pause after a failure. It is doubled up to lastRetry.
	firstRetry, lastRetry = time.Second, 30 * time.Second
)

// assignment is what one receiver should know.
type assignment struct {
	to        subscriber
	survey    incident.Survey
	when      func(scope string) job.News // as in [incident.Audience]
	ledger    ledger
	former    Service   // of a receiver that is gone, where its incidents are withdrawn; zero: nowhere
	doubtedAt time.Time // what the receiver was told before may have been withdrawn at another address
}

// incidents returns those that the receiver should know, given what it was told. One that stands in for a scope's receivers
// follows an incident to its end: that they seem to work again does not mean that they have got it.
func (a assignment) incidents(told []*orrerypb.Told) []incident.Incident {
	scopeOf := map[string]string{} // by id
	for _, one := range told {
		scopeOf[one.Incident] = one.Scope
	}
	includes := func(e incident.Entry) bool {
		return a.to.includes(e) || (a.to.standsIn && e.Job != "" && e.Scope != "" && scopeOf[e.ID] == e.Scope)
	}
	return incident.Gather(a.survey, incident.Audience{Includes: includes, When: a.when})
}

// courier brings one receiver up to date, one request at a time. It records each request before the next, so another
// leader repeats at most one. No courier waits for another.
type courier struct {
	sender  *Sender
	latest  chan assignment // the one that it has not begun yet
	stop    context.CancelFunc
	isValid func() bool // whether this server may still send

	hasWithdrawn atomic.Bool // an incident, since [couriers.noteWithdrawals]

	// Only the monitor's goroutine uses these.
	last      subscriber // as the latest roster had it; zero: it was gone from the start
	lastSeen  time.Time  // of that roster
	doubtedAt time.Time  // for its assignments

	// Only run uses these.
	tracker  incident.Tracker
	unstored unstored
	refusals refusals
	orphan   orphanedAlert
	repeated time.Time // when it last repeated the open alerts, or sent a heartbeat
}

// assign replaces any assignment that has not begun. Only one goroutine may call it.
func (c *courier) assign(a assignment) {
	select {
	case <-c.latest:
	default:
	}
	c.latest <- a
}

func (c *courier) run(ctx context.Context) {
	var a assignment
	for retry, isDone := firstRetry, true; ; {
		if isDone || len(c.latest) > 0 {
			select {
			case <-ctx.Done():
				return
			case a = <-c.latest:
			}
		}
		pause, err := c.deliver(ctx, a)
		isDone = err == nil
		if err == nil {
			retry = firstRetry
		} else if after, isKnown := errors.AsType[retryAfter](err); isKnown {
			pause = after.delay()
		} else {
			pause, retry = retry, min(2*retry, lastRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// deliver sends the receiver what has changed since it was last told. It stops early if a newer status has come, and returns
// how long to pause afterwards.
func (c *courier) deliver(ctx context.Context, a assignment) (pause time.Duration, _ error) {
	if !c.isValid() {
		return 0, nil
	}
	if a.to.service.Name == heartbeatService {
		return 0, c.beat(ctx, a)
	}
	told, err := c.unstored.read(ctx, a.ledger, a.to.id)
	if err != nil {
		return 0, err
	}
	if a.to.isGone() {
		return 0, c.retire(ctx, a, told)
	}
	fresh, refused := c.refusals.split(c.tracker.Changes(a.survey, a.incidents(told), withDoubts(told, a.doubtedAt)))
	for (len(fresh) > 0 || (len(refused) > 0 && c.refusals.isDue(a.survey.At))) && c.isValid() {
		changes := &fresh
		if len(fresh) == 0 {
			changes = &refused
		}
		n, isSilent := a.to.service.nextRequest(*changes)
		if isSilent {
			c.unstored.write(ctx, a.ledger, a.to.id, (*changes)[:n])
		} else if err := c.tell(ctx, a, (*changes)[:n]); err != nil {
			return 0, err
		} else if a.to.service.kind.forPeople() {
			pause = c.sender.chatPause
		}
		*changes = (*changes)[n:]
		if len(c.latest) > 0 && len(*changes) > 0 { // it may have something more urgent
			return pause, nil
		}
	}
	if err := c.resolveOrphan(ctx, a); err != nil {
		return 0, err
	}
	return pause, c.repeat(ctx, a)
}

// tell makes one request, and stores what the receiver knows afterwards. A refused end counts as sent.
func (c *courier) tell(ctx context.Context, a assignment, changes []incident.Change) error {
	a.survey.Explain(changes)
	c.unstored.write(ctx, a.ledger, a.to.id, incident.Announce(changes))
	if !c.isValid() { // the next leader may not know of the announcement
		return nil
	}
	s := c.sender
	result := s.sendNews(ctx, a.to.service, news{changes, a.survey.At, s.hooks.Load().Link, s.cfg.Self})
	isRefused := check.CodeOf(result) == check.Invalid && changes[0].Told != nil
	c.refusals.note(changes, isRefused, a.survey.At)
	if err := c.observe(ctx, a.to, result); err != nil || isRefused {
		return err
	}
	c.unstored.write(ctx, a.ledger, a.to.id, changes)
	return nil
}

// nextRequest returns how many of some changes go into the next request, and whether the service needs to hear of them.
func (s Service) nextRequest(changes []incident.Change) (n int, isSilent bool) {
	event := changes[0].Event
	for n < min(len(changes), alertsPerRequest) && changes[n].Event == event {
		n++
	}
	switch {
	case s.kind.expires:
		return n, false
	case event == incident.Eased, s.kind.forPeople() && (event == incident.Merged || event == incident.Acknowledged):
		return n, true
	case !s.kind.forPeople(), n <= fewChanges:
		return 1, false
	}
	for i, bytes := 0, 0; i < n; i++ {
		if bytes += len(shortNameOf(changes[i])) + len(", "); bytes > summaryNames {
			return max(i, 1), false
		}
	}
	return n, false
}

// send makes one request that changes nothing in the ledger. A refusal is only reported in the status.
func (c *courier) send(ctx context.Context, a assignment, changes []incident.Change) error {
	s := c.sender
	err := s.sendNews(ctx, a.to.service, news{changes, a.survey.At, s.hooks.Load().Link, s.cfg.Self})
	return c.observe(ctx, a.to, err)
}

// observe records how a request has ended, and returns its error unless that is final.
func (c *courier) observe(ctx context.Context, to subscriber, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil || len(c.refusals.at) == 0 { // a refusal stays listed while its incident waits
		c.sender.failures.observe(to.destination, err)
	}
	if check.CodeOf(err) == check.Invalid {
		c.sender.cfg.Log.Warn("a receiver has refused an alert", "receiver", to.destination.receiver.name, "error", err)
		return nil
	}
	return err
}

// repeat sends the open incidents again to a service that lets them expire, if that is due.
func (c *courier) repeat(ctx context.Context, a assignment) error {
	if !a.to.service.kind.expires || a.survey.At.Sub(c.repeated) < repeatInterval {
		return nil
	}
	told, err := c.unstored.read(ctx, a.ledger, a.to.id)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(incident.Open(a.incidents(told), told), alertsPerRequest) {
		if err := c.send(ctx, a, batch); err != nil {
			return err
		}
	}
	c.repeated = a.survey.At
	return nil
}

// beat tells an outside check that the cluster schedules, if it does. A failed ping is not repeated for the same survey,
// which may no longer be true.
func (c *courier) beat(ctx context.Context, a assignment) error {
	if a.survey.Schedules && a.survey.At.Sub(c.repeated) >= heartbeatEvery {
		err := c.sender.ping(ctx, a.to.service)
		if err == nil {
			c.repeated = a.survey.At
		}
		_ = c.observe(ctx, a.to, err)
	}
	return nil
}

// sendNews sends changes to a service whose secrets are filled in. An error with code Invalid is final.
func (s *Sender) sendNews(ctx context.Context, service Service, n news) error {
	if service.Name == mailService {
		return s.mailNews(ctx, service.url, n)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	service.cluster = cmp.Or(service.cluster, s.clusterName())
	return s.exchange(ctx, s.clientFor(service.scope != nil), service.receiver(), nil, func() (*http.Request, error) {
		request, err := newRequest(ctx, service.hookOfNews(n))
		if err == nil {
			request.Header.Set("Idempotency-Key", n.key(s.clusterID()))
		}
		return request, err
	})
}

// ping sends a heartbeat.
func (s *Sender) ping(ctx context.Context, service Service) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.exchange(ctx, s.clientFor(service.scope != nil), service.receiver(), nil, func() (*http.Request, error) {
		request, err := newRequest(ctx, service.withBearer(job.Webhook{URL: service.url}))
		if err == nil {
			request.Method = http.MethodGet // which every such service takes
		}
		return request, cmp.Or(err, ctx.Err())
	})
}
