package reference

import (
	"cmp"
	"slices"
	"time"
)

// The rules of this package do not cover a cluster that runs a previous release, or whose time is stepped. To take over
// from one, a scheduler is given what happened to its runs, and decides nothing itself.

// Recall stops the scheduler from deciding, until [Scheduler.TakeOver]. Definitions and bookings are written as usual.
func (s *Scheduler) Recall() {
	s.recalling = true
	for _, r := range s.open {
		r.Recalled = true
		r.Job.Recalled = true
	}
}

// KnowsNotice reports whether Notices is right about a kind of notification for a run. Whether a miss or a recovery is
// reported depends on the earlier runs of its job, so none of those may have been recalled.
func (r *Run) KnowsNotice(kind string, own bool) bool {
	mayRecover := own && r.Def.wantsAlerts() && r.Outcome == Succeeded && (kind == "after" || kind == "corrected")
	return !r.Recalled && !(r.Job.Recalled && (kind == "missed" || mayRecover))
}

// Memory is the creation of a run.
type Memory struct {
	Job          *Job
	Cause        Cause
	Due, Through time.Duration
	Booking      string // its key
	InDoubt      bool   // it only stands for a booking that is held
	Parent       *Run   // that ended last
	Repairs      *Run
	Repair       Repair
	Values       map[string]string // of a run by hand
	Items        []string          // likewise
}

// RecallRun adds a run that is queued. The caller keeps its Cause current.
func (s *Scheduler) RecallRun(m Memory) *Run {
	var r *Run
	switch {
	case m.Repairs != nil:
		r = s.replace(m.Repairs, m.Repair)
	case m.Parent != nil && m.Cause == Chained:
		t, parents := m.Parent.tree, []*Run{m.Parent}
		if needs := m.Job.Schedule.Needs; len(needs) > 1 {
			parents = append([]*Run{}, t.parents(needs)...)
		}
		r = s.create(m.Job, Run{Cause: m.Cause, Date: t.root.Date, parents: parents, tree: t})
		r.inherited = s.handedTo(t, m.Job)
		s.refreshValues(r)
		t.decided = append(t.decided, m.Job)
	default:
		r = s.create(m.Job, Run{
			Cause: m.Cause, Due: m.Due, Through: m.Through, given: m.Values, only: m.Items, pinned: m.Items,
		})
	}
	r.PredatesRestore = m.InDoubt
	if m.Cause == Booked && !m.InDoubt {
		b := m.Job.bookings.take(m.Booking)
		r.file = b.Key
		r.given = b.Values
	}
	r.Recalled = true
	return r
}

// RecallBirth adds the date of a run, and its backfill unless that is nil.
func (s *Scheduler) RecallBirth(r *Run, date string, b *Backfill) {
	r.Date = date
	r.backfill = b
	if b != nil {
		b.runs = append(b.runs, r)
		if r.Cause == Backfilled {
			r.given = r.Job.declared(b.values)
		}
	}
	r.work = s.workOf(r)
	if !r.Def.Elsewhere {
		s.RecallPhase(r, Queued)
	}
}

// RecallAdmission notes that a new run was not skipped at once. It takes over from the runs that it has not stopped.
func (s *Scheduler) RecallAdmission(r *Run, isStopped func(*Run) bool) {
	s.takeOverRetries(r, slices.DeleteFunc(slices.Clone(r.Job.open), isStopped))
}

// RecallPhase notes that a run that has not started is now in another phase.
func (s *Scheduler) RecallPhase(r *Run, phase Phase) {
	r.Phase = phase
	r.ready = s.Now
	r.Parts = nil
	if phase <= Held {
		r.began = Never
		r.unplaced = false
		r.wasHeld = r.wasHeld || phase == Held
	} else if phase == Ready || r.backfill == nil {
		r.began = min(r.began, s.Now)
	}
}

// RecallQuestion notes that a run has asked for an approval, or has got one.
func (s *Scheduler) RecallQuestion(r *Run, approved bool) {
	r.question = question{about: r.proposal(), since: s.Now, approved: approved}
}

// RecallEdit notes that a run has followed an edit of its job.
func (s *Scheduler) RecallEdit(r *Run) { r.Def = r.Job.Version }

// RecallUnplaced notes that a run, or one of its parts, has found no member in time.
func (s *Scheduler) RecallUnplaced(r *Run, p *Part) {
	switch {
	case p == nil:
		r.unplaced = r.Phase != Queued // a catch-up that is queued again begins its wait anew
	case r.FansOut():
		p.State = Ended
		p.outcome = cmp.Or(p.outcome, Lost)
	default:
		p.stranded = true
	}
}

// RecallMiss notes that a run was reported for lack of a member. A due time then becomes a catch-up, and is
// queued behind the others.
func (s *Scheduler) RecallMiss(r *Run) {
	if r.followsMisfire() {
		r.Cause = CatchUp
		r.Phase = Queued
	}
}

// RecallParts notes that a run has got its parts: for its items, or for the members that it is pinned to, or for these.
func (s *Scheduler) RecallParts(r *Run, members []string) {
	if r.hasItems() {
		r.pinned = nil
	} else if r.pinned != nil {
		members = r.pinned
	}
	r.Phase = Started
	r.unplaced = false
	r.addParts(members)
}

// RecallDueParts makes parts due in place of those that have ended. No event says which stop_after has skipped.
func (s *Scheduler) RecallDueParts() {
	for _, r := range where(s.open, (*Run).FansOut) {
		s.makePartsDue(r)
	}
}

// RecallAttempt notes that attempt n of a part was given to a member.
func (s *Scheduler) RecallAttempt(r *Run, part, n int, member string) *Part {
	if r.Phase != Started || r.started == 0 {
		r.Phase = Started
		r.started = s.Now
		r.unplaced = false
		r.runID = r.Job.pinged.RunID
		s.keepResources(r)
	}
	for len(r.Parts) <= part {
		r.Parts = append(r.Parts, &Part{Run: r, State: Idle})
	}
	p := r.Parts[part]
	p.Member = member
	p.N = n
	p.State = Assigned
	p.assigned = s.Now
	p.stranded = false
	p.resumed = false
	return p
}

// RecallAttemptEnd notes the end of an attempt, which ends its part unless [Scheduler.RecallBackoff] follows.
func (s *Scheduler) RecallAttemptEnd(p *Part, outcome Outcome, result Result) {
	s.free(p)
	reason := result.Reason
	if stopping := p.stopping(); stopping != "" && outcome != Succeeded {
		outcome, reason = stopOutcome(stopping), stopping
	}
	p.State = Ended
	p.result = result
	p.outcome = outcome
	p.reason = reason
	p.runsAtLoss = len(s.Runs)
	p.retried = p.retried || outcome != Succeeded
}

// RecallBackoff notes that a part has had n attempts, and that the next is due after a delay.
func (s *Scheduler) RecallBackoff(p *Part, n int, delay time.Duration) {
	p.State = Idle
	p.N = n
	p.retryAt = s.Now + delay
	p.retryBy = s.Now + delay
}

// RecallStop notes that a run gets no further attempts.
func (s *Scheduler) RecallStop(r *Run, reason string) {
	r.stopping = cmp.Or(r.stopping, reason)
	r.stopped = s.Now
	for _, p := range where(r.Parts, (*Part).waits) {
		p.outcome = stopOutcome(reason)
		p.State = Ended
		p.reason = reason
	}
}

// RecallEnd notes the end of a run.
func (s *Scheduler) RecallEnd(r *Run, outcome Outcome, reason string) {
	ranOut := r.Phase == Ready && (outcome == Succeeded || reason == "incomplete")
	if ranOut && r.LacksItems() {
		_, aside, _ := r.items()
		r.setAside(aside)
	}
	s.close(r, outcome, reason)
	s.dropFollows()
}

// dropFollows forgets the runs that are due after their parents, since the cluster says which follow.
func (s *Scheduler) dropFollows() {
	for _, f := range s.follows {
		f.Parents[0].tree.open--
	}
	s.follows = nil
}

// RecallDue sets the first undecided due time of a job; Never if it has none.
func (s *Scheduler) RecallDue(j *Job, next time.Duration) {
	j.overdue = nil
	j.next = next
	j.reaches = min(j.reaches, s.Now, next)
}

// RecallStep notes a step of the time. Open runs keep their elapsed times, and what has fired stays decided.
func (s *Scheduler) RecallStep(by time.Duration) {
	for _, r := range s.open {
		times := []*time.Duration{
			&r.shift, &r.Created, &r.began, &r.ready, &r.started, &r.stopped, &r.heldSince, &r.question.since,
			&r.itemEnded, &r.rejoined, &r.lastHeld,
		}
		for _, p := range r.Parts {
			times = append(times, &p.assigned, &p.launched, &p.exited, &p.retryAt, &p.retryBy, &p.cancelled)
		}
		for i, t := range times {
			if i == 0 || (*t != 0 && *t != Never) {
				*t += by
			}
		}
	}
	for _, r := range s.Runs {
		if r.hasDueTime() && r.Due > s.Now+by && r.Outcome != Skipped && !r.dueAgain {
			r.Job.claimed = append(r.Job.claimed, r.Due)
			if !r.Job.over {
				r.Job.early = max(r.Job.early, r.Due)
			}
		}
	}
	for _, p := range where(s.pauses, func(p *pause) bool { return p.resumed != 0 && p.resumed > s.Now+by }) {
		p.resumed = s.Now + by
		p.windows = s.windowsOf(p)
	}
	s.redateBookings(s.Now + by)
	for _, j := range s.jobs {
		if s.Now < j.early && j.early <= s.Now+by { // the step back was the error
			j.early = 0
		}
	}
	s.reconfigured += by
	s.redefined += by
	s.resized += by
	s.Led += by
	clear(s.freed)
}

// TakeOver lets the scheduler decide again. No run may be due after its parents.
func (s *Scheduler) TakeOver() {
	s.recalling = false
	s.dropFollows()
	s.toSettle = nil
	for _, j := range s.jobs {
		j.promises = promises{since: s.Now}
		if slices.Contains(j.claimed, j.next) {
			j.next = s.dueAfter(j, j.next)
		}
	}
	s.settle(s.jobs...)
}
