package reference

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The answers that the rules of refusals.go cannot give, because they depend on what the reference does not keep.

// surelyKept is how many of its latest runs and skips a job without history keeps in every release.
const surelyKept = 20

// MayBeForgotten reports whether a run may have left the history, so that a request does not find it.
func (s *Scheduler) MayBeForgotten(r *Run) bool {
	if r.Phase != Closed {
		return false
	}
	j := r.Job
	later := where(s.Runs[r.number+1:], func(o *Run) bool { return o.Job == j && o.Phase == Closed })
	return j.deleted || slices.Contains(s.Closed[:j.cleared], r) || len(later) >= min(j.leastHistory, surelyKept) ||
		s.Settings.HistoryMaxBytes != 0 || s.Now-r.ended >= cmp.Or(s.Settings.HistoryMaxAge, 30*day)
}

// MayHaveForgottenRepair reports whether a later repair of a run may have left the history, so that a request for items
// cannot be passed on to the latest.
func (s *Scheduler) MayHaveForgottenRepair(r *Run) bool {
	return r.repairedBy != nil && (s.MayBeForgotten(r.repairedBy) || s.MayHaveForgottenRepair(r.repairedBy))
}

// isForgotten reports whether the history has rightly dropped one of some runs, so that a mark cannot know of it.
func (s *Scheduler) isForgotten(mark Repair, runs ...*Run) bool {
	return slices.ContainsFunc(runs, func(r *Run) bool {
		return !slices.Contains(mark.Kept, r) && (r.Job.Recalled || s.MayBeForgotten(r))
	})
}

// MayRefuseRedo reports whether a redo may be refused because the history has lost another branch, which a join needs.
func (s *Scheduler) MayRefuseRedo(r *Run) bool {
	return slices.ContainsFunc(s.Runs[r.tree.root.number:], func(o *Run) bool {
		joins := func(j *Job) bool { return names(j.Schedule.Needs, o.Job) && j != r.Job && s.runsAfter(j, r.Job) }
		return !s.runsAfter(o.Job, r.Job) && slices.ContainsFunc(s.dependents, joins) && s.MayBeForgotten(o)
	})
}

// MayRefuseAnswer reports whether the answer to a question may be refused although [Scheduler.CheckAnswer] accepts it:
// it may be for an earlier question, or from a person who has had a hand in the job or in the chain.
func (s *Scheduler) MayRefuseAnswer(r *Run, who string) bool {
	return r.askedAgain || (r.Job.Approval.SecondPerson && s.hasHadAHand(r, who))
}

// MayRefuseMark reports whether marking a run as done may be refused although [Scheduler.CheckRepair] accepts it. That
// takes the place of an approval, which needs a second person.
func (s *Scheduler) MayRefuseMark(r *Run, who string) bool {
	return r.Job.Approval.SecondPerson && (who == "" || s.hasHadAHand(r, who))
}

func (s *Scheduler) hasHadAHand(r *Run, who string) bool {
	return slices.Contains(r.Job.editors, who) ||
		slices.ContainsFunc(s.Runs, func(o *Run) bool { return o.tree == r.tree && o.starter == who })
}

// MayHaveMoreUndone reports whether a job may have undone work that the reference does not list: it is stranded behind
// another job, or a booking of it has failed.
func (s *Scheduler) MayHaveMoreUndone(j *Job) bool {
	return slices.Contains(s.dependents, j) || len(j.bookings.done) > 0
}

// MayNeverBeDue reports whether a job may be refused because its days allow none of its dates. The reference only knows
// that they allow none during the run.
func (s *Scheduler) MayNeverBeDue(def scenario.Job) bool {
	v := &Version{Job: s.withDefaults(def)}
	if len(def.Days.Only)+len(def.Days.Except) == 0 || s.checkDays(def.Days) != nil || s.readSchedule(v) != nil {
		return false
	}
	return s.bySchedule(&Job{Version: v}, s.Now) == Never
}
