package promise

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// waitsAt reports whether an execution waited for other jobs just before a point.
func (x *executionFacts) waitsAt(p point) bool {
	again := slices.ContainsFunc(x.laterWaits, func(w pauseSpan) bool { return w.from.before(p) && !w.to.before(p) })
	return (again || (x.waiting.before(p) && !x.freed.before(p))) && !x.closed.before(p)
}

// heldAt reports whether an execution was held just before a point.
func (x *executionFacts) heldAt(p point) bool {
	return slices.ContainsFunc(x.holds, func(h pauseSpan) bool { return h.from.before(p) && !h.to.before(p) }) &&
		!x.closed.before(p)
}

// holdEnded returns when the last hold of an execution ended, or a wait for other jobs that took it back.
func (x *executionFacts) holdEnded() (end point) {
	if x.holds != nil {
		end = x.holds[len(x.holds)-1].to
	}
	for _, w := range x.laterWaits {
		end = later(end, w.to)
	}
	return end
}

// keepsTurn reports whether an execution is chained and owed, so that it only gives way to one for the same work.
func (x *executionFacts) keepsTurn() bool {
	return x.firm && x.cause == execution.CauseChain && x.backfill == nil
}

// rivals reports whether one of two executions of a job may be dropped in favour of the other.
func (x *executionFacts) rivals(y *executionFacts) bool {
	return (!x.keepsTurn() && !y.keepsTurn()) || x.sameWork(y)
}

// openAt reports whether an execution was open just before a point.
func (x *executionFacts) openAt(p point) bool {
	return x.created.before(p) && !x.closed.before(p) && !slices.ContainsFunc(x.formerEnds, func(y *executionFacts) bool {
		return y.closed.before(p) && !y.reopened.before(p)
	})
}

// versionAt returns the version in force just before a point, or nil.
func (j *jobFacts) versionAt(p point) *version {
	for _, v := range slices.Backward(j.versions) {
		if v.before(p) && !j.deleted.before(p) {
			return v
		}
	}
	return nil
}

// named returns the version of the job that had a name just before a point, or nil.
func (l *ledger) named(name string, p point) *version {
	for _, j := range l.jobs {
		if j.name == name && j.versionAt(p) != nil {
			return j.versionAt(p)
		}
	}
	return nil
}

// endOn returns the execution of a job that last ended on a date before a point, or nil. Skips do not count. With a
// backfill, only its executions do.
func (j *jobFacts) endOn(date schedule.Date, p point, b *backfill) (last *executionFacts) {
	for _, x := range j.withFormerEnds() {
		if x.date == date && x.closed.before(p) && x.outcome != execution.OutcomeSkipped && x.reason != "over" &&
			x.standsForDate() && (b != nil || !x.leftDateOwed) && (b == nil || x.backfill == b) && (last == nil || last.closed.before(x.closed)) {
			last = x
		}
	}
	return last
}

func later(p, q point) point {
	if p.seq > q.seq {
		return p
	}
	return q
}

// elsewhere reports whether pings run an execution, instead of a member.
func (x *executionFacts) elsewhere() bool { return x.version != nil && x.version.def.Elsewhere() }

// superseded reports whether a later due time was decided by the time that an execution closed.
func (x *executionFacts) superseded() bool {
	return slices.ContainsFunc(x.job.executions, func(y *executionFacts) bool {
		return y.id > x.id && y.due != 0 && y.created.before(x.closed)
	})
}

// lastAttempts returns the last attempt of each slot.
func (x *executionFacts) lastAttempts() map[int]*attempt {
	last := map[int]*attempt{}
	for _, a := range x.attempts {
		last[a.id.Slot] = a
	}
	return last
}

// never is later than any time or stamp.
const never = math.MaxInt64 / 2

// pointAt returns the point after everything that was applied by a time.
func (h *History) pointAt(at time.Duration) point {
	commits := h.ledger().commits
	i, _ := slices.BinarySearchFunc(commits, at+1, func(p point, at time.Duration) int { return cmp.Compare(p.at, at) })
	if i > 0 {
		return point{seq: commits[i-1].seq, at: at}
	}
	return point{seq: 1, at: at}
}

// dueAfter returns the stamp after which the due times of a version count. It may have kept a head that a pause holds.
func (v *version) dueAfter() int64 {
	if v.next != 0 {
		return min(v.stamp, v.next-1)
	}
	return v.stamp
}

// decidedBefore returns the latest due time that was decided before a point, or since if that is later.
func (j *jobFacts) decidedBefore(p point, since int64) int64 {
	for _, d := range slices.Backward(j.decisions) {
		if d.before(p) {
			return max(since, d.last())
		}
	}
	return since
}
