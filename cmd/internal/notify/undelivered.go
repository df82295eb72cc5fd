package notify

import (
	"maps"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// failingAfter is how long tries must have failed before that is reported: the fourth comes after seven seconds.
	failingAfter = 5 * time.Second

	// failureKept is how long a failure is reported if no further notification is tried.
	failureKept = 24 * time.Hour

	// maxFailures bounds the memory to a few megabytes. Further jobs are only in the log.
	maxFailures = 10_000
)

// failures remembers the receivers that have not taken a job's latest notification. The zero value is empty.
type failures struct {
	mu sync.Mutex
	of map[destination]failure
}

// destination tells the receivers of a job apart, as far as a notification does.
type destination struct {
	job         string
	own, starts bool
}

type failure struct {
	gateway.Undelivered
	final bool // it is not tried again
}

// record records how a try has ended.
func (f *failures) record(n *orrerypb.Notification, done actors.NotifyDone, now time.Time) {
	to := destination{n.GetJob(), n.GetWebhook() != nil, n.GetKind() == store.NotificationBefore}
	f.mu.Lock()
	defer f.mu.Unlock()
	was, known := f.of[to]
	made := wire.Time(n.GetAtNs())
	switch {
	case done.Err == "":
		delete(f.of, to)
	case known || len(f.of) < maxFailures:
		if !known {
			was.Undelivered = gateway.Undelivered{Job: to.job, Own: to.own, Since: now}
		}
		if !known || done.Wait == 0 { // otherwise no request was made
			was.Err = done.Err
		}
		if made.After(was.Made) {
			was.Made = made
		}
		was.At = now
		was.final = done.Final
		if f.of == nil {
			f.of = map[destination]failure{}
		}
		f.of[to] = was
	}
}

// forgetConfigured forgets the failures of the member's receivers.
func (f *failures) forgetConfigured() {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.of, func(to destination, _ failure) bool { return !to.own })
}

func (f *failures) list(now time.Time) (all []gateway.Undelivered) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for to, one := range f.of {
		if now.Sub(one.At) > failureKept {
			delete(f.of, to)
		} else if one.final || one.At.Sub(one.Since) >= failingAfter {
			all = append(all, one.Undelivered)
		}
	}
	return all
}

// Undelivered returns, in no order, the notifications that were refused or keep failing. Each is listed until its
// receiver takes a later one of the job, for at most a day.
func (s *Sender) Undelivered() []gateway.Undelivered { return s.failures.list(time.Now()) }
