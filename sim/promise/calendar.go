package promise

import (
	"math"
)

// calendar compares the decisions for each job with an oracle: each fired due time, both
// ends of each skipped span, and each next due time left by a decision or a write must be
// the next one in the calendar.
func calendar(t *checker) {
	for _, j := range t.ledger().jobs {
		if t.covers(j.name) {
			w := &calendarWalk{checker: t, job: j, latest: j.initial.GetLastDecidedNs()}
			w.walk()
		}
	}
}

// calendarWalk follows the due times of one job.
type calendarWalk struct {
	*checker
	job     *jobFacts
	version *version   // current; nil: none so far
	oracle  *timetable // nil: the schedule is invalid
	latest  int64      // decided so far
}

func (w *calendarWalk) walk() {
	decisions := w.job.decisions
	for _, v := range w.job.versions {
		for len(decisions) > 0 && decisions[0].seq < v.seq {
			w.decided(decisions[0])
			decisions = decisions[1:]
		}
		w.written(v)
	}
	for _, d := range decisions {
		w.decided(d)
	}
}

// written checks the next due time of a new version. If the schedule did not change, it
// continues from before, which revision-atomic checks.
func (w *calendarWalk) written(v *version) {
	if v.overtakes {
		w.latest = v.stamp
	}
	fired := w.version != nil && !w.version.def.Disabled
	same := v.revised || (w.version != nil && w.continuesSchedule(w.version, v))
	isUnchanged := w.version != nil && w.version.def.SameSchedule(v.def)
	w.version = v
	if !isUnchanged || v.revised || v.reach != 0 {
		w.read(v)
	}
	if w.oracle == nil || v.def.Disabled || (fired && same) {
		return
	}
	w.checks++
	want := w.oracle.next(max(v.stamp, w.latest))
	if want == 0 && !v.toggle {
		want = w.onlyDue(v)
	}
	if v.next != want {
		w.violation(v.at, "%s was written at %s to be due at %s next; by the calendar %q is due at %s",
			w.job.name, moment(v.at), headText(w.History, v.next), v.def.Schedule, headText(w.History, want))
	}
}

// continuesSchedule reports whether a version goes on where the former one has stopped. It does if the schedule is the
// same. It also does if a pause has kept past due times undecided that both have.
func (t *checker) continuesSchedule(former, v *version) bool {
	return former.def.SameSchedule(v.def) || (v.next != 0 && v.next <= v.stamp && t.hasSameDueTimes(former, v, v.next-1))
}

// onlyDue returns the due time of a schedule that has only one, if it passed just before the
// version was written: it must still be fired unless it was decided before. 0 if there is
// none.
func (w *calendarWalk) onlyDue(v *version) int64 {
	only := w.oracle.next(math.MinInt64)
	if only <= w.latest || w.oracle.next(only) != 0 || only <= v.stamp-int64(v.def.MisfirePolicy(v.config).After) {
		return 0
	}
	return only
}

func (w *calendarWalk) read(v *version) {
	var err error
	w.oracle, err = w.ledger().timetableOf(v)
	if err != nil {
		w.violation(v.at, "%s was written at %s with an invalid schedule, %q: %v",
			w.job.name, moment(v.at), v.def.Schedule, err)
	}
}

// decided checks a decision: starting from its head, fired due times and skipped spans must
// follow each other without gaps, and the next head must follow them.
func (w *calendarWalk) decided(d *decision) {
	w.latest = max(w.latest, d.due)
	if d.undone {
		w.latest = d.stamp
	}
	if w.oracle == nil {
		return
	}
	if d.undone {
		w.checks++
		after := d.stamp
		for due := w.oracle.next(after); due != 0 && due < d.next &&
			w.job.hadFired(due, d.point); due = w.oracle.next(due) {
			after = due // it fired early
		}
		w.follows(d, after, d.next, "undecided again, to be due at")
		return
	}
	cursor := d.due - 1
	for _, e := range d.elements {
		w.checks++
		what := "fired for"
		if e.to != 0 {
			what = "skipped from"
		}
		w.follows(d, cursor, e.due, what)
		cursor = e.due
		if e.to > e.due {
			w.follows(d, e.to-1, e.to, "skipped up to")
			cursor = e.to
		}
		w.latest = max(w.latest, cursor)
	}
	if len(d.elements) == 0 {
		cursor = d.due // other promises check the missing ones
	}
	w.checks++
	w.follows(d, cursor, d.next, "left to be due at")
}

// follows checks that a due time is the next one after a given time.
func (w *calendarWalk) follows(d *decision, after, due int64, what string) {
	if want := w.oracle.next(after); due != want {
		w.violation(d.at, "%s was %s %s at %s; by the calendar %q is due at %s then",
			w.job.name, what, headText(w.History, due),
			moment(d.at), w.version.def.Schedule, headText(w.History, want))
	}
}
