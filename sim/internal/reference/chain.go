package reference

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// tree is a run, and all that follow it by needs.
type tree struct {
	root    *Run
	open    int    // runs and follows
	ended   []*Run // in the order of their ends; a repair takes the place of its original
	decided []*Job // each job follows at most once

	handing     []*Run            // copies of the ends that count; each stays until the one in its place has ended
	values      map[string]string // of the root, or of its latest repair
	corrections []*Run            // the latest repairs of other jobs, if they were given values
}

// Follow is a run that is due because its parents have ended.
type Follow struct {
	Job     *Job
	Parents []*Run // in the order of their ends

	at        time.Duration
	backfill  *Backfill
	inherited map[string]string
}

// Root returns the first run of the chain.
func (f *Follow) Root() *Run { return f.Parents[0].tree.root }

// Follows returns the runs that are due after their parents, oldest first. The caller must not change the slice.
func (s *Scheduler) Follows() []*Follow { return s.follows }

// continueChain notes the end of a run in its tree. It counts only if a job needs it by then. The jobs that need only
// it follow at once. Jobs with several needs follow when nothing else in the tree is open.
func (s *Scheduler) continueChain(r *Run) {
	if r.completes {
		return
	}
	t := r.tree
	r.counts = r.counts && !r.keepsFormerEnd() &&
		slices.ContainsFunc(s.dependents, func(j *Job) bool { return names(j.Schedule.Needs, r.Job) })
	t.open = t.open - 1
	if !r.keepsFormerEnd() {
		if r.redoes && r.former == Open {
			s.forgetLaterJobs(r)
		}
		for _, earlier := range where(t.ended, func(o *Run) bool { return o.Job == r.Job }) {
			earlier.counts = false // the job was both repaired and run again after a redo
		}
		t.ended = append(t.ended, r)
		s.handDown(r)
	}
	if r.counts {
		s.decide(r, func(needs int) bool { return needs == 1 })
	}
	if !s.recalling {
		s.followUp(r)
	}
	if t.open == 0 {
		s.decide(r, func(needs int) bool { return needs > 1 })
	}
	if t.open == 0 {
		s.trackOutdated(t)
	}
}

func (s *Scheduler) decide(last *Run, among func(needs int) bool) {
	t := last.tree
	for _, j := range s.dependents {
		needs := j.Schedule.Needs
		if !among(len(needs)) || slices.Contains(t.decided, j) || (len(needs) == 1 && needs[0].Job != last.Job.Name) {
			continue
		}
		parents := t.parents(needs)
		if len(needs) == 1 && needs[0].On == scenario.OnSuccess && !last.fullSuccess() && !last.handsItemsTo(j.Version) {
			continue
		}
		if j.satisfiedBy(parents) {
			t.open = t.open + 1
			t.decided = append(t.decided, j)
			s.follows = append(s.follows, &Follow{
				Job: j, Parents: parents, at: s.Now, backfill: last.backfill, inherited: s.handedTo(t, j),
			})
		}
	}
}

// satisfiedBy reports whether a version has needs, and some ends satisfy them.
func (v *Version) satisfiedBy(parents []*Run) bool {
	met := len(where(v.Schedule.Needs, func(n scenario.Need) bool {
		return slices.ContainsFunc(parents, func(r *Run) bool {
			return r.Job.Name == n.Job && (r.endedAs(n.On) || r.handsItemsTo(v))
		})
	}))
	return met > 0 && (met == len(v.Schedule.Needs) || v.Schedule.Join == scenario.JoinAny)
}

// parents returns the runs of a tree that have ended and count for some needs.
func (t *tree) parents(needs []scenario.Need) []*Run {
	return where(t.ended, func(r *Run) bool { return names(needs, r.Job) && r.counts })
}

// follow creates the run of a child. It keeps the date of its chain.
func (s *Scheduler) follow(f *Follow) {
	j, t := f.Job, f.Parents[0].tree
	s.follows = without(s.follows, f)
	r := s.create(j, Run{Cause: Chained, Date: t.root.Date, parents: f.Parents, tree: t, backfill: f.backfill})
	r.inherited = f.inherited
	s.refreshValues(r)
	s.noteInput(r)
	t.open--
	if f.backfill != nil {
		f.backfill.runs = append(f.backfill.runs, r)
	}
	switch {
	case f.backfill != nil && f.backfill.stopped:
		s.close(r, Cancelled, "user")
	case j.deleted:
		s.close(r, Skipped, "deleted")
	case j.Disabled:
		s.close(r, Skipped, "disabled")
	case j.over || s.Now >= j.Expires:
		s.close(r, Skipped, "over")
	case j.StartsAt != 0 && s.Now < j.StartsAt:
		s.close(r, Skipped, "early")
	case r.followsCancel():
		r.withParent = true
		s.close(r, Cancelled, "user")
	default:
		s.admit(r)
	}
}

// followsCancel reports whether a run would not have been created if the cancels of its parents had come in time.
func (r *Run) followsCancel() bool {
	var timely []*Run
	for _, parent := range r.parents {
		if parent.stopsChain {
			cancelled := *parent
			cancelled.Outcome = Cancelled
			parent = &cancelled
		}
		timely = append(timely, parent)
	}
	return !slices.Equal(timely, r.parents) && !r.Def.satisfiedBy(timely)
}

// runsAfter reports whether a job is another one, or follows it by needs.
func (s *Scheduler) runsAfter(j, other *Job) bool {
	return j == other ||
		(j != nil &&
			slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool {
				return s.runsAfter(s.named[n.Job], other)
			}))
}
