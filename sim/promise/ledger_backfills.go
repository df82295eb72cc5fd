package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// backfill is a request for past due times, with the executions that followed from it.
type backfill struct {
	point
	id         uint64
	request    *orrerypb.StartBackfillRequest // nil: it is not known
	executions []*executionFacts
	cancelled  point
	owesRest   bool  // a failure has cancelled it, so its cancelled executions are undone
	stopped    point // when it was cancelled together with its running executions
}

// backfill returns the backfill with an id, and creates it if it is new.
func (r *reader) backfill(id uint64) *backfill {
	i := slices.IndexFunc(r.backfills, func(b *backfill) bool { return b.id == id })
	if i < 0 {
		i = len(r.backfills)
		r.backfills = append(r.backfills, &backfill{id: id})
	}
	return r.backfills[i]
}

func (r *reader) cancelled(b *backfill) {
	if !b.cancelled.happened() {
		b.cancelled = r.point
	}
	if len(r.stops) == 0 { // a failure has stopped it
		b.owesRest = true
		return
	}
	if r.stops[0] && !b.stopped.happened() {
		b.stopped = r.point
	}
	r.stops = r.stops[1:]
}

func (x *executionFacts) ofBackfill() bool { return x.backfill != nil }

// stuck reports whether all open runs of a backfill waited for other jobs just before a point.
func (b *backfill) stuck(p point) bool {
	return !slices.ContainsFunc(b.executions, func(x *executionFacts) bool { return x.openAt(p) && !x.waitsAt(p) })
}

// giveUpTurn ends the permission of an execution that gets a new one. A run of a backfill has filled its job until
// then, either itself or through the run that it has stepped back for.
func (x *executionFacts) giveUpTurn(at point) {
	if x.backfill != nil && x.permitted.happened() && x.permitted.at < at.at {
		x.formerTurns = append(x.formerTurns, pauseSpan{from: x.permitted, to: at})
	}
	x.permitted = point{}
}
