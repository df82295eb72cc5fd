package reference

import (
	"cmp"
	"slices"
	"time"
)

// undone is work that a job has not done. Each piece of owed work has one. Other runs share one for their failures, and
// one for their misses. What the boots of a member leave is kept apart from all other work.
type undone struct {
	run    *Run // the latest for it
	date   string
	owed   bool
	missed bool   // no run has failed at it
	input  string // of the run, when it ended
	member string // whose boot it is for; "": it is other work

	leftOut  bool // only the members that the run lacks are undone, which delays no recovery
	outdated bool // the run has succeeded before the repair of a parent, which delays no recovery either
}

// undoneBy returns the work of a run that has ended, as it would be listed.
func undoneBy(r *Run) undone {
	u := undone{run: r, date: r.Date, owed: r.owed, missed: !r.failed(), input: r.input()}
	if r.isForSomeMembers() {
		u.input = "" // equal values do not make it the work of all members
	}
	return u
}

// shares reports whether a job keeps only one of two.
func (u undone) shares(o undone) bool {
	if u.member != o.member {
		return false
	}
	if u.owed {
		return o.isOwedFor(u.date, u.run.subject) && o.run.due == u.run.due && o.run.chain == u.run.chain
	}
	return !o.owed && (u.missed == o.missed || u.member != "")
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
	case u.member != "":
		ranThere := slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.Member == u.member })
		return r.subject == "" && ranThere && (!u.owed || r.Date == u.date)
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
	left := undoneBy(r)
	if r.Cause == Booted {
		left.member = r.bootedMember()
	}
	if !r.withdrawn() {
		settled = s.settleItems(r) && r.Outcome == Succeeded
		s.settleMembers(r)
	}
	i := slices.IndexFunc(t.undone, func(u undone) bool { return u.continuedBy(r) })
	switch {
	case r.Job.deleted:
		t.undone = nil
	case r.withdrawn():
	case r.Outcome == Succeeded:
		settled = s.settleWork(r) || settled
		left.leftOut = len(s.missedMembers(r)) > 0
		if r.lacksMembers() || left.leftOut {
			t.leave(left)
		}
	case i >= 0 && r.Through == 0:
		left.missed = left.missed && t.undone[i].missed
		left.member = t.undone[i].member
		t.undone = slices.Delete(t.undone, i, i+1)
		t.leave(left)
	case r.former != Open: // its first end was dealt with
	case r.failed() && r.retriesOtherWork():
	case r.failed(), r.missed && r.Outcome == Skipped, s.wasDropped(r), r.dropsDueTime(r.Reason):
		t.leave(left)
	}
	return settled
}

// bootedMember returns the member whose boot has caused r. It is "" for a recalled run that has had no attempt.
func (r *Run) bootedMember() string {
	if len(r.Parts) > 0 {
		return r.Parts[0].Member
	}
	return cmp.Or(r.pinned...)
}

// wasDropped reports whether a run has ended early, and its work is still owed.
func (s *Scheduler) wasDropped(r *Run) bool {
	isHalfRedone := r.redoes && !r.keepsFormerEnd()
	isDone := !r.isOwn() && r.due == 0 && r.Job.hasDone(r.Date) && !isHalfRedone
	return r.owed && !isDone && !s.isLetGo(r)
}

// isLetGo reports whether the reason for a run's early end says that nobody wants its work. No unknown reason does.
func (s *Scheduler) isLetGo(r *Run) bool {
	switch r.Reason {
	case "rejected", "paused", "deleted":
		return true
	case "user":
		begun := r.withParent || r.hadAttempt()
		if b := r.backfill; b != nil {
			return !(begun || b.owesRest || (b.cancelled && r.parents != nil))
		}
		return !begun
	case "overlap", "queue_full", "replaced":
		return !r.firm && !r.missed && !r.hadAttempt()
	case "disabled":
		return r.subject == "" && !r.ownDate && !s.isDated(r.Job)
	case "early", "over":
		return r.subject == "" || r.Job.Ephemeral
	}
	return false
}

func (r *Run) hadAttempt() bool {
	return slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.N > 0 })
}

// reportLostWork reports an owed run that the overlap policy drops at the arrival of a newcomer, which may be the same
// run. It stays quiet if another run does the work, or if the work is regular and the job runs several times a day.
func (s *Scheduler) reportLostWork(r, newcomer *Run) {
	standsIn := func(o *Run) bool {
		apart := (cmp.Or(r.Due, r.Created) - cmp.Or(o.Due, o.Created)).Abs()
		return o != r && o.stopping == "" && (sameWork(r, o) || (!r.isOwn() && !o.isOwn() && apart < 12*time.Hour))
	}
	switch {
	case !r.owed, r.stopping != "", r.Job.LatestOnly && newcomer.number > r.number:
	case !r.isOwn() && (r.due != 0 || r.Job.hasDone(r.Date)):
	case !slices.ContainsFunc(r.Job.open, standsIn):
		s.reportMissed(r)
	}
}

// hasDone reports whether a job has succeeded on a date, and not only by runs with values of their own.
func (j *Job) hasDone(date string) bool { return date <= j.trouble.done && j.succeededOn(date) }

func (j *Job) succeededOn(date string) bool {
	return j.ends[date] != nil && j.ends[date].Outcome == Succeeded
}

// leaveDates notes that the dates of some skipped due times are undone, if the dates of their job count.
func (s *Scheduler) leaveDates(gap *Run, dues []time.Duration) {
	j := gap.Job
	if j.Elsewhere {
		return
	}
	isDated := s.isDated(j)
	for _, due := range dues {
		date := s.dateAt(j, due)
		if (isDated || s.owesReadDate(j, date)) && !j.hasDone(date) && !j.trouble.owes(date) {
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
	case u.member != "":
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
	isDone := func(u undone) bool { return u.doneBy(r) && !u.lacksItemsOf(r) }
	hasOwn := slices.ContainsFunc(t.undone, func(u undone) bool { return u.owed && isDone(u) })
	for _, u := range where(t.undone, isDone) {
		if u.run.Date == r.Date && !u.continuedBy(r) {
			u.run.doer = r
		}
	}
	t.undone = slices.DeleteFunc(t.undone, isDone)
	i := slices.IndexFunc(t.undone, func(u undone) bool { return u.sawSameInput(r) })
	if i >= 0 && !hasOwn && !r.hasList() {
		t.undone[i].run.doer = r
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
	for _, u := range t.undone {
		u.run.dismissed = u.run.dismissed || u.isOf(r, date)
	}
	t.undone = slices.DeleteFunc(t.undone, func(u undone) bool { return u.isOf(r, date) })
	if (owed && !t.owes(t.late)) || (r == nil && cmp.Or(date, t.late) == t.late) {
		t.late = ""
	}
}
