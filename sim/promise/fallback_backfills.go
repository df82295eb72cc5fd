package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// backfilled checks that a backfill runs each of its due times once, in order and within parallel, that it gives way
// to the runs of today, and that none of its runs is stranded.
func backfilled(t *checker) {
	for _, b := range t.ledger().backfills {
		for _, j := range t.ledger().jobs {
			if v := j.versionAt(b.point); v != nil && b.names(v) && t.covers(j.name) {
				t.checkDues(b, v)
			}
		}
		for _, x := range b.executions {
			if t.covers(x.job.name) {
				t.checks++
				t.checkTurn(b, x)
				t.checkStranded(b, x)
			}
		}
	}
	for _, j := range t.ledger().jobs {
		if t.covers(j.name) && slices.ContainsFunc(j.executions, (*executionFacts).ofBackfill) {
			for _, x := range j.executions {
				t.checkBlocker(x, "belonged to backfills", (*executionFacts).ofBackfill)
			}
		}
	}
}

// names reports whether a backfill asks for a job, by the name that it has in a version.
func (b *backfill) names(v *version) bool { return slices.Contains(b.request.GetNames(), v.def.Name) }

// includes reports whether a backfill names a job, or one that it runs after.
func (t *checker) includes(b *backfill, name string) bool {
	v := t.ledger().named(name, b.point)
	if v == nil {
		return false
	}
	return b.names(v) || slices.ContainsFunc(v.def.Needs, func(n job.Need) bool { return t.includes(b, n.Job) })
}

// checkDues compares the runs of a job in a backfill with the due times of its dates, by the calendars of that moment.
func (t *checker) checkDues(b *backfill, v *version) {
	o, err := t.ledger().timetableOf(v)
	if err != nil {
		return // the calendar reports it
	}
	var want, got []moment
	from, to := schedule.Date(b.request.GetFromDate()), schedule.Date(b.request.GetToDate())
	if from < o.dateFor(v.job.created) { // an interval continues backwards
		past := *v
		past.reach = int64(from-unixDate-2) * dayNanos
		o, _ = t.ledger().timetableOf(&past)
	}
	for due := o.Next(int64(from-unixDate-2) * dayNanos); due != 0 &&
		due <= b.stamp && o.dateFor(due) <= to; due = o.Next(due) {
		if o.dateFor(due) >= from {
			want = append(want, moment(t.wall(due)))
		}
	}
	if b.request.GetLatestFirst() {
		slices.Reverse(want)
	}
	for _, x := range b.executions {
		if x.job == v.job && x.cause == execution.CauseBackfill {
			got = append(got, moment(t.wall(x.due)))
		}
	}
	t.checks++
	if !slices.Equal(got, want) {
		t.violation(b.at, "the backfill of %s from %s to %s has runs for %v; it was due at %v",
			v.job.name, from, to, got, want)
	}
}

// checkTurn compares a run of a backfill with the others of its job at its first assignment.
func (t *checker) checkTurn(b *backfill, x *executionFacts) {
	if len(x.attempts) == 0 {
		return
	}
	begun, running := x.attempts[0].assigned, uint32(1)
	fail := func(format string, args ...any) {
		t.violation(begun.at, "execution %d of %s, of a backfill, began at %s "+format,
			append([]any{x.id, x.job.name, moment(begun.at)}, args...)...)
	}
	for _, y := range x.job.executions {
		passed := y.openAt(x.permitted) && !y.waitsAt(x.permitted) &&
			!y.heldAt(x.permitted) && !y.permitted.before(begun) && y.openAt(begun)
		switch {
		case y.backfill == b && y.openAt(begun) && len(y.attempts) > 0 && y.attempts[0].assigned.before(begun):
			running++
		case passed && y.backfill == b && y.id < x.id && !y.released.before(begun):
			fail("before execution %d, which comes first", y.id)
			return
		case passed && y.backfill == nil && y.cause != execution.CauseCatchUp &&
			y.cause != execution.CauseRepair && !y.missed.happened():
			fail("while execution %d, a run of today, waited for its turn", y.id)
			return
		}
	}
	if most := max(1, b.request.GetParallel()); running > most && b.happened() {
		fail("as one of %d at a time; parallel is %d", running, most)
	}
	if x.reason == execution.ReasonReplaced {
		fail("and was replaced")
	}
}

// checkStranded checks that a cancellation ends a run, and that one that is open in the end waits for something.
func (t *checker) checkStranded(b *backfill, x *executionFacts) {
	cancel := b.cancelled
	if slices.ContainsFunc(slices.Concat(x.attempts, x.withdrawn), func(a *attempt) bool {
		return a.assigned.before(cancel)
	}) ||
		cancel.before(x.created) {
		cancel = b.stopped
	}
	if cancel.happened() && t.orEnd(x.cancelled, x.closed).at > max(cancel.at, x.created.at) {
		t.violation(cancel.at, "execution %d of %s stayed open when its backfill was cancelled at %s",
			x.id, x.job.name, moment(cancel.at))
	}
	end, others := t.orEnd(), x.job.executions
	if x.waitsAt(end) {
		others = b.executions
	}
	if x.openAt(end) && !x.heldAt(end) && !slices.ContainsFunc(others, func(y *executionFacts) bool {
		return (y.openAt(end) &&
			(y.permitted.happened() || (y.heldAt(end) && x.waitsAt(end)) || (y.job != x.job && !y.waitsAt(end)))) ||
			y.closed.at > t.requiredUntil()
	}) {
		t.violation(t.End, "execution %d of %s, of a backfill, still waited at %s, although nothing ran before it",
			x.id, x.job.name, moment(t.End))
	}
}
