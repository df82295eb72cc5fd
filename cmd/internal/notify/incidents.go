package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A receiver of incidents gets no events. With each survey of the status, it gets a courier that sends it the difference
// from what it was last told. This file says who the receivers are, and which incidents each gets.

// subscriber is a receiver of incidents.
type subscriber struct {
	id          string      // in the ledger; it changes with the address, so a new address hears of all open incidents
	destination destination // under which its failures are listed
	service     Service     // with its secrets filled in; zero: the receiver is gone
	includes    func(incident.Entry) bool
	standsIn    bool // for the receivers of scopes, while those reach nobody
}

func (to subscriber) isGone() bool { return to.service.kind == nil }

// roster has the receivers of one survey.
type roster struct {
	all        []subscriber
	index      map[string]int // into all, by id; that of a mailbox in lower case
	unreadable []string       // the names of those whose address cannot be read now
	isPartial  bool           // the stored ones cannot be listed now
}

// add adds a receiver. If the roster has its address, that one gets the incidents of both, so none arrives twice.
func (r *roster) add(to subscriber) {
	key := to.id
	if to.service.Name == mailService {
		key = strings.ToLower(key)
	}
	i, isListed := r.index[key]
	if !isListed {
		r.index[key] = len(r.all)
		r.all = append(r.all, to)
		return
	}
	r.all[i].standsIn = r.all[i].standsIn || to.standsIn
	first := r.all[i].includes
	r.all[i].includes = func(e incident.Entry) bool { return first(e) || to.includes(e) }
}

func (r roster) hasMailbox(address string) bool {
	_, isListed := r.index[strings.ToLower(mailboxPrefix+address)]
	return isListed
}

// mayHave reports whether a receiver that the roster does not list may still exist.
func (r roster) mayHave(to subscriber) bool {
	return r.isPartial || slices.Contains(r.unreadable, to.destination.receiver.name)
}

// couriers has those of one ledger, by the ids of their receivers. Only the monitor's goroutine uses it.
type couriers map[string]*courier

// Lead sends the incidents of a survey, which it only asks for if there are or were receivers. With nil, it stops sending,
// because this server no longer leads. It waits for no receiver. Lead and [Sender.Follow] must not be called concurrently.
func (s *Sender) Lead(ctx context.Context, survey func() incident.Survey) error {
	if survey == nil {
		s.leading.stopOthers(nil)
		return nil
	}
	status, err := s.status(ctx, &orrerypb.StatusRequest{})
	if err != nil || status.GetRestored().GetDrill() {
		s.leading.stopOthers(nil)
		return err
	}
	told := stateLedger{s}
	hooks, err := s.currentHooks(ctx)
	if err != nil {
		return err
	}
	scopes, err := s.scopes(ctx, "")
	if err != nil {
		return err
	}
	known, err := told.receivers(ctx)
	if err != nil {
		return err
	}
	receivers := s.subscribers(ctx, hooks, scopes)
	s.hasSubscribers.Store(len(receivers.all) > 0 || hooks.Mail.Incidents)
	current := incident.Survey{At: time.Now()}
	if s.hasSubscribers.Load() || len(known) > 0 {
		current = survey()
	}
	for _, owner := range hooks.owners(current, known, scopes) {
		receivers.add(owner)
	}
	s.failures.forget(func(to destination) bool {
		return to.job == 0 && to.address != "" && !receivers.hasMailbox(to.address)
	})
	receivers.addGone(known)
	when := func(scope string) job.News { return scopes[scope].Notifies(hooks.Wants()).When }
	s.dispatchAll(s.leading, s.cfg.Leads, receivers, current, when, told)
	return nil
}

// Follow sends the incidents that no leader can send, such as that there is none. They go to the cluster's receivers as far
// as this server knows them, and it resolves them itself.
func (s *Sender) Follow(ctx context.Context, survey incident.Survey) error {
	known, _ := s.withoutLeader.receivers(ctx) // it cannot fail
	if len(known)+len(survey.Entries) == 0 {
		s.following.stopOthers(nil)
		return nil
	}
	if status, _ := s.status(ctx, &orrerypb.StatusRequest{}); status.GetRestored().GetDrill() {
		return nil
	}
	hooks, err := s.currentHooks(ctx) // those of the configuration are there even after an error
	receivers := s.subscribers(ctx, hooks, nil)
	receivers.isPartial = err != nil
	receivers.addGone(known)
	s.dispatchAll(s.following, func() bool { return true }, receivers, survey, func(string) job.News { return 0 }, s.withoutLeader)
	return err
}

// Changed returns a channel that tells the monitor to check the status soon, because a job may have got or lost an incident.
func (s *Sender) Changed() <-chan struct{} { return s.changed }

// noteEvent asks the monitor to check the status soon, if a notification is about a problem or a recovery.
func (s *Sender) noteEvent(n *orrerypb.Notification) {
	if eventOf(n) != 0 && s.hasSubscribers.Load() {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}

// dispatchAll gives each receiver's courier its assignment. when is as in [incident.Audience].
func (s *Sender) dispatchAll(
	team couriers, isValid func() bool, receivers roster, survey incident.Survey, when func(string) job.News, told ledger,
) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	team.noteWithdrawals(survey.At)
	team.stopOthers(receivers.all)
	for _, to := range receivers.all {
		if team[to.id] == nil {
			ctx, stop := context.WithCancel(s.ctx)
			c := &courier{sender: s, latest: make(chan assignment, 1), stop: stop, isValid: isValid}
			team[to.id] = c
			s.work.Go(func() { c.run(ctx) })
			if to.isGone() {
				s.cfg.Log.Warn("a receiver that this server does not know has open incidents: if it was removed, close them by hand",
					"receiver", to.id)
			}
		}
		c := team[to.id]
		a := assignment{to: to, survey: survey, when: when, ledger: told, doubtedAt: c.doubtedAt}
		if !to.isGone() {
			c.last, c.lastSeen = to, survey.At
		} else {
			a.former = c.formerAddress(receivers, survey.At)
		}
		c.assign(a)
	}
}

// stopOthers stops the couriers of all receivers but some.
func (team couriers) stopOthers(staying []subscriber) {
	stays := map[string]bool{}
	for _, to := range staying {
		stays[to.id] = true
	}
	for id, c := range team {
		if !stays[id] {
			c.stop()
			delete(team, id)
		}
	}
}

// addGone adds the receivers that the ledger knows, and that the roster lacks.
func (r *roster) addGone(known []string) {
	isListed := map[string]bool{}
	for _, to := range r.all {
		isListed[to.id] = true
	}
	for _, id := range known {
		if !isListed[id] {
			r.all = append(r.all, subscriber{id: id})
		}
	}
}

// subscribers returns the services that get incidents: those of the cluster, and of some scopes. One whose secret cannot be
// read is left out, and reported as failing.
func (s *Sender) subscribers(ctx context.Context, hooks Hooks, scopes map[string]*access.Scope) roster {
	r := roster{index: map[string]int{}}
	add := func(scope string, services []Service, includes func(incident.Entry) bool) {
		for i, service := range services {
			if !service.incidents {
				continue
			}
			e := s.entryOf(ctx, i, service)
			to := subscriber{destination: destination{receiver: e.identity(), scope: scope}, service: e.alone.Services[0]}
			if e.Error != "" {
				s.failures.observe(to.destination, errors.New(e.Error))
				r.unreadable = append(r.unreadable, e.Name)
				continue
			}
			to.service.cluster = s.clusterName() // pagers know incidents by that name
			to.id = fmt.Sprintf("%s/%s/%08x", service.Name, scope, hash(e.secret+" "+to.service.cluster))
			if service.Name == mailService {
				to.id = mailboxPrefix + to.service.url
			}
			ownFailure := incident.OfProblem("receiver:" + e.Name)
			to.includes = func(entry incident.Entry) bool { return entry.ID != ownFailure && includes(entry) }
			to.standsIn = scope == ""
			r.add(to)
		}
	}
	isServed := s.servedScopes(ctx, scopes)
	add("", hooks.Services, func(e incident.Entry) bool { return e.Job == "" || !isServed[e.Scope] })
	for _, name := range slices.Sorted(maps.Keys(scopes)) {
		add(name, Hooks{}.servicesOf(scopes[name]), func(e incident.Entry) bool { return e.Scope == name })
	}
	return r
}

// servedScopes returns the scopes that have a receiver through which a failure reaches somebody. The incidents of all
// others go to the cluster's receivers. healthchecks does not count, because it ignores the jobs that have no check.
func (s *Sender) servedScopes(ctx context.Context, scopes map[string]*access.Scope) map[string]bool {
	isFailing := map[string]bool{}
	for _, u := range s.Undelivered() {
		isFailing[u.Receiver] = true
	}
	isServed := map[string]bool{}
	for name, scope := range scopes {
		isServed[name] = slices.ContainsFunc(s.entriesOf(ctx, Hooks{}.servicesOf(scope)), func(e entry) bool {
			return e.Service != "healthchecks" && e.Error == "" && !isFailing[e.Name]
		})
	}
	return isServed
}

// mailboxPrefix begins the id of a mailbox in the ledger, whether it is an owner's or a receiver's.
const mailboxPrefix = "mailbox/"

// owners returns a receiver for each address that owns a job with an incident, or that the ledger knows. There are none
// unless owners get incidents.
func (h Hooks) owners(survey incident.Survey, known []string, scopes map[string]*access.Scope) (all []subscriber) {
	if !h.Mail.Incidents || h.Mail.Host == "" {
		return nil
	}
	jobs := map[string]map[string]bool{} // by address
	for _, id := range known {
		if address, isMailbox := strings.CutPrefix(id, mailboxPrefix); isMailbox {
			jobs[address] = map[string]bool{}
		}
	}
	for _, e := range survey.Entries {
		owner := e.Definition.OwnerEmail
		if scope := scopes[e.Scope]; scope != nil && e.Job != "" {
			owner = cmp.Or(owner, scope.OwnerEmail)
		}
		addresses, _ := h.Mail.owners(owner) // it was checked when the job was written
		for _, address := range addresses {
			if jobs[address] == nil {
				jobs[address] = map[string]bool{}
			}
			jobs[address][e.Job] = true
		}
	}
	for _, address := range slices.Sorted(maps.Keys(jobs)) {
		all = append(all, subscriber{
			id:          mailboxPrefix + address,
			destination: destination{receiver: h.mailEntry().identity(), address: address},
			service:     mailTo(address),
			includes:    func(e incident.Entry) bool { return jobs[address][e.Job] },
		})
	}
	return all
}

// status asks the local state for its status.
func (s *Sender) status(ctx context.Context, request *orrerypb.StatusRequest) (*orrerypb.Response, error) {
	return s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: request}})
}

// read sends a request to the state. A refusal is returned as an error.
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
