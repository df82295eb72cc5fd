package notify

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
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
	job      uint64   // its uid, which a rename keeps; 0: it is about incidents
	scope    string   // whose receiver of incidents it is
	address  string   // of an owner
	receiver identity // zero: the job's own webhook
	webhook  uint32   // the hash of the URL of its own webhook
}

// label names the receiver in the log. job is the name of its job.
func (to destination) label(job string) string {
	if to.receiver.name == "" {
		return "webhook of job " + job
	}
	return strings.TrimSpace(to.receiver.name + " " + to.address)
}

// identity tells a listed receiver from the others, and from a former one of its name.
type identity struct {
	name   string
	digest uint32 // the hash of its URL and credentials
}

type failure struct {
	gateway.Undelivered
	final   bool   // it is not tried again
	webhook uint32 // the [digestOf] the job's own webhook
}

func (one failure) keepsFailing() bool { return !one.final && one.At.Sub(one.Since) >= failingAfter }

// tried records how a try to send a notification has ended, and returns that error. It counts for the jobs of a summary too.
// A failure that is not final also counts for the jobs whose notifications wait behind it.
func (f *failures) tried(n *orrerypb.Notification, to destination, err error) error {
	rows := append([]*orrerypb.Notification{n}, n.GetDelivery().GetOthers()...)
	if err == nil {
		f.delivered(to, rows...)
		return nil
	}
	if check.CodeOf(err) != check.Invalid {
		rows = append(rows, n.GetDelivery().GetWaiting()...)
	}
	for _, row := range rows {
		f.failed(to, row, withLoss(err, row), time.Now())
	}
	return withLoss(err, n)
}

// withLoss adds to a refusal which execution's message is lost by it.
func withLoss(err error, n *orrerypb.Notification) error {
	if check.CodeOf(err) != check.Invalid || n.GetExecution() == 0 {
		return err
	}
	return check.Invalidf("%v, so the message about execution %d was dropped", err, n.GetExecution())
}

// observe records how a try to send an incident has ended.
func (f *failures) observe(to destination, err error) {
	if err == nil {
		f.delivered(to, nil)
	} else {
		f.failed(to, nil, err, time.Now())
	}
}

// delivered ends the failures of a receiver. What it has refused of other jobs stays, as the fault may be theirs: a
// wrong owner_email, for example. A nil row stands for an incident.
func (f *failures) delivered(to destination, rows ...*orrerypb.Notification) {
	f.mu.Lock()
	defer f.mu.Unlock()
	label := to.label(rows[0].GetJob())
	for _, row := range rows {
		to.job = row.GetUid()
		delete(f.of, to)
	}
	if f.logged[label] {
		delete(f.logged, label)
		f.log.Info("notification receiver has recovered", "receiver", label)
	}
	if to.receiver.name != "" {
		maps.DeleteFunc(f.of, func(d destination, one failure) bool {
			return d.receiver == to.receiver && d.address == to.address && !one.final
		})
	}
}

// failed records that a receiver has not taken a row, or an incident if row is nil.
func (f *failures) failed(to destination, row *orrerypb.Notification, err error, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	to.job = row.GetUid()
	one, known := f.of[to]
	if !known && len(f.of) >= maxFailures {
		return
	}
	if !known {
		one.Undelivered = gateway.Undelivered{Job: row.GetJob(), Scope: to.scope, Receiver: to.receiver.name, Since: now}
	}
	one.final = check.CodeOf(err) == check.Invalid
	one.webhook = digestOf(row.GetWebhook())
	one.Deleted = false // a restore may have brought the job back
	if made := wire.Time(row.GetAtNs()); made.After(one.Made) {
		one.Made = made
	}
	one.Err, one.At = err.Error(), now
	if f.of == nil {
		f.of, f.logged = map[destination]failure{}, map[string]bool{}
	}
	f.of[to] = one
	if label := to.label(row.GetJob()); one.keepsFailing() && !f.logged[label] && len(f.logged) < maxFailures {
		f.logged[label] = true
		f.log.Warn("notification receiver keeps failing", "receiver", label, "error", err)
	}
}

// forgetFormerOwners forgets the failures of the addresses that no longer own a job.
func (f *failures) forgetFormerOwners(job uint64, owners []string) {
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
	s.recallRefusals(s.ctx)
	defer s.recordRefusals(s.ctx)
	if len(s.failures.list(time.Now())) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, lookupTimeout)
	defer cancel()
	if current, err := s.entries(ctx); err == nil {
		s.failures.forgetFormer(current)
	}
	s.followJobs(ctx)
	return s.failures.list(time.Now())
}

// jobsPerRead is how many jobs one read of the state returns to [Sender.followJobs].
const jobsPerRead = 200

// followJobs brings the failures up to date with the renames, edits and deletions of their jobs.
func (s *Sender) followJobs(ctx context.Context) {
	for uids := range slices.Chunk(s.failures.jobs(), jobsPerRead) {
		request := &orrerypb.ListJobsRequest{Part: &orrerypb.ListPart{Ids: uids}}
		found, err := s.read(ctx, &orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: request}})
		if err != nil { // the failures stay as they are
			return
		}
		jobs := map[uint64]*orrerypb.JobRecord{}
		for _, uid := range uids {
			jobs[uid] = nil
		}
		for _, view := range found.GetJobs() {
			jobs[view.GetRecord().GetUid()] = view.GetRecord()
		}
		s.failures.follow(jobs, s.hooks.Load().Mail)
	}
}

// jobs returns the uids of the jobs that have failures, and are not known to be deleted.
func (f *failures) jobs() (uids []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		if to.job != 0 && !one.Deleted {
			uids = append(uids, to.job)
		}
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// follow gives the failures of some jobs their current names, and forgets those of the webhooks and owners that the jobs
// no longer have. No retry would end a refusal of those. The record of a deleted job is nil.
func (f *failures) follow(jobs map[uint64]*orrerypb.JobRecord, mail Mail) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		switch record, isRead := jobs[to.job]; {
		case !isRead:
		case record == nil:
			one.Deleted = true
			f.of[to] = one
		case one.isOfFormerWebhook(record), one.final && to.isFormerOwner(record, mail):
			delete(f.of, to)
		default:
			one.Job = record.GetJob().GetName()
			f.of[to] = one
		}
	}
}

// isOfFormerWebhook reports whether an own webhook has failed, and a later edit has changed or removed it.
func (one failure) isOfFormerWebhook(record *orrerypb.JobRecord) bool {
	notify := record.GetJob().GetNotify()
	return one.Receiver == "" && wire.Nanos(one.Made) < record.GetUpdatedNs() &&
		one.webhook != digestOf(notify.GetBefore()) && one.webhook != digestOf(notify.GetAfter())
}

// isFormerOwner reports whether the destination is an address, and the job now names others. The owner of a job
// that names none may be its scope's.
func (to destination) isFormerOwner(record *orrerypb.JobRecord, mail Mail) bool {
	if to.address == "" {
		return false
	}
	addresses, _ := mail.owners(record.GetJob().GetOwnerEmail())
	return addresses != nil && !slices.Contains(addresses, to.address)
}

// digestOf tells webhooks apart by their URLs, headers and payloads.
func digestOf(hook *orrerypb.Webhook) uint32 {
	return hash(fmt.Sprint(hook.GetUrl(), hook.GetHeaders(), hook.GetPayload()))
}
