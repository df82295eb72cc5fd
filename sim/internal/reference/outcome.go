package reference

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func (s *Scheduler) endPart(p *Part, outcome Outcome, reason string) {
	p.State = Ended
	p.outcome = outcome
	p.reason = reason
	if done := p.Run.elsewhere[p.Index]; done != nil && p.resumed { // the success that was known first counts
		p.result.Results = done.result.Results
	}
	s.moveOn(p.Run)
}

// moveOn passes turns on. With its last part a run ends, as badly as the worst one.
func (s *Scheduler) moveOn(r *Run) {
	s.makePartsDue(r)
	if r.awaitsOnlyLate() && slices.ContainsFunc(r.Job.open, func(o *Run) bool { return o.Phase == Queued }) {
		r.Parts = r.Parts[:r.firstAwaited()]
	}
	if slices.ContainsFunc(r.Parts, func(o *Part) bool { return o.State != Ended }) {
		return
	}
	worst := slices.MaxFunc(r.Parts, func(a, b *Part) int { return int(a.weight() - b.weight()) })
	switch {
	case r.stopping != "" && worst.outcome == stopOutcome(r.stopping):
		s.close(r, worst.outcome, r.stopping)
	case worst.weight() != Succeeded:
		s.close(r, worst.outcome, worst.reason)
	case slices.ContainsFunc(r.Parts, (*Part).stoppedBefore):
		s.close(r, Lost, "silent") // the loss that stop_after counted was taken back
	default:
		s.closeByRows(r)
	}
}

// weight returns what a part means for the outcome of its run. One that was cancelled alone only leaves it incomplete.
func (p *Part) weight() Outcome {
	if p.cancelled != 0 && (p.Run.stopping == "" || (p.Run.stopping == "deadline" && p.outcome == Cancelled)) {
		return Succeeded
	}
	return p.outcome
}

// close ends a run, and draws the consequences.
func (s *Scheduler) close(r *Run, outcome Outcome, reason string) {
	j := r.Job
	if r.Phase == Closed {
		return
	}
	if (outcome == Succeeded && r.lacksMembers()) || r.dropsDueTime(reason) {
		s.reportMissed(r)
	}
	neverStarted := r.Phase != Started
	r.Phase = Closed
	r.Outcome = outcome
	r.Reason = reason
	if (outcome == Skipped || outcome == Cancelled) && r == r.tree.root && !r.missed && !r.ownDate {
		r.due = 0 // any other due time makes up for one that was dropped
	}
	r.unapproved = r.Cause == Repaired && (reason == "rejected" || reason == "unapproved")
	r.leaveArrivals()
	r.noteTakenOver()
	r.noteDoneMeanwhile()
	s.noteMovedItems(r)
	s.Closed = append(s.Closed, r)
	s.open = without(s.open, r)
	j.open = without(j.open, r)
	settled := s.trackWork(r)
	if r.Through != 0 {
		return
	}
	r.ended = s.Now
	s.unclaimSkipped(r)
	if r.Def.Elsewhere && outcome != Skipped {
		j.remember(r)
	}
	s.toSettle = append(s.toSettle, j)
	cancelledBackfill := r.backfill != nil && r.backfill.cancelled && outcome == Cancelled
	dropped := reason == "over" || (cancelledBackfill && neverStarted)
	if outcome != Skipped && !dropped && r.standsForDate() {
		if lacksRegular := outcome == Succeeded && r.subject != "" && j.trouble.owes(r.Date); !lacksRegular {
			j.ends[r.Date] = r
		}
		if r.backfill != nil {
			r.backfill.ends[dated{j, r.Date}] = r
		}
	}
	if outcome == Succeeded {
		j.succeeded = s.Now
		if r.FansOut() && r.started != 0 && r.Cause != Repaired {
			j.trouble.succeeded(s.Now-r.started, s.Now-r.started)
		}
	}
	s.countFailure(r)
	s.notifyEnd(r, settled)
	r.counts = !j.deleted && !cancelledBackfill && r.taker() == nil && reason != restored
	r.stopsChain = outcome == Succeeded && r.stopping == "user"
	s.continueChain(r)
	s.keepPromises()
	if j.Ephemeral && !j.deleted && r.fullSuccess() && sameTask(r.Def.Job, j.Job) {
		s.spend(j)
	}
	if b := r.backfill; b != nil && b.stopsOnFailure && r.failed() && !b.cancelled && !s.recalling {
		b.owesRest = true
		s.cancelBackfill(b, false)
	}
}

// spend ends an ephemeral job.
func (s *Scheduler) spend(j *Job) {
	j.over = true
	j.next = Never
	j.overdue = nil
	s.spent = append(without(s.spent, j), j)
	s.removeSpent()
	s.cancelWaiting(j, "over")
}

func (r *Run) failed() bool { return r.Outcome == Failed || r.Outcome == Lost }

// fullSuccess reports whether a run has succeeded. By Dkron's rules, it must have done so at the first attempt.
func (r *Run) fullSuccess() bool {
	return r.Outcome == Succeeded &&
		(r.Def.Compat != scenario.CompatDkron || !slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.retried }))
}

// endedAs reports whether a run has ended as another job requires.
func (r *Run) endedAs(on scenario.Condition) bool {
	switch on {
	case scenario.OnAlways:
		return true
	case scenario.OnFailure:
		return r.Outcome == Failed || r.Outcome == Lost
	case scenario.OnLoss:
		return r.Outcome == Lost
	}
	return r.Outcome == Succeeded
}

// String names a run by its job, its cause and its times.
func (r *Run) String() string {
	if r.Due != 0 {
		return fmt.Sprintf("the %s run of %s that was due at %v", r.Cause, r.Def.Name, r.Due)
	}
	return fmt.Sprintf("the %s run of %s from %v", r.Cause, r.Def.Name, r.Created.Round(moment/100))
}
