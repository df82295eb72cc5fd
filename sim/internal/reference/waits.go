package reference

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// admit takes in a new run. It waits for the jobs of wait_for first, then while its job is paused or disabled, and then
// for the job's own runs.
func (s *Scheduler) admit(r *Run) {
	switch {
	case s.skipExcess(r):
	case s.awaited(r):
		s.pass(r)
	default:
		for _, other := range slices.Clone(r.Job.open) {
			if other != r && other.Phase == Waiting && other.Date == r.Date &&
				other.backfill == nil && r.backfill == nil {
				s.close(other, Skipped, "replaced") // only one run waits for each date
			}
		}
	}
}

// pass takes on a run that waits for no other job.
func (s *Scheduler) pass(r *Run) {
	if !s.hold(r) {
		s.enqueue(r)
	}
}

const (
	maxInLine = 10  // due times of a job that wait for resources
	maxHeld   = 100 // chained runs of a job that a pause holds
)

// lineLimit returns how many due times of a job may wait for resources.
func (v *Version) lineLimit() int {
	switch {
	case v.ResourceQueue > 0:
		return v.ResourceQueue
	case v.StartDeadline > 0, v.Rules == rulesOfRelease1:
		return math.MaxInt
	}
	return maxInLine
}

// skipExcess keeps runs from piling up, and reports whether it has skipped the new one. The chained runs that come in a
// pause follow its missed.
func (s *Scheduler) skipExcess(r *Run) bool {
	others := func(phase Phase) []*Run {
		return where(r.Job.open, func(o *Run) bool {
			return o.Phase == phase && o.Cause == r.Cause && o.backfill == nil
		})
	}
	follows := func(missed scenario.Misfire) bool {
		return slices.ContainsFunc(s.holdsOf(r), func(h *hold) bool { return h.Missed == missed })
	}
	reason, skipped := "piled_up", []*Run{}
	switch {
	case r.Cause == Scheduled && r.Def.Uses != nil && len(others(Ready)) >= r.Def.lineLimit():
		skipped = []*Run{r}
	case r.Cause != Chained || r.backfill != nil || s.holdsOf(r) == nil:
	case follows(scenario.MisfireSkip):
		reason, skipped = "paused", []*Run{r}
	case follows(scenario.MisfireOnce):
		reason, skipped = "paused", others(Held)
	default:
		skipped = others(Held)[:max(0, len(others(Held))+1-maxHeld)]
	}
	for _, o := range skipped {
		if reason == "piled_up" {
			s.reportMissed(o)
		}
		s.close(o, Skipped, reason)
	}
	return r.Phase == Closed
}

// awaited reports whether the jobs that a run waits for have ended as required on its date.
func (s *Scheduler) awaited(r *Run) bool {
	if r.Cause == Manual || r.Cause == Booked || r.Cause == Repaired {
		return true
	}
	return !slices.ContainsFunc(r.Job.WaitsFor, func(n scenario.Need) bool {
		other := s.named[n.Job]
		end := other.ends[r.Date]
		if b := r.backfill; b != nil {
			if !slices.ContainsFunc(b.jobs, func(named *Job) bool { return s.runsAfter(other, named) }) {
				return false
			}
			end = b.ends[dated{other, r.Date}]
		}
		return end == nil || !end.endedAs(n.On) || s.runsAgain(other, r)
	})
}

// runsAgain reports whether a job, or one before it in its chain, has a run for the date of a waiter that was due by
// the waiter's time and has not ended.
func (s *Scheduler) runsAgain(j *Job, waiter *Run) bool {
	due := cmp.Or(waiter.Due, waiter.Created)
	chained := func(root *Run) bool {
		return root.Date == waiter.Date && (root.number < waiter.number || waiter.backfill != nil)
	}
	return (waiter.backfill == nil && j.undecided() <= due) ||
		slices.ContainsFunc(j.open, func(r *Run) bool {
			return r.Date == waiter.Date && r.backfill == waiter.backfill &&
				((r.Due != 0 && r.Due <= due) || (r.parents != nil && chained(r.tree.root)))
		}) ||
		slices.ContainsFunc(s.follows, func(f *Follow) bool {
			return f.Job == j && f.backfill == waiter.backfill && chained(f.Root())
		}) ||
		slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool { return s.runsAgain(s.named[n.Job], waiter) })
}

// undecided returns the first due time of a job that was neither fired nor skipped.
func (j *Job) undecided() time.Duration {
	if len(j.overdue) > 0 {
		return j.overdue[0]
	}
	return j.next
}

// endWaits takes on the runs that no longer have to wait for other jobs.
func (s *Scheduler) endWaits() {
	for _, r := range where(s.open, func(r *Run) bool { return r.Phase == Waiting && !r.Def.Elsewhere }) {
		if r.Phase == Waiting && s.awaited(r) {
			s.pass(r)
		}
	}
}

// Release lets a run pass the jobs that it waits for, and all pauses, even if its job is disabled.
func (s *Scheduler) Release(r *Run) {
	r.forced = true
	if !s.recalling && r.Phase != Started {
		s.enqueue(r)
		s.settle(r.Job)
	}
}

// hold is a pause of jobs, from when it comes into force until it ends.
type hold struct {
	scenario.Definition
	before int // how many runs there were before it
}

func (h *hold) describe() string {
	return fmt.Sprint(h.Jobs, h.Scope, h.Missed, h.Holds == scenario.HoldsDue)
}

// inForce returns the pauses of jobs that are in force. Those that have been since the last look stay the same ones.
func (s *Scheduler) inForce() (all []*hold, changed bool) {
	for _, p := range s.pauses {
		if i := p.windowAfter(s.Now); p.Members != nil || i == len(p.windows) || !p.windows[i].has(s.Now) {
			continue
		}
		h, i := &hold{p.Definition, len(s.Runs)}, slices.IndexFunc(s.holds, func(h *hold) bool {
			return h.Name == p.Name
		})
		all = append(all, h)
		if i >= 0 {
			h.before = s.holds[i].before
		}
		changed = changed || i < 0 || h.describe() != s.holds[i].describe()
	}
	return all, changed || len(all) != len(s.holds)
}

// holdStep is due as soon as a pause has begun, changed or ended.
func (s *Scheduler) holdStep() Step {
	if _, changed := s.inForce(); changed {
		return step(Subject{Kind: Hold}, 0)
	}
	return step(Subject{Kind: Hold}, Never)
}

func (s *Scheduler) applyPauses() {
	s.holds, _ = s.inForce()
	s.reviewHolds(s.jobs...)
}

// holdsOf returns the pauses that cover a run. A backfill passes those that it was started in.
func (s *Scheduler) holdsOf(r *Run) []*hold {
	return where(s.holds, func(h *hold) bool {
		return h.Holds != scenario.HoldsDue && covers(h.Definition, r.Job) &&
			(r.backfill == nil || r.backfill.before < h.before)
	})
}

// hold holds a run that has no members, if it must be, and reports whether it is held.
func (s *Scheduler) hold(r *Run) bool {
	if !s.mustHold(r) {
		return false
	}
	r.Phase = Held
	r.began = Never
	r.unplaced = false
	r.wasHeld = true
	return true
}

func (s *Scheduler) mustHold(r *Run) bool {
	if r.forced || r.Def.Elsewhere || r.Cause == Manual || r.Cause == Repaired || r.Cause == Booted {
		return false
	}
	byClock := r.hasDueTime() || r.Cause == Booked
	return s.holdsOf(r) != nil || (r.Job.Disabled && r.backfill == nil) || (s.paused && byClock)
}

// reviewHolds holds the runs of some jobs that must be held, and then frees the others, oldest first.
func (s *Scheduler) reviewHolds(jobs ...*Job) {
	if s.recalling {
		return
	}
	for _, j := range slices.Clone(jobs) {
		var free []*Run
		for _, r := range j.open {
			if r.Phase < Held || r.Phase > Ready {
				continue
			}
			held := s.hold(r)
			if !held && r.Phase == Held {
				free = append(free, r)
			}
		}
		s.promote(j)
		for _, r := range free {
			if r.Phase == Held {
				s.enqueue(r)
			}
		}
	}
	s.settle()
}

// followEdit moves a run that has no members to the current version of its job, unless its values would no longer fit.
func (s *Scheduler) followEdit(r *Run) {
	if r.Phase < Started && r.Def != r.Job.Version && !r.Def.Elsewhere &&
		!r.Job.Elsewhere && (s.recalling || !r.misfits(r.Job.Version)) {
		r.Def = r.Job.Version
		r.ready = s.Now
	}
}
