package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// editsDoNoHarm checks each edit that leaves a job's past due times where they are. Such an edit
// skips no due time that a pause still holds, and stops no execution that has begun. An edit of the days alone skips
// none after the last day that differs.
func editsDoNoHarm(t *checker) {
	for _, j := range t.ledger().jobs {
		for i := 1; i < len(j.versions) && t.covers(j.name); i++ {
			former, edit := j.versions[i-1], j.versions[i]
			if edit.revised {
				continue
			}
			if !t.movesNoDueTime(former, edit) {
				t.checkOpenDaysKept(former, edit)
				continue
			}
			t.checks++
			t.checkHeldKept(former, edit)
			mayReplace := slices.ContainsFunc(j.executions, func(x *executionFacts) bool { // a due time that had come
				return sameCommand(x.created, edit.point)
			})
			for _, x := range j.executions {
				if len(x.attempts) > 0 && sameCommand(x.cancelled, edit.point) && x.reason != execution.ReasonReplaced && !mayReplace {
					t.violation(edit.at, "the edit of %s at %s has stopped its execution %d", j.name, moment(edit.at), x.id)
				}
			}
		}
	}
}

// checkHeldKept checks that an edit does not decide the due times of a pause that goes on.
func (t *checker) checkHeldKept(former, edit *version) {
	l := t.ledger()
	if !l.pausedAt(edit, edit.point) && !l.schedulerPausedAt(edit.point) {
		return
	}
	for _, d := range edit.job.decisions {
		for _, e := range d.elements {
			if d.version == former && sameCommand(d.point, edit.point) && e.reason == execution.ReasonPaused {
				t.violation(edit.at, "the edit of %s at %s has moved no due time, but has dropped those from %s that a pause held",
					edit.job.name, moment(edit.at), moment(t.wall(e.due)))
			}
		}
	}
}

// checkOpenDaysKept checks that an edit of the days alone skips no held due time after the last day that differs.
func (t *checker) checkOpenDaysKept(former, edit *version) {
	l := t.ledger()
	withFormerDays := edit.def
	withFormerDays.Days = former.def.Days
	isPaused := l.pausedAt(edit, edit.point) || l.schedulerPausedAt(edit.point)
	if !isPaused || edit.def.Disabled || former.def.SameSchedule(edit.def) || !former.def.SameSchedule(withFormerDays) {
		return
	}
	for _, d := range edit.job.decisions {
		for _, e := range d.elements {
			isDropped := d.version == former && sameCommand(d.point, edit.point) && e.reason == execution.ReasonPaused
			if isDropped && t.hasSameDueTimes(former, edit, e.to-1) {
				t.violation(edit.at, "the edit of the days of %s at %s has dropped the held due time %s of an open day",
					edit.job.name, moment(edit.at), moment(t.wall(e.to)))
			}
		}
	}
}

// sameCommand reports whether two points are in one entry, and have one stamp.
func sameCommand(p, q point) bool { return p.happened() && p.at == q.at && p.stamp == q.stamp }

// movesNoDueTime reports whether an edit of an enabled job leaves it enabled, with the due times that were undecided.
func (t *checker) movesNoDueTime(former, edit *version) bool {
	decided := former.dueAfter()
	for _, d := range edit.job.decisions {
		if d.before(edit.point) && !sameCommand(d.point, edit.point) {
			decided = max(decided, d.last())
		} else if sameCommand(d.point, edit.point) {
			decided = min(decided, d.due-1) // later ones were decided while the time was ahead
		}
	}
	return !former.def.Disabled && !edit.def.Disabled && t.hasSameDueTimes(former, edit, decided)
}

// hasSameDueTimes reports whether two versions have the same due times for the same dates, from after a stamp until the edit.
func (t *checker) hasSameDueTimes(former, edit *version, after int64) bool {
	old, oldErr := t.ledger().timetableOf(former)
	next, nextErr := t.ledger().timetableOf(edit)
	isPast := func(due int64) bool { return due != 0 && due <= edit.stamp }
	for n := 0; oldErr == nil && nextErr == nil && n < maxWalked; n++ {
		due := old.next(after)
		if !isPast(due) && !isPast(next.next(after)) {
			return true
		}
		if due != next.next(after) || old.dateFor(due) != next.dateFor(due) {
			return false
		}
		after = due
	}
	return false
}
