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

	// firstLimit is how long a run may take if its job has no usual time. One that hangs at night is then reported in the
	// morning.
	firstLimit = 6 * time.Hour

	// fewSkips is how many later due times show that a run keeps holding others back, or that they pile up beside it.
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
	Beside    uint64        // other scheduled runs of its job that are running
	Blocked   time.Duration // the longest that another run has waited for it; 0: none waits

	FillsSlots bool // with those beside it, it holds nearly all slots of a member
	MayLast    bool // it has a time limit that will end it, or is a service that a boot has started
}

// MayBeStuck reports whether the run would be stuck if it held others back. It needs only Ran, Usual and SlowAfter.
func (r Run) MayBeStuck() bool {
	return r.Ran > cmp.Or(r.SlowAfter, max(usualFactor*r.Usual, LongWait))
}

// IsStuck reports whether the run is not expected to end by itself. One within its usual time never is, however many
// others it holds back.
func (r Run) IsStuck() bool {
	later := r.Skips + r.Beside
	holdsBack := later >= fewSkips || r.Blocked > LongWait || r.FillsSlots
	switch {
	case !r.MayBeStuck():
		return false
	case r.SlowAfter > 0:
		return holdsBack || r.Ran/slowFactor > r.SlowAfter
	case r.Usual > 0:
		return holdsBack || r.Ran > minAlone
	case r.FillsSlots, r.Ran > firstLimit && !r.MayLast:
		return true
	}
	return later >= ManySkips || r.Blocked > LongInLine || (later >= fewSkips && r.Ran > LongInLine)
}
