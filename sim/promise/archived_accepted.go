package promise

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (

	// acceptedWithin is how long accepted work may take to reach a healthy bucket: 10 s between two files, and time to
	// seal and write one.
	acceptedWithin = 15 * time.Second

	// writeAgainWithin is how long a leader may take to repeat a write that has failed: a minute for an answer, and a
	// minute of pause.
	writeAgainWithin = 2 * time.Minute
)

// acceptance identifies the row about a booking, its cancellation or a manual run.
type acceptance struct {
	uid       uint64
	key       string
	execution uint64
	stamp     int64
}

// checkAccepted checks that bookings, their cancellations and manual runs reach the bucket within acceptedWithin, while
// the cluster and the bucket are healthy. set is the entry that set the archive.
func (t *checker) checkAccepted(set *Commit, found rowIndex) {
	written := map[acceptance]time.Duration{}
	unhealthy := []span(t.excusedPeriods(func(*Fault) bool { return true }))
	for i, w := range t.Archive.Writes {
		if !w.Confirmed {
			again := w.At + writeAgainWithin
			if i+1 < len(t.Archive.Writes) {
				again = min(again, t.Archive.Writes[i+1].At)
			}
			unhealthy = append(unhealthy, span{w.At, again})
			continue
		}
		for _, row := range w.Rows {
			work := row.GetAccepted()
			a := acceptance{work.GetUid(), work.GetKey(), work.GetExecution().GetId(), row.AtNs}
			if work != nil && written[a] == 0 {
				written[a] = w.At
			}
		}
	}
	excused := join(unhealthy)
	for i := range t.Commits {
		c := &t.Commits[i]
		by := c.At + acceptedWithin
		for _, e := range c.Events {
			a, what := acceptanceOf(e)
			isDue := what != "" && c.Index > set.Index && by < t.End
			if !isDue || excused.touch(c.At, by) || found.inGap(e) || t.keepsNoHistory(e) {
				continue
			}
			t.checks++
			if at := written[a]; at == 0 || at > by {
				t.violation(by, "%s of %s was accepted at %s, and was not in the healthy bucket %v later",
					what, e.GetJob(), moment(c.At), acceptedWithin)
			}
		}
	}
}

// acceptanceOf returns the row that an event needs, and its name in evidence. The name is "" if it needs none.
func acceptanceOf(e *orrerypb.Event) (a acceptance, what string) {
	a = acceptance{uid: e.GetUid(), stamp: e.GetAtNs()}
	switch kind := e.GetKind(); {
	case kind == store.EventBooked:
		a.key = e.GetName()
		what = "the booking " + a.key
	case kind == store.EventBookingCancelled:
		a.key = e.GetName()
		what = "the cancellation of " + a.key
	case kind == store.EventExecutionCreated && execution.CauseKind(e.GetCause()) == execution.CauseManual:
		a.execution = e.GetExecution()
		what = "a manual run"
	}
	return a, what
}

// keepsNoHistory reports whether the job of an event has ever asked not to be recorded.
func (t *checker) keepsNoHistory(e *orrerypb.Event) bool {
	for _, v := range t.ledger().byUID[job.UID(e.GetUid())].versions {
		if v.def.History == job.NoHistory {
			return true
		}
	}
	return false
}
