package promise

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// warning is a report that a job's finish_by cannot hold.
type warning struct {
	point
	name      string // of its job then
	date      orrery.Date
	by        int64
	receivers int
}

func (r *reader) warned(j *job, e *orrerypb.Event) {
	report := warning{point: r.point, name: e.GetJob(), date: orrery.Date(e.GetDate()), by: e.GetDueNs()}
	own, members := j.current().def.Notify.Receivers(r.config.Notify, orrery.Occasion{News: orrery.NewsLate})
	for _, wants := range []bool{own, members != orrery.AudienceNone} {
		if wants {
			report.receivers++
		}
	}
	j.warnings = append(j.warnings, report)
	j.backlog.late = report.date
	r.trouble(j, orrery.NewsLate)
}

const (
	// medianError is how far the median of run times from before version 7 may be off, in percent.
	medianError = 25
	// medianOf is the number of a job's latest run times that count since then.
	medianOf = 15
)

// latenessReported checks finish_by. A report needs a reason even if the medians are as long as they may be. It is
// required, once, as soon as there is a reason although they are as short as they may be.
func latenessReported(t *checker) {
	if t.Opening != nil {
		promises := func(v *version) bool { return v.def.FinishBy != "" }
		if slices.ContainsFunc(t.ledger().jobs, func(j *job) bool { return slices.ContainsFunc(j.versions, promises) }) {
			t.noteOnce("earlier run times are not known")
		}
		return
	}
	w := newTimekeeping(t)
	byName := map[string][]warning{}
	for _, j := range t.ledger().jobs {
		if !t.covers(j.name) {
			continue
		}
		for i, report := range j.warnings {
			w.checkWarning(j, report, j.warnings[:i])
			byName[report.name] = append(byName[report.name], report)
		}
		for _, v := range j.versions {
			if v.def.FinishBy != "" && !v.def.Disabled {
				w.checkWarned(v)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		t.checkWarningsSent(name, byName[name])
	}
}

func (w *timekeeping) checkWarning(j *job, report warning, earlier []warning) {
	w.checks++
	v, by := j.versionAt(report.point), w.wall(report.by)
	late := func(known point) bool {
		return (&outlook{w.checker, report.date, known, report.stamp, report.by, true}).misses(j.name, report.by)
	}
	fault := ""
	switch {
	case slices.ContainsFunc(earlier, func(e warning) bool {
		return e.by == report.by && (e.set == report.set || !w.unknowable.touch(e.at, report.at))
	}):
		fault = "for the second time"
	case v == nil || v.def.Disabled || w.finishAfter(v, report.by-1) != report.by:
		fault = "although it does not promise that"
	case !late(report.point) && !late(w.pointAt(report.wrote-time.Second)) &&
		!slices.ContainsFunc(w.ledger().commits, func(p point) bool {
			// The leader judges what it has applied.
			return report.wrote-time.Second <= p.at && p.before(report.point) && late(p)
		}):
		fault = "although it could still finish in time"
	}
	if fault != "" {
		w.violation(report.at, "%s was reported at %s to be late for %s, %s",
			j.name, moment(report.at), moment(by), fault)
	}
}

// checkWarned goes through the promises of a version, each in up to 3600 steps.
func (w *timekeeping) checkWarned(v *version) {
	for from, by := v.stamp+1, int64(0); w.wall(from) < w.End; from = by {
		w.checks++
		by = w.finishAfter(v, from)
		date := w.promised(v, v.point, from, by)
		late := func(at time.Duration) bool {
			return (&outlook{w.checker, date, w.pointAt(at), w.stamp(at), by, false}).misses(v.job.name, by)
		}
		for at := max(v.at, w.wall(from)); date != 0 && at+w.late < w.requiredUntil(); at += max(
			time.Second, min(w.End, 24*time.Hour)/3600,
		) {
			then := w.pointAt(at + w.late)
			if w.editedBetween(v, v.point, then) || w.unknowable.touch(v.at, then.at) ||
				slices.ContainsFunc(v.job.warnings, func(e warning) bool { return e.by == by && e.before(then) }) ||
				slices.ContainsFunc(v.job.executions, func(x *execution) bool {
					// Only the reference knows whether an edit has reopened a promise.
					kept := x.closed.before(v.point) && w.finishAfter(v, x.closed.stamp) == by
					return (x.date == date || kept) && x.outcome == orrery.OutcomeSucceeded && x.closed.before(then)
				}) {
				break
			}
			if !w.excused.touch(at, then.at) && late(at) && late(then.at) {
				w.violation(at, "from %s on, %s could not finish by %s, but that was not reported by %s",
					moment(at), v.job.name, moment(w.wall(by)), moment(then.at))
				break
			}
		}
	}
}

// finishAfter returns the first time after a stamp at which the job's clock shows its finish_by.
func (t *checker) finishAfter(v *version, stamp int64) int64 {
	o, err := t.ledger().timetableOf(v)
	clock, invalid := time.Parse(time.TimeOnly[:min(len(v.def.FinishBy), len(time.TimeOnly))], v.def.FinishBy)
	if err != nil || invalid != nil {
		return math.MaxInt64
	}
	for year, month, day := time.Unix(0, stamp).In(o.Zone()).Date(); ; day++ {
		by := time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), 0, o.Zone()).UnixNano()
		if by > stamp {
			return by
		}
	}
}

// promised returns the date of the last due time that leads to a run of a job from one stamp to before another, or 0.
func (t *checker) promised(v *version, p point, from, by int64) (date orrery.Date) {
	o, err := t.ledger().timetableOf(v)
	if err != nil || from < unixNanos(v.def.StartsAt) || (o.until != 0 && o.until < by) {
		return 0
	}
	for due := o.next(from - 1); due != 0 && due < by; due = o.next(due) {
		date = o.dateFor(due)
	}
	for _, need := range v.def.Needs {
		parent := t.ledger().named(need.Job, p)
		if date == 0 && o.next(from-1) == 0 && parent != nil && satisfies(need.On, orrery.OutcomeSucceeded) {
			date = t.promised(parent, p, from, by)
		}
	}
	return date
}

// editedBetween reports whether a job was written between two points, or one that leads to its runs.
func (t *checker) editedBetween(v *version, from, to point) bool {
	return v == nil || v.job.versionAt(to) != v ||
		slices.ContainsFunc(v.def.Needs, func(n orrery.Need) bool {
			return t.editedBetween(t.ledger().named(n.Job, from), from, to)
		})
}

// pointAt returns the point after everything that was applied by a time.
func (h *History) pointAt(at time.Duration) point {
	commits := h.ledger().commits
	i, _ := slices.BinarySearchFunc(commits, at+1, func(p point, at time.Duration) int { return cmp.Compare(p.at, at) })
	if i > 0 {
		return point{seq: commits[i-1].seq, at: at}
	}
	return point{seq: 1, at: at}
}

// outlook estimates the ends of jobs on a date, by the log before a point.
type outlook struct {
	*checker
	date  orrery.Date
	known point
	now   int64
	by    int64
	worst bool // what is uncertain counts against the promise
}

// never is the end of a job that has failed for good.
const never = math.MaxInt64 / 2

func (o *outlook) misses(name string, by int64) bool {
	return o.end(orrery.Need{Job: name}) > by
}

// end returns the earliest time at which a need can be satisfied, or 0 if it is, or does not count.
func (o *outlook) end(need orrery.Need) int64 {
	v := o.ledger().named(need.Job, o.known)
	if v == nil || !satisfies(need.On, orrery.OutcomeSucceeded) {
		return 0
	}
	last, median := v.job.endOn(o.date, o.known, nil), o.median(v.job)
	if last != nil && satisfies(need.On, last.outcome) {
		if !o.worst || !o.unsettled(v) {
			return 0
		}
		last = nil
	}
	if start, open := o.start(v.job); open {
		return max(o.now, start+median)
	}
	start := o.now
	due := int64(0)
	parents := []int64{}
	if slices.ContainsFunc(v.job.executions, func(x *execution) bool { return x.date == o.date && x.openAt(o.known) }) {
		last = nil // one waits, and can make up for it
	}
	if schedule, err := o.ledger().timetableOf(v); err == nil {
		due = schedule.next(v.job.decidedBefore(o.known, v.dueAfter()))
		if last != nil {
			again := o.firstOnDate(schedule, due)
			if again == 0 || v.def.Disabled {
				return never
			}
			start = max(start, again)
		}
	}
	for _, n := range v.def.Needs {
		if due == 0 && satisfies(n.On, orrery.OutcomeSucceeded) {
			parents = append(parents, o.end(n))
		}
	}
	if len(parents) > 0 && v.def.Join == orrery.JoinAny {
		parents = []int64{slices.Min(parents)}
	}
	for _, n := range v.def.WaitFor {
		parents = append(parents, o.end(n))
	}
	return slices.Max(append(parents, start)) + median
}

// firstOnDate returns the first due time for the date, from a given one on, or 0.
func (o *outlook) firstOnDate(schedule *timetable, due int64) int64 {
	for _, stride := range []time.Duration{time.Hour, time.Minute, 0} {
		for due != 0 && schedule.dateFor(due+int64(stride)) < o.date {
			due = schedule.next(due + int64(stride))
		}
	}
	if due == 0 || schedule.dateFor(due) != o.date {
		return 0
	}
	return due
}

// unsettled reports whether a job, or one before it in its chain, has a run for the date that is open, to come
// or has failed.
func (o *outlook) unsettled(v *version) bool {
	if schedule, err := o.ledger().timetableOf(v); err == nil {
		due := o.firstOnDate(schedule, schedule.next(v.job.decidedBefore(o.known, v.dueAfter())))
		if due != 0 && due < o.by {
			return true
		}
	}
	return slices.ContainsFunc(v.job.executions, func(x *execution) bool {
		return x.date == o.date && x.openAt(o.known)
	}) ||
		slices.ContainsFunc(v.def.Needs, func(n orrery.Need) bool {
			parent := o.ledger().named(n.Job, o.known)
			if parent == nil {
				return false
			}
			last := parent.job.endOn(o.date, o.known, nil)
			return o.unsettled(parent) || (last != nil && !satisfies(n.On, last.outcome))
		})
}

// dueAfter returns the stamp after which the due times of a version count. It may have kept a head that a pause holds.
func (v *version) dueAfter() int64 {
	if v.next != 0 {
		return min(v.stamp, v.next-1)
	}
	return v.stamp
}

// decidedBefore returns the latest due time that was decided before a point, or since if that is later.
func (j *job) decidedBefore(p point, since int64) int64 {
	for _, d := range slices.Backward(j.decisions) {
		if d.before(p) {
			return max(since, d.last())
		}
	}
	return since
}

// start returns when the job's open run of the date has started its current attempt, or can start the next.
func (o *outlook) start(j *job) (start int64, open bool) {
	for _, x := range j.executions {
		if x.date != o.date || !x.openAt(o.known) || x.waitsAt(o.known) {
			continue
		}
		if begun := x.firstAssigned(); x.fansOut() && begun.before(o.known) {
			return begun.stamp, true
		}
		running, next := int64(0), int64(0)
		for _, a := range x.attempts {
			retried := slices.ContainsFunc(x.attempts, func(b *attempt) bool {
				return b.slotBefore() == a && b.assigned.before(o.known)
			})
			if over := a.over(); a.assigned.before(o.known) && !over.before(o.known) {
				running = max(running, a.assigned.stamp)
			} else if over.before(o.known) && !retried && a.outcome != orrery.OutcomeSucceeded &&
				x.version.def.Retry.Again(a.id.N, a.outcome) {
				next = max(
					next, over.stamp+int64(x.version.def.Retry.Delay(a.id.N, uint64(x.id)<<16|uint64(a.id.Slot))),
				)
			}
		}
		if running != 0 && next == 0 {
			return running, true
		}
		start, open = max(o.now, next), true
	}
	return start, open
}

// median returns the median run time of a job's successful attempts, or 0 if there are fewer than five. An execution
// that fans out counts as one attempt, unless it is a repair.
func (o *outlook) median(j *job) int64 {
	type success struct {
		ended point
		took  int64
	}
	var ran []success
	for _, x := range j.executions {
		if x.fansOut() && x.assigned && x.repairs == nil &&
			x.outcome == orrery.OutcomeSucceeded && x.closed.before(o.known) {
			ran = append(ran, success{x.closed, x.closed.stamp - x.firstAssigned().stamp})
		}
		for _, a := range x.attempts {
			if a.outcome == orrery.OutcomeSucceeded && a.ended.before(o.known) && !x.fansOut() {
				ran = append(ran, success{a.ended, a.result.GetFinishedNs() - a.result.GetStartedNs()})
			}
		}
	}
	if len(ran) < 5 {
		return 0
	}
	slices.SortFunc(ran, func(a, b success) int { return a.ended.seq - b.ended.seq })
	off := int64(medianError)
	i := slices.IndexFunc(ran, func(a success) bool { return o.raised(version7) < a.ended.at })
	if i >= 0 && len(ran)-i >= 5 {
		ran, off = ran[max(i, len(ran)-medianOf):], 0
	}
	var took []int64
	for _, a := range ran {
		took = append(took, a.took)
	}
	slices.Sort(took)
	middle := took[(len(took)-1)/2]
	if o.worst {
		return (middle + int64(time.Millisecond)) * (100 + off) / 100
	}
	return max(0, middle-int64(time.Millisecond)) * (100 - off) / 100
}

// checkWarningsSent checks that each report under a name became one notification for each receiver.
func (t *checker) checkWarningsSent(name string, reports []warning) {
	rows := map[uint64]bool{}
	wanted := 0
	required := 0
	for _, e := range t.Effects {
		if e.Kind == store.NotificationLate && e.Job == name {
			rows[e.ID] = true
		}
	}
	for _, report := range reports {
		wanted += report.receivers
		if max(report.at, t.Healed)+leaderWithin < t.requiredUntil() {
			required = wanted
		}
	}
	if len(t.Effects) > 0 && (len(rows) > wanted || len(rows) < required) {
		t.violation(t.End, "%d notifications were sent that %s is late, instead of %d", len(rows), name, wanted)
	}
}
