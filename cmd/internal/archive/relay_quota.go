package archive

import (
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	quotaPeriod = 24 * time.Hour

	// minCharge is what the smallest object counts as, which also bounds their number.
	minCharge = 8 << 10
)

// Quota bounds what each untrusted caller writes through one server: a day's amount at once, and then that much a day.
// It is safe for concurrent use. A nil Quota has no limit.
type Quota struct {
	perDay int64
	log    *slog.Logger

	mu       sync.Mutex
	accounts map[string]account // of the callers that have written lately
	swept    time.Time
}

type account struct {
	settled time.Time // when all of its quota is available again
	logged  time.Time
}

// NewQuota returns a quota of a positive number of bytes a day. It logs each caller that is refused, once an hour.
func NewQuota(perDay int64, log *slog.Logger) *Quota {
	return &Quota{perDay: perDay, log: log, accounts: map[string]account{}}
}

// worth returns the time in which a caller earns an object.
func (q *Quota) worth(size int) time.Duration {
	return time.Duration(float64(quotaPeriod) * float64(max(size, minCharge)) / float64(q.perDay))
}

// charge counts an object. If that does not fit, the error is Forbidden, so that a member tries no other server.
func (q *Quota) charge(caller string, size int) error {
	if q == nil {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if now.Sub(q.swept) > time.Hour {
		maps.DeleteFunc(q.accounts, func(_ string, a account) bool { return a.settled.Before(now) })
		q.swept = now
	}
	a := q.accounts[caller]
	owed := max(0, a.settled.Sub(now)) + q.worth(size)
	if owed <= quotaPeriod {
		q.accounts[caller] = account{now.Add(owed), a.logged}
		return nil
	}
	if now.Sub(a.logged) > time.Hour {
		q.accounts[caller] = account{a.settled, now}
		q.log.Warn("a remote worker has reached remote-output-per-day: raise that if its jobs print so much, "+
			"or else remove the worker", "member", caller, "bytes", q.perDay)
	}
	return check.Errorf(check.Forbidden,
		"%s has reached its limit of %d MiB of output a day: print less, or raise remote-output-per-day on the servers",
		caller, q.perDay>>20)
}

// refund takes a charge back.
func (q *Quota) refund(caller string, size int) {
	if q == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	a := q.accounts[caller]
	q.accounts[caller] = account{a.settled.Add(-q.worth(size)), a.logged}
}
