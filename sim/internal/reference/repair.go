package reference

import (
	"cmp"
	"slices"
)

// Repair says what is to become of a run that did not succeed, or whose success was wrong.
type Repair struct {
	Done     bool              // it succeeds without running
	Values   map[string]string // with Done, its results; otherwise they replace the given ones, unless nil
	Items    []string          // only these items or members; none: all
	Skip     bool              // with Done and Items: they are let go
	Redo     bool              // it has succeeded, and runs again with the jobs after it
	Kept     []*Run            // with Done: what the history still has of the chain that has done the work
	FollowUp bool              // nobody has asked: it is for the items that have succeeded late in the job before
}

// target returns the run that a request for r is about. Single items are those of its latest repair.
func (how Repair) target(r *Run) *Run {
	for how.Items != nil && r.repairedBy != nil {
		r = r.repairedBy
	}
	return r
}

// Repair runs again what did not succeed: the run itself, or else the runs after it, or else the members that were
// away. A repair takes the place of the original in its chain, and uses today's definition.
func (s *Scheduler) Repair(r *Run, how Repair) {
	r = how.target(r)
	broken := []*Run{r}
	if after := s.brokenAfter(r); r.Outcome == Succeeded && how.Items == nil && !how.Done && !how.Redo && after != nil {
		broken = after
	}
	var repairs []*Run
	var jobs []*Job
	for _, old := range broken {
		done := old.elsewhere
		if !how.Done && how.Items == nil && (undone{run: old}).leftRows() == nil {
			old.elsewhere = nil // the retry can only be meant to run them again
		}
		repairs, jobs = append(repairs, s.replace(old, how)), append(jobs, old.Job)
		if how.Values == nil {
			old.elsewhere = done // they stay done if the retry does not succeed
		}
	}
	for _, repair := range repairs {
		if how.Done {
			s.closeByRows(repair)
		} else {
			s.admit(repair)
		}
	}
	s.settle(jobs...) // no sooner: a repair that is not admitted yet would pass for one that waits
}

// brokenAfter returns the runs after r that a retry could mend, oldest first.
func (s *Scheduler) brokenAfter(r *Run) []*Run {
	broken := where(r.tree.ended, func(o *Run) bool {
		return o.Outcome != Succeeded && o.Job != r.Job && s.runsAfter(o.Job, r.Job) &&
			!o.Job.Disabled && !o.Job.deleted && !o.Job.over && !o.onlyAwaits() && !o.adopted
	})
	slices.SortFunc(broken, func(a, b *Run) int { return a.number - b.number })
	return broken
}

// onlyAwaits reports whether all that a run lacks is still to be done in the job that it follows.
func (r *Run) onlyAwaits() bool {
	// A repair that was taken over, or has lost its items in an edit, leaves the items as they were.
	parent := cmp.Or(r.Job.followedAmong(r.tree.handing), r.Job.followedAmong(r.parents))
	return parent != nil && r.incomplete() && !slices.ContainsFunc(r.rows(), func(p *Part) bool {
		return !p.settled() && (p.standing != awaited || parent.rowOf(p.Item).settled())
	})
}

// replace creates the repair of a run.
func (s *Scheduler) replace(old *Run, how Repair) *Run {
	r := s.create(old.Job, Run{
		Cause:     Repaired,
		Due:       old.Due,
		Date:      old.Date,
		work:      old.work,
		given:     old.sharedValues(),
		shared:    old.sharedValues(),
		file:      old.file,
		only:      old.only,
		parents:   old.parents,
		tree:      old.tree,
		inherited: old.inherited,
		starter:   s.Author,
		repair:    how,
		completes: !how.Redo && (old.completes || old.Outcome == Succeeded),
		redoes:    how.Redo || (old.redoes && old.keepsFormerEnd()),
		Recalled:  old.Recalled,
	})
	s.refreshValues(r)
	old.repairedBy = r
	r.repairs = old
	if !how.Redo {
		r.itemRuns = old.itemRuns
	}
	if r.completes {
		r.tree.open--
	} else if !r.redoes {
		r.tree.ended = without(r.tree.ended, old)
	}
	if !how.Done && how.Values != nil {
		r.given = how.Values
	} else if how.FollowUp {
		r.dropItemValues()
	}
	switch {
	case how.Redo:
		r.takeChoice(old)
		return r
	case how.Done && how.Items == nil:
		r.marks = old
		r.results = how.Values
		if old.doer != nil {
			s.adoptLaterJobs(r, old.doer)
		}
	case len(old.rows()) == 0:
		r.pinned = old.pinned
	case len(old.Parts) != 1 || old.pinned != nil || r.byMember() || old.hasItems():
		r.takeRows(old.currentRows())
	}
	s.takeLacking(r, old)
	return r
}

// sharedValues returns the given values of a run, without those that were only for the items that it has retried.
// Nor do values count that nobody has approved.
func (r *Run) sharedValues() map[string]string {
	if r.repair.Items != nil || r.unapproved {
		return r.shared
	}
	return r.given
}

// takeRows divides the rows of a run among what its repair keeps, runs again and leaves aside.
func (r *Run) takeRows(rows []*Part) {
	how := r.repair
	chosen := pick(rows, how.Items)
	if how.Items == nil && !how.FollowUp {
		chosen = where(rows, func(p *Part) bool { return p.standing == ordinary || (p.standing == away && r.completes) })
	}
	for _, p := range rows {
		switch {
		case p.succeeded():
			r.carried = append(r.carried, p)
		case !slices.Contains(chosen, p):
			r.aside = append(r.aside, p)
		case how.Skip:
			r.aside = append(r.aside, &Part{Item: p.Item, Member: p.Member, standing: letGo})
		case how.Done:
			r.carried = append(r.carried, p.markedBy(r, how.Values))
		default:
			r.again = append(r.again, p.Item)
			if p.key == "" {
				r.pinned = append(r.pinned, p.Member)
			}
		}
	}
	for i := range r.again { // members that were away come last, and count from their turn on
		if last := r.again[len(r.again)-1]; !last.late {
			r.again[i].Total = max(totalOf(rows), last.Index+1)
		}
	}
}
