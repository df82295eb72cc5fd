package notify

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// failingAfter is how long tries must have failed before that is reported: the fourth comes after seven seconds.
	failingAfter = 5 * time.Second

	// failureKept is how long the failure of a job's own webhook is reported if nothing further is tried.
	failureKept = 24 * time.Hour

	// lookupTimeout is how long a status waits to learn which receivers still exist.
	lookupTimeout = time.Second

	// maxFailures bounds the memory to a few megabytes. Further jobs are only in the log.
	maxFailures = 10_000
)

// failures remembers the receivers that have not taken a job's latest notification.
type failures struct {
	log *slog.Logger

	mu     sync.Mutex
	of     map[destination]failure
	logged map[string]bool // the receivers that the log says are failing
}

// destination is one receiver of one job's events, or one receiver of incidents.
type destination struct {
	job      string   // "": it is about incidents
	scope    string   // whose receiver of incidents it is
	address  string   // of an owner
	receiver identity // zero: the job's own webhook
	webhook  uint32   // the hash of the URL of its own webhook
}

// label names the receiver in the log.
func (to destination) label() string {
	if to.receiver.name == "" {
		return "webhook of job " + to.job
	}
	return strings.TrimSpace(to.receiver.name + " " + to.address)
}

// identity tells a listed receiver from the others, and from a former one of its name.
type identity struct{ name, secret string }

type failure struct {
	gateway.Undelivered
	final bool // it is not tried again
}

func (one failure) keepsFailing() bool { return !one.final && one.At.Sub(one.Since) >= failingAfter }

// tried records how a try to send a notification has ended, and returns that error. It counts for the jobs of a summary too.
// A failure that is not final also counts for the jobs whose notifications wait behind it.
func (f *failures) tried(n *orrerypb.Notification, to destination, err error) error {
	rows := append([]*orrerypb.Notification{n}, n.GetDelivery().GetOthers()...)
	if err == nil {
		var jobs []string
		for _, row := range rows {
			jobs = append(jobs, row.GetJob())
		}
		f.delivered(to, jobs...)
		return nil
	}
	if orrery.CodeOf(err) != orrery.Invalid {
		rows = append(rows, n.GetDelivery().GetWaiting()...)
	}
	for _, row := range rows {
		to.job = row.GetJob()
		f.failed(to, withLoss(err, row), wire.Time(row.GetAtNs()), time.Now())
	}
	return withLoss(err, n)
}

// withLoss adds to a refusal which execution's message is lost by it.
func withLoss(err error, n *orrerypb.Notification) error {
	if orrery.CodeOf(err) != orrery.Invalid || n.GetExecution() == 0 {
		return err
	}
	return orrery.Invalidf("%v, so the message about execution %d was dropped", err, n.GetExecution())
}

// observe records how a try has ended. made is when its notification was made.
func (f *failures) observe(to destination, err error, made time.Time) {
	if err == nil {
		f.delivered(to, to.job)
	} else {
		f.failed(to, err, made, time.Now())
	}
}

// delivered ends the failures of a receiver. What it has refused of other jobs stays, as the fault may be theirs: a
// wrong owner_email, for example.
func (f *failures) delivered(to destination, jobs ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, job := range jobs {
		to.job = job
		delete(f.of, to)
	}
	if f.logged[to.label()] {
		delete(f.logged, to.label())
		f.log.Info("notification receiver has recovered", "receiver", to.label())
	}
	if to.receiver.name != "" {
		maps.DeleteFunc(f.of, func(d destination, one failure) bool {
			return d.receiver == to.receiver && d.address == to.address && !one.final
		})
	}
}

func (f *failures) failed(to destination, err error, made, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	one, known := f.of[to]
	if !known && len(f.of) >= maxFailures {
		return
	}
	if !known {
		one.Undelivered = gateway.Undelivered{Job: to.job, Scope: to.scope, Receiver: to.receiver.name, Since: now}
	}
	one.final = orrery.CodeOf(err) == orrery.Invalid
	if made.After(one.Made) {
		one.Made = made
	}
	one.Err, one.At = err.Error(), now
	if f.of == nil {
		f.of, f.logged = map[destination]failure{}, map[string]bool{}
	}
	f.of[to] = one
	if one.keepsFailing() && !f.logged[to.label()] && len(f.logged) < maxFailures {
		f.logged[to.label()] = true
		f.log.Warn("notification receiver keeps failing", "receiver", to.label(), "error", err)
	}
}

// forgetFormerOwners forgets the failures of the addresses that no longer own a job.
func (f *failures) forgetFormerOwners(job string, owners []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(to destination, _ failure) bool {
		return to.job == job && to.address != "" && !slices.Contains(owners, to.address)
	})
}

// failingAddress returns the first owner's address for which a receiver fails, or "".
func (f *failures) failingAddress(receiver string) (first string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to := range f.of {
		if to.receiver.name == receiver && to.address != "" && (first == "" || to.address < first) {
			first = to.address
		}
	}
	return first
}

// forget forgets the failures of the listed receivers that match.
func (f *failures) forget(matches func(destination) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(to destination, _ failure) bool { return to.receiver.name != "" && matches(to) })
}

// forgetFormer forgets the failures of receivers that have been deleted or changed.
func (f *failures) forgetFormer(current []entry) {
	byName := map[string]entry{}
	for _, e := range current {
		byName[e.Name] = e
	}
	f.forget(func(to destination) bool {
		e := byName[to.receiver.name]
		return e.Error == "" && e.identity() != to.receiver // with an error, its address is unknown
	})
}

func (f *failures) list(now time.Time) (all []gateway.Undelivered) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		if one.Receiver == "" && now.Sub(one.At) > failureKept {
			delete(f.of, to)
		} else if one.final || one.keepsFailing() {
			all = append(all, one.Undelivered)
		}
	}
	return all
}

// Undelivered returns, in no order, the notifications that were refused or keep failing. Each is listed until its
// receiver works, or is changed or deleted; one for a job's own webhook, for at most a day.
func (s *Sender) Undelivered() []gateway.Undelivered {
	if len(s.failures.list(time.Now())) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, lookupTimeout)
	defer cancel()
	if current, err := s.entries(ctx); err == nil {
		s.failures.forgetFormer(current)
	}
	s.forgetReplacedOwners(ctx)
	return s.failures.list(time.Now())
}

// forgetReplacedOwners forgets the refusals of addresses that their jobs no longer name. No retry would end those.
func (s *Sender) forgetReplacedOwners(ctx context.Context) {
	for _, job := range s.failures.jobsWithRefusedOwners() {
		found, _ := s.read(ctx, &orrerypb.Request{ // without it, the refusal stays
			Body: &orrerypb.Request_GetJob{GetJob: &orrerypb.GetJobRequest{Name: job}},
		})
		for _, view := range found.GetJobs() {
			addresses, _ := s.hooks.Load().Mail.owners(view.GetRecord().GetJob().GetOwnerEmail())
			if addresses != nil { // otherwise the owner may be its scope's
				s.failures.forgetFormerOwners(job, addresses)
			}
		}
	}
}

// maxOwnerLookups bounds the jobs that one status reads for that.
const maxOwnerLookups = 100

func (f *failures) jobsWithRefusedOwners() (jobs []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		if to.job != "" && to.address != "" && one.final && len(jobs) < maxOwnerLookups {
			jobs = append(jobs, to.job)
		}
	}
	return jobs
}
