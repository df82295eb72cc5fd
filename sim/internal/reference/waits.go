package reference

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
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
				other.backfill == nil && r.backfill == nil && rivals(r, other) {
				s.close(other, Skipped, "replaced") // only one of them waits for each date
			}
		}
	}
	s.takeOverRetries(r, r.Job.open)
}

// pass takes on a run that waits for no other job.
func (s *Scheduler) pass(r *Run) {
	if !s.hold(r) {
		s.enqueue(r)
	}
}

const (
	maxInLine = 10   // due times of a job that wait for resources
	maxHeld   = 100  // chained runs of a job that a pause holds
	maxOwed   = 1000 // owed chained runs of a job that wait for other jobs, a hold or their turn
)

// lineLimit returns how many due times of a job may wait for resources.
func (v *Version) lineLimit() int {
	switch {
	case v.ResourceQueue > 0:
		return v.ResourceQueue
	case v.StartDeadline > 0:
		return math.MaxInt
	}
	return maxInLine
}

// skipExcess keeps runs from piling up, and reports whether it has skipped the new one. The chained runs that come in a
// pause follow its missed.
func (s *Scheduler) skipExcess(r *Run) bool {
	others := func(phase Phase) []*Run {
		return where(r.Job.open, func(o *Run) bool {
			return o.Phase == phase && o.Cause == r.Cause && o.backfill == nil && rivals(r, o) && !o.asks()
		})
	}
	follows := func(missed scenario.Misfire) bool {
		return slices.ContainsFunc(s.holdsOf(r), func(h *hold) bool { return h.Missed == missed })
	}
	reason, skipped := "piled_up", []*Run{}
	switch {
	case r.Cause == Scheduled && s.usesResources(r) && len(others(Ready)) >= r.Def.lineLimit():
		skipped = []*Run{r}
	case r.keepsTurn() && r.Job.owedWaiting() > max(maxOwed, r.Job.QueueLimit), r.asksTooMuch():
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
		if reason == "piled_up" || (o == r && s.isRequested(r)) {
			s.reportMissed(o)
		}
		s.close(o, Skipped, reason)
	}
	return r.Phase == Closed
}

// awaited reports whether the jobs that a run waits for have ended as required on its date.
func (s *Scheduler) awaited(r *Run) bool { return s.unmet(r) == nil }

// unmet returns the jobs that a run has to wait for.
func (s *Scheduler) unmet(r *Run) []scenario.Need {
	if r.Cause == Manual || r.Cause == Booked || r.Cause == Repaired || r.Cause == Booted {
		return nil
	}
	return where(r.Job.WaitsFor, func(n scenario.Need) bool {
		if slices.Contains(r.waived, jobObstacle+n.Job) {
			return false
		}
		other := s.named[n.Job]
		if other == nil { // see Together
			return true
		}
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
	if j == nil { // see Together
		return false
	}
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
		if r.Phase == Waiting && !s.writing && s.awaited(r) {
			s.pass(r)
		}
	}
}

// WaitsAgain asks wait_for once more for a run that was held, or is about to start. It reports whether the run has
// gone back to waiting for other jobs.
func (s *Scheduler) WaitsAgain(r *Run) bool {
	if s.awaited(r) {
		return false
	}
	r.Phase = Waiting
	r.began = Never
	r.unplaced = false
	s.settle(r.Job)
	return true
}

// endHold takes on a run that nothing holds any more.
func (s *Scheduler) endHold(r *Run) {
	if !s.WaitsAgain(r) {
		s.pass(r)
	}
}

// These begin the name of an obstacle that is a job of wait_for, or a pause.
const (
	jobObstacle   = "job "
	pauseObstacle = "pause "
)

// Release lets a run pass the jobs that it waits for now, and what holds it now for as long as that lasts.
func (s *Scheduler) Release(r *Run) {
	r.waived = append(r.waived, s.obstacles(r)...)
	if r.Phase == Waiting {
		for _, n := range s.unmet(r) {
			r.waived = append(r.waived, jobObstacle+n.Job)
		}
	}
	s.holdDeadline(r)
	if !s.recalling && r.Phase != Started {
		s.endHold(r)
		s.settle(r.Job)
	}
}

// expireWaivers forgets the holds that a run was released from, and that have ended.
func (s *Scheduler) expireWaivers(r *Run) {
	r.waived = where(r.waived, func(name string) bool {
		return strings.HasPrefix(name, jobObstacle) || slices.Contains(s.obstacles(r), name)
	})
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
	asks := s.ask(r)
	if !asks && !s.mustHold(r) {
		return false
	}
	r.Phase = Held
	r.began = Never
	r.unplaced = false
	r.wasHeld = true
	return true
}

func (s *Scheduler) mustHold(r *Run) bool {
	return slices.ContainsFunc(s.obstacles(r), func(name string) bool { return !slices.Contains(r.waived, name) })
}

// obstacles names what holds a run unless a user has released it from that.
func (s *Scheduler) obstacles(r *Run) (names []string) {
	byPerson := r.Cause == Manual || (r.Cause == Repaired && !r.repair.FollowUp)
	if r.Def.Elsewhere || byPerson || r.Cause == Booted {
		return nil
	}
	for _, h := range s.holdsOf(r) {
		names = append(names, pauseObstacle+h.Name)
	}
	if r.Job.Disabled && r.backfill == nil {
		names = append(names, "disabled")
	}
	if s.paused && (r.hasDueTime() || r.Cause == Booked) {
		names = append(names, "schedule")
	}
	return names
}

// reviewHolds holds the runs of some jobs that must be held, and then frees the others, oldest first.
func (s *Scheduler) reviewHolds(jobs ...*Job) {
	for _, j := range jobs {
		for _, r := range j.open {
			s.expireWaivers(r)
			s.holdDeadline(r)
			if r.followsMembers() && slices.ContainsFunc(r.Parts, s.holdsPart) {
				s.makePartsDue(r) // a hold returns the turns that were passed
			}
		}
	}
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
				s.endHold(r)
			}
		}
	}
	s.settle()
}

func (s *Scheduler) followEdits(j *Job) {
	for i := 0; i < len(j.open) && !s.recalling; i++ {
		s.followEdit(j.open[i])
	}
}

// followEdit moves a run that has no members to the current version of its job, unless its values would no longer fit.
func (s *Scheduler) followEdit(r *Run) {
	if r.Phase < Started && r.Def != r.Job.Version && !r.Def.Elsewhere &&
		!r.Job.Elsewhere && (s.recalling || !r.misfits(r.Job.Version)) {
		r.Def = r.Job.Version
		r.ready = s.Now
	}
}

// isRequested reports whether a chained run is owed for its own values or a chosen date, or a person has started its chain.
func (s *Scheduler) isRequested(r *Run) bool {
	return (r.keepsTurn() && (r.subject != "" || r.ownDate)) || r.isAskedFor()
}
