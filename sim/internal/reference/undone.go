package reference

import (
	"cmp"
	"slices"
	"time"
)

// undone is work that a job has not done. Each piece of owed work has one. Other runs share one for their failures, and
// one for their misses.
type undone struct {
	run    *Run // the latest for it
	date   string
	owed   bool
	missed bool   // no run has failed at it
	input  string // of the run, when it ended
}

// shares reports whether a job keeps only one of two.
func (u undone) shares(o undone) bool {
	if u.owed {
		return o.isOwedFor(u.date, u.run.subject) && o.run.due == u.run.due && o.run.chain == u.run.chain
	}
	return !o.owed && u.missed == o.missed
}

func (u undone) isOwedFor(date, subject string) bool {
	return u.owed && u.date == date && u.run.subject == subject
}

// isOf reports whether work is that of a run, unless r is nil, and for a date, unless that is "".
func (u undone) isOf(r *Run, date string) bool {
	return cmp.Or(r, u.run) == u.run && cmp.Or(date, u.date) == u.date
}

// continuedBy reports whether a run is the one that has left the work, or its repair.
func (u undone) continuedBy(r *Run) bool { return u.run == r || u.run.repairedBy == r }

// doneBy reports whether a success does the work, or makes it needless.
func (u undone) doneBy(r *Run) bool {
	switch {
	case u.continuedBy(r):
		return true
	case r.former != Open && r.number < u.run.number:
		return false
	case r.Date == u.date && r.work.covers(u.run.work):
		return true
	case r.Date == u.date && r.Cause == Repaired && len(r.parents) == 0 &&
		(work{subject: cmp.Or(r.ownSubject(), r.subject)}).covers(u.run.work):
		return true // it was given the values of other work
	case u.owed, r.subject != "", r.ownDate:
		return false
	}
	return r.Date > u.date || (r.Cause == Scheduled && r.number > u.run.number)
}

// trackWork notes what a run that has just ended leaves undone. It reports whether the run has ended any trouble.
func (s *Scheduler) trackWork(r *Run) (settled bool) {
	t := &r.Job.trouble
	left := undone{run: r, date: r.Date, owed: r.owed, missed: !r.failed(), input: r.input()}
	if !s.CoarseWork && !r.withdrawn() {
		settled = s.settleItems(r) && r.Outcome == Succeeded
	}
	i := slices.IndexFunc(t.undone, func(u undone) bool { return u.continuedBy(r) })
	switch {
	case r.Job.deleted:
		t.undone = nil
	case r.withdrawn():
	case r.Outcome == Succeeded:
		settled = s.settleWork(r) || settled
		if r.lacksMembers() {
			t.leave(left)
		}
	case i >= 0 && r.Through == 0:
		left.missed = left.missed && t.undone[i].missed
		t.undone = slices.Delete(t.undone, i, i+1)
		t.leave(left)
	case r.former != Open: // its first end was dealt with
	case r.failed() && !s.CoarseWork && r.retriesOtherWork():
	case r.failed(), r.missed && r.Outcome == Skipped, s.wasDropped(r):
		t.leave(left)
	}
	return settled
}

// wasDropped reports whether a run has ended early, and its work is still owed.
func (s *Scheduler) wasDropped(r *Run) bool {
	switch {
	case !r.owed, r.work == work{owed: true} && r.Job.hasDone(r.Date):
		return false
	case r.Reason == "user":
		started := slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.N > 0 })
		if r.backfill != nil {
			return r.backfill.owesRest
		}
		return started || r.withParent
	case r.Reason == "disabled":
		return r.subject != "" || s.isDated(r.Job)
	case r.Reason == "early", r.Reason == "over":
		return r.subject != "" && !r.Job.Ephemeral
	}
	return slices.Contains([]string{"overlap", "queue_full", "replaced", "piled_up", "unmet", "unapproved"}, r.Reason)
}

// hasDone reports whether a job has succeeded on a date, and not only by runs with values of their own.
func (j *Job) hasDone(date string) bool { return date <= j.trouble.done && j.succeededOn(date) }

func (j *Job) succeededOn(date string) bool {
	return j.ends[date] != nil && j.ends[date].Outcome == Succeeded
}

// leaveDates notes that the dates of some skipped due times are undone, if the dates of their job count.
func (s *Scheduler) leaveDates(gap *Run, dues []time.Duration) {
	j := gap.Job
	if j.Elsewhere || !s.isDated(j) {
		return
	}
	for _, due := range dues {
		if date := s.dateAt(j, due); !j.hasDone(date) && !j.trouble.owes(date) {
			j.trouble.leave(undone{run: gap, date: date, owed: true, missed: true})
		}
	}
}

// owes reports whether the regular work for a date is undone.
func (t *trouble) owes(date string) bool {
	return slices.ContainsFunc(t.undone, func(u undone) bool { return u.isOwedFor(date, "") })
}

// leave adds undone work. A failure outranks a miss, and the repair of an earlier date.
func (t *trouble) leave(u undone) {
	if !u.owed && !u.missed {
		t.undone = slices.DeleteFunc(t.undone, undone{missed: true}.shares)
	}
	switch i := slices.IndexFunc(t.undone, u.shares); {
	case i < 0:
		t.undone = append(t.undone, u)
	case u.missed && !t.undone[i].missed:
	case u.run.Cause == Repaired && u.date < t.undone[i].date:
	default:
		t.undone[i] = u
	}
}

// sawSameInput reports whether a run that a person has asked for has got what the command for the work would get.
func (u undone) sawSameInput(r *Run) bool {
	switch {
	case !u.owed, u.date != r.Date, cmp.Or(u.run.due, r.due) != r.due, !r.isAskedFor(), r.tree.root.only != nil:
		return false
	case u.run.subject == r.subject:
		return u.input == r.input()
	}
	return r.subject != "" && u.input != "" && u.input == r.input() && (r.parents == nil || u.run.tree.root.file != "")
}

// retriesOtherWork reports whether a first run with values of its own is an attempt at work that is undone already.
func (r *Run) retriesOtherWork() bool {
	all := r.Job.trouble.undone
	return r.parents == nil && r.subject != "" && !r.hasList() &&
		!slices.ContainsFunc(all, func(u undone) bool { return u.owed && sameWork(u.run, r) }) &&
		slices.ContainsFunc(all, func(u undone) bool { return u.sawSameInput(r) })
}

// settleWork ends the undone work and the lateness that a success ends, and reports whether there was any.
func (s *Scheduler) settleWork(r *Run) bool {
	t := &r.Job.trouble
	if r.subject == "" {
		t.done = max(t.done, r.Date)
	}
	before := len(t.undone)
	isDone := func(u undone) bool { return u.doneBy(r) && (s.CoarseWork || !u.lacksItemsOf(r)) }
	hasOwn := slices.ContainsFunc(t.undone, func(u undone) bool { return u.owed && isDone(u) })
	t.undone = slices.DeleteFunc(t.undone, isDone)
	i := slices.IndexFunc(t.undone, func(u undone) bool { return u.sawSameInput(r) })
	if i >= 0 && !hasOwn && !s.CoarseWork && !r.hasList() {
		t.undone = slices.Delete(t.undone, i, i+1)
	}
	if r.Job.LatestOnly && r.standsForDate() {
		t.undone = slices.DeleteFunc(t.undone, func(u undone) bool {
			return u.run.tree.root.number < r.tree.root.number && u.date <= r.Date
		})
	}
	reaches := r.Date == t.late || (r.Date > t.late && !r.ownDate)
	if t.late != "" && reaches && !t.owes(t.late) {
		t.late = ""
		return true
	}
	return len(t.undone) < before
}

// Dismiss lets undone work of a job go, with the lateness that is about it: that of a run unless r is nil, and for a
// date unless that is "". The next success is the recovery.
func (s *Scheduler) Dismiss(j *Job, r *Run, date string) {
	t := &j.trouble
	owed := t.owes(t.late)
	t.undone = slices.DeleteFunc(t.undone, func(u undone) bool { return u.isOf(r, date) })
	if (owed && !t.owes(t.late)) || (r == nil && cmp.Or(date, t.late) == t.late) {
		t.late = ""
	}
}
