package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// waits checks the date of each execution, and that one with wait_for waits exactly until its jobs have ended as
// required on that date.
func waits(t *checker) {
	l := t.ledger()
	w := newTimekeeping(t)
	requested, log := map[execution.ID]schedule.Date{}, readRequests(t.History)
	for _, r := range t.Requests {
		for _, e := range log.effects[r.Request.GetRequestId()] {
			if run := detailedRun(r.Request); run != nil {
				requested[execution.ID(e.answer.GetExecution())] = schedule.Date(run.GetDate())
			}
		}
	}
	for _, x := range l.executions {
		if x.version == nil || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		t.checkDate(x, requested[x.id])
		if x.waiting.happened() || len(x.version.def.WaitFor) > 0 {
			w.checkWait(x)
			t.checkBlocker(x, "waited for other jobs", func(y *executionFacts) bool {
				return y.waitsAt(x.closed) || y.heldAt(x.closed)
			})
		}
	}
}

func (t *checker) checkDate(x *executionFacts, want schedule.Date) {
	l := t.ledger()
	switch o, err := l.timetableOf(x.fired); {
	case x.cause == execution.CauseChain && x.date == 0 && x.closed.at == x.created.at: // it was refused
	case x.cause == execution.CauseChain && l.byID[x.root] != nil:
		want = l.byID[x.root].date
	case want != 0:
	case x.repairs != nil:
		want = cmp.Or(x.repairs.date, x.date) // a chain's refusal does not show its date
	case x.booking != nil && x.booking.request == nil:
		want = x.date // a person has released it after a restore, and it keeps its date
	case x.booking != nil && x.booking.version != nil:
		if o, err := l.timetableOf(x.booking.version); err == nil {
			want = o.dateFor(x.booking.due)
		}
	case x.cause == execution.CauseChain, x.cause == execution.CauseRepair, x.cause == execution.CauseBooking,
		err != nil, x.cause == execution.CauseManual && len(t.Requests) == 0:
		want = x.date // the history does not show it
	case x.due != 0:
		want = o.dateFor(x.due)
	default:
		want = o.dateFor(x.created.stamp)
	}
	if x.date != want {
		t.violation(x.created.at, "execution %d of %s was created at %s for the date %q instead of %q",
			x.id, x.job.name, moment(x.created.at), x.date, want)
	}
	for _, p := range l.processes[x.id] {
		if p.Date != x.date {
			t.violation(p.Started, "attempt %v of %s was given the date %q; its execution is for %q",
				p.Attempt, p.Job, p.Date, x.date)
		}
	}
}

// awaited returns a job that an execution had to wait for just before a point. If there is none, since is
// when that began.
func (t *checker) awaited(x *executionFacts, p point) (name string, since point) {
	v := x.job.versionAt(p)
	if v == nil ||
		x.date == 0 ||
		slices.Contains([]execution.CauseKind{
			execution.CauseManual, execution.CauseBoot, execution.CauseBooking, execution.CauseRepair,
		}, x.cause) {
		return "", p
	}
	since = later(v.point, x.created)
	for _, need := range v.def.WaitFor {
		other := t.ledger().named(need.Job, p)
		if other == nil || (x.backfill != nil && !t.includes(x.backfill, need.Job)) {
			continue
		}
		end := other.job.endOn(x.date, p, x.backfill)
		if end == nil && t.Opening != nil {
			return "", p // it may have ended before the history
		}
		if end == nil || !satisfies(need.On, end.outcome) {
			return need.Job, p
		}
		if slices.ContainsFunc(other.job.executions, func(y *executionFacts) bool {
			return y.date == x.date && y.backfill == x.backfill && y.due != 0 && y.due <= x.due && y.openAt(p)
		}) {
			return need.Job, p
		}
		since = later(since, t.lastStir(other, x.due, p))
	}
	return "", since
}

// lastStir returns when a job, or one before it in its chain, last changed before a point in a way that may settle a
// date. It is p if one still has work, now or up to the due time of the run that waits.
func (t *checker) lastStir(v *version, due int64, p point) point {
	last := v.point
	for _, x := range v.job.withFormerEnds() {
		if x.openAt(p) {
			return p
		} else if x.closed.before(p) {
			last = later(last, x.closed)
		}
	}
	if o, err := t.ledger().timetableOf(v); err == nil && !v.def.Disabled {
		if next := o.next(v.job.decidedBefore(p, v.dueAfter())); next != 0 && (t.wall(next) <= p.at || next <= due) {
			return p
		}
	}
	for _, d := range v.job.decisions {
		if d.before(p) {
			last = later(last, d.point)
		}
	}
	for _, need := range v.def.Needs {
		if parent := t.ledger().named(need.Job, p); parent != nil {
			last = later(last, t.lastStir(parent, due, p))
		}
	}
	return last
}

// checkWait checks the end of an execution's wait: not too early, not too late, and never beside a later rival for the
// same date.
func (w *timekeeping) checkWait(x *executionFacts) {
	end := w.orEnd(x.freed, x.firstPermitted(), x.closed)
	if !x.waiting.happened() {
		end = x.created
	}
	fail := func(format string, args ...any) {
		w.violation(end.at, "execution %d of %s, for %s, "+format, append([]any{x.id, x.job.name, x.date}, args...)...)
	}
	name, since := w.awaited(x, end)
	replaced := x.backfill == nil && slices.ContainsFunc(x.job.executions, func(y *executionFacts) bool {
		return y.date == x.date && y.backfill == nil && y.waiting.happened() && x.waitsAt(y.waiting) && y != x &&
			x.rivals(y)
	})
	limit := w.wall(startsFrom(x)) + x.version.def.WaitLimit()
	switch {
	case name != "" && x.permitted.happened() && !x.forced.happened():
		fail("was let go at %s, before %s had ended as required on that date", moment(end.at), name)
	case !x.waiting.happened():
	case name == "" && since.at < end.at:
		fail("waited until %s, although its jobs had ended as required at %s", moment(end.at), moment(since.at))
	case replaced:
		fail("kept waiting beside a later one for that date")
	case x.backfill == nil && end.at > w.excused.calm(max(limit, x.created.at, x.edited.at), w.late) &&
		!w.unknowable.touch(x.created.at, end.at):
		fail("waited until %s; it may wait until %s", moment(end.at), moment(limit))
	}
}

// checkBlocker checks that an execution was not skipped only because of some that overlap must ignore.
func (t *checker) checkBlocker(x *executionFacts, what string, ignored func(*executionFacts) bool) {
	if x.reason != execution.ReasonOverlap && x.reason != execution.ReasonQueueFull {
		return
	}
	if !slices.ContainsFunc(x.job.executions, func(y *executionFacts) bool {
		return y != x && y.openAt(x.closed) && !ignored(y)
	}) {
		t.violation(x.closed.at, "execution %d of %s was skipped at %s (%s), although all other open ones %s",
			x.id, x.job.name, moment(x.closed.at), x.reason, what)
	}
}
