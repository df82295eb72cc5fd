package notify

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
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

// failures remembers the receivers that have not taken a job's latest notification. The zero value is empty.
type failures struct {
	mu sync.Mutex
	of map[destination]failure
}

// destination is one receiver of one job.
type destination struct {
	job      string
	receiver identity // zero: the job's own webhook
	starts   bool     // of its own webhooks, the one for starts
}

// identity tells a listed receiver from the others, and from a former one of its name.
type identity struct{ name, secret string }

type failure struct {
	gateway.Undelivered
	final bool // it is not tried again
}

// observer is told how each try to reach a receiver has ended, and returns that error. Waiting for a batch, or having
// been in one, is no try.
type observer func(error) error

func unobserved(err error) error { return err }

// observer returns the observer for a notification to a receiver.
func (f *failures) observer(n *orrerypb.Notification, receiver identity) observer {
	to := destination{n.GetJob(), receiver, receiver.name == "" && n.GetKind() == store.NotificationBefore}
	return func(err error) error {
		if err == nil {
			f.delivered(to)
		} else {
			f.failed(to, err, wire.Time(n.GetAtNs()), time.Now())
		}
		return err
	}
}

// delivered ends the failures of a receiver. What it has refused of other jobs stays, as the fault may be theirs: a
// wrong owner_email, for example.
func (f *failures) delivered(to destination) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.of, to)
	if to.receiver.name != "" {
		maps.DeleteFunc(f.of, func(d destination, one failure) bool { return d.receiver == to.receiver && !one.final })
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
		one.Undelivered = gateway.Undelivered{Job: to.job, Receiver: to.receiver.name, Since: now}
	}
	one.final = orrery.CodeOf(err) == orrery.Invalid
	if paused, ok := errors.AsType[*pausedError](err); ok {
		err = paused.lastErr
	}
	if made.After(one.Made) {
		one.Made = made
	}
	one.Err, one.At = err.Error(), now
	if f.of == nil {
		f.of = map[destination]failure{}
	}
	f.of[to] = one
}

// forget forgets the failures of the listed receivers that match.
func (f *failures) forget(matches func(identity) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(to destination, _ failure) bool { return to.receiver.name != "" && matches(to.receiver) })
}

// forgetFormer forgets the failures of receivers that have been deleted or changed.
func (f *failures) forgetFormer(current []entry) {
	byName := map[string]entry{}
	for _, e := range current {
		byName[e.Name] = e
	}
	f.forget(func(id identity) bool {
		e := byName[id.name]
		return e.Error == "" && e.identity() != id // with an error, its address is unknown
	})
}

func (f *failures) list(now time.Time) (all []gateway.Undelivered) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		if one.Receiver == "" && now.Sub(one.At) > failureKept {
			delete(f.of, to)
		} else if one.final || one.At.Sub(one.Since) >= failingAfter {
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
	return s.failures.list(time.Now())
}
