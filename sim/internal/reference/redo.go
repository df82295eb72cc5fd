package reference

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Each job follows once in a chain. This file has the exceptions: the later jobs run again after a redo, and not at all
// after a mark as done if they have run in another chain. A job that has run too early is listed, for a person to redo.

// checkRedo answers the request to run a success again.
func (s *Scheduler) checkRedo(r *Run, how Repair) error {
	switch {
	case how.Done, how.Items != nil, r.Outcome != Succeeded:
		return errors.New("only a whole success can be redone")
	case r.Job.Elsewhere:
		return errElsewhere
	case cmp.Or(s.latestIn(r.tree, r.Job), r).number > r.number:
		return errors.New("another run has taken its place")
	case s.isRedoneSince(r):
		return errors.New("a job before it was redone since")
	case s.isOpen(r.tree):
		return errors.New("its chain has not ended")
	}
	return nil
}

// isRedoneSince reports whether a job before that of r has been redone in its chain since r was created.
func (s *Scheduler) isRedoneSince(r *Run) bool {
	return slices.ContainsFunc(s.Runs[r.number+1:], func(o *Run) bool {
		hasRedone := o.redoes && o.Phase == Closed && !o.keepsFormerEnd()
		return hasRedone && o.tree == r.tree && o.Job != r.Job && s.runsAfter(r.Job, o.Job)
	})
}

// hasRunAfterRedo reports whether the job of an unrepaired failure has succeeded or failed anew in its chain.
func (s *Scheduler) hasRunAfterRedo(r *Run) bool {
	latest := cmp.Or(s.latestIn(r.tree, r.Job), r)
	return r.parents != nil && r.Outcome != Succeeded && latest.number > r.number &&
		(latest.Outcome == Succeeded || latest.failed())
}

func (s *Scheduler) isOpen(t *tree) bool {
	return t.open > 0 || slices.ContainsFunc(s.open, func(r *Run) bool { return r.tree == t })
}

// latestIn returns the run of a job whose end counts in a tree, or nil.
func (s *Scheduler) latestIn(t *tree, j *Job) *Run {
	for _, r := range slices.Backward(s.Runs[t.root.number:]) {
		if r.tree == t && r.Job == j && r.Phase == Closed && !r.completes && !r.keepsFormerEnd() {
			return r
		}
	}
	return nil
}

// keepsFormerEnd reports whether a repair was withdrawn, or is a redo that was dropped before it started.
func (r *Run) keepsFormerEnd() bool {
	return r.withdrawn() || (r.redoes && !r.hadAttempt() && (r.Outcome == Skipped || r.Outcome == Cancelled))
}

// takeChoice limits a redo to the items or members of old, if a person or a boot has chosen those.
func (r *Run) takeChoice(old *Run) {
	if old.only == nil && old.Cause != Booted {
		return
	}
	for _, p := range old.rows() {
		r.again = append(r.again, p.Item)
		if p.key == "" {
			r.pinned = append(r.pinned, p.Member)
		}
	}
}

// forgetLaterJobs lets the jobs after a redo that has just ended follow anew.
func (s *Scheduler) forgetLaterJobs(r *Run) {
	t := r.tree
	stays := func(o *Run) bool { return !s.runsAfter(o.Job, r.Job) }
	t.ended = where(t.ended, stays)
	t.handing = where(t.handing, stays)
	t.corrections = where(t.corrections, stays)
	t.decided = where(t.decided, func(j *Job) bool { return j == r.Job || !s.runsAfter(j, r.Job) })
}

// adoptLaterJobs lets the jobs that have followed doer, which has done the work of a mark, count in the mark's chain.
func (s *Scheduler) adoptLaterJobs(mark, doer *Run) {
	t := mark.tree
	for _, j := range where(s.dependents, func(j *Job) bool { return j != mark.Job && s.runsAfter(j, mark.Job) }) {
		ran := s.latestIn(doer.tree, j)
		if ran == nil || slices.Contains(t.decided, j) || s.isForgotten(mark.repair, doer, ran) {
			continue
		}
		end := ran.frozen()
		end.tree = t
		end.work = mark.work
		end.counts = true
		end.adopted = true
		t.decided = append(t.decided, j)
		t.ended = append(t.ended, end)
		t.handing = append(t.handing, end)
	}
}

// trackOutdated lists the successes of a chain that has ended, if they lack what the repair of a parent has brought.
func (s *Scheduler) trackOutdated(t *tree) {
	isAlways := func(n scenario.Need) bool { return n.On == scenario.OnAlways }
	for _, r := range t.ended {
		isDealtWith := r.adopted || r.repair.Done || r.repairedBy != nil || r.doer != nil || r.dismissed || r.Job.deleted
		if r.Outcome == Succeeded && !isDealtWith && slices.ContainsFunc(r.Job.Schedule.Needs, isAlways) &&
			slices.ContainsFunc(r.parents, r.lacksRepairOf) {
			left := undone{run: r, date: r.Date, owed: r.owed, missed: true, input: r.input(), outdated: true}
			r.Job.trouble.leave(left)
		}
	}
}

// lacksRepairOf reports whether a parent has succeeded only after r had started, with items or with results for r.
func (r *Run) lacksRepairOf(seen *Run) bool {
	return seen.Outcome != Succeeded && !r.Job.follows(seen.Job.Name) &&
		slices.ContainsFunc(r.tree.handing, func(now *Run) bool {
			has := func(path string) bool { return now.result(strings.TrimPrefix(path, now.Job.Name+".")) != "" }
			isHanded := func(p scenario.Param) bool { return has(cmp.Or(p.From, p.Name)) }
			return now.Job == seen.Job && now.Outcome == Succeeded &&
				(now.hasList() || has(r.Job.Each.From) || slices.ContainsFunc(r.Job.Params, isHanded))
		})
}
