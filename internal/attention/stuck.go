package attention

import (
	"cmp"
	"time"
)

// EventStuck is the kind of the event, and of the notification, about a stuck run.
const EventStuck = "stuck"

const (
	// usualFactor is how many times its job's longest recent success a run may take. Twice is only slow.
	usualFactor = 3

	// slowFactor is that factor for a slow_after, while the run holds nothing back.
	slowFactor = 2

	// minAlone is how long a run may always take while it holds nothing back: twice the time that makes one slow.
	minAlone = 20 * time.Minute

	// fewSkips is how many skips behind a run show that it keeps holding others back.
	fewSkips = 3

	// ManySkips is how many skips are more than an author can have meant, if the job's usual time is unknown.
	ManySkips = 20
)

// Run is what is known about a running attempt.
type Run struct {
	Ran       time.Duration // so far
	Usual     time.Duration // the longest of its job's recent successes; 0: unknown
	SlowAfter time.Duration // 0: its job has none
	Skips     uint64        // runs that were skipped behind it
	Blocked   time.Duration // the longest that another run has waited for it; 0: none waits
}

// MayBeStuck reports whether the run would be stuck if it held others back. It ignores Skips and Blocked.
func (r Run) MayBeStuck() bool {
	return r.Ran > cmp.Or(r.SlowAfter, max(usualFactor*r.Usual, LongWait))
}

// IsStuck reports whether the run is not expected to end by itself. One within its usual time never is, however many
// others it holds back.
func (r Run) IsStuck() bool {
	holdsBack := r.Skips >= fewSkips || r.Blocked > LongWait
	switch {
	case !r.MayBeStuck():
		return false
	case r.SlowAfter > 0:
		return holdsBack || r.Ran/slowFactor > r.SlowAfter
	case r.Usual > 0:
		return holdsBack || r.Ran > minAlone
	}
	return r.Skips >= ManySkips || r.Blocked > LongInLine || (r.Skips >= fewSkips && r.Ran > LongInLine)
}
