package reference

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// An item that one run has left may succeed in another chain. It is then done, and no repair runs it again.

// currentRows returns the rows of a run that has ended, with those that other chains have done as successes.
func (r *Run) currentRows() []*Part {
	rows := r.rows()
	for i, p := range rows {
		rows[i] = cmp.Or(r.elsewhere[p.Index], p)
	}
	return rows
}

// leftRows returns the rows that undone work still stands for.
func (u undone) leftRows() []*Part {
	wantsAway := u.run.Outcome == Succeeded || u.run.completes
	return where(u.run.currentRows(), func(p *Part) bool { return !p.settled() && (p.standing != away || wantsAway) })
}

// rowNamed returns the row of a run for an item or member, or nil.
func (r *Run) rowNamed(name string) *Part {
	if found := where(r.rows(), func(p *Part) bool { return p.name() == name }); found != nil {
		return found[len(found)-1]
	}
	return nil
}

// hasAll reports whether a run has a row for each of some others.
func (r *Run) hasAll(rows []*Part) bool {
	return !slices.ContainsFunc(rows, func(p *Part) bool { return r.rowNamed(p.name()) == nil })
}

// lacksItemsOf reports whether owed work has items left that are not in the list of r.
func (u undone) lacksItemsOf(r *Run) bool {
	return u.owed && !u.continuedBy(r) && r.hasItems() && r.hasList() && u.run.hasItems() && !r.hasAll(u.leftRows())
}

// sharesItems reports whether the items of r are the same work as those of the same names in the undone work.
func (u undone) sharesItems(r *Run) bool {
	old := u.run
	switch {
	case r.does(old):
		return true
	case cmp.Or(old.due, r.due) != r.due, u.input != r.input(), slices.ContainsFunc(old.Def.Params, old.perItem):
		return false
	case old.subject == r.subject:
		return r.isAskedFor() || !r.takesResult()
	}
	return r.isAskedFor() && (r.parents == nil || maps.Equal(r.inherited, old.inherited)) && old.tree.root.file == ""
}

// hasMovedTo reports whether a run only awaits a row, and its parent has since done the item in the chain of r.
func (old *Run) hasMovedTo(r *Run, p *Part) bool {
	parent := old.Def.followedAmong(old.tree.handing)
	if p.standing != awaited || parent == nil {
		return false
	}
	for _, end := range old.tree.ended {
		if done := end.elsewhere[p.Index]; end.number == parent.number && done != nil {
			return done.Run.tree == r.tree
		}
	}
	return false
}

// awaitsCollector reports whether a run has done some items, and a job that needs all of them has not followed.
func (s *Scheduler) awaitsCollector(old *Run) bool {
	needsAll := func(j *Job) bool {
		needsSuccess := slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool {
			return n.Job == old.Job.Name && (n.On == scenario.OnSuccess || n.On == scenario.OnAlways)
		})
		return needsSuccess && !j.Disabled && !j.deleted && !j.over && !j.follows(old.Job.Name)
	}
	return old.Outcome != Succeeded && slices.ContainsFunc(old.rows(), (*Part).succeeded) &&
		slices.ContainsFunc(s.dependents, needsAll)
}

// settleItems notes which items of other runs a run that has just ended has done. It ends the undone work that has none
// left, or whose items r now owes itself, and reports whether there was any.
func (s *Scheduler) settleItems(r *Run) bool {
	if !r.FansOut() || !slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.N > 0 }) {
		return false
	}
	t := &r.Job.trouble
	before := len(t.undone)
	t.undone = slices.DeleteFunc(t.undone, func(u undone) bool {
		old := u.run
		isComparable := u.date == r.Date && old.Phase == Closed && old.FansOut() && len(old.rows()) > 0 &&
			old.hasItems() == r.hasItems() && (r.file == "" || old.subject == r.subject)
		return isComparable && !u.continuedBy(r) && s.settleItemsOf(u, r)
	})
	return len(t.undone) < before
}

// settleItemsOf is settleItems for one piece of undone work. It reports whether that ends.
func (s *Scheduler) settleItemsOf(u undone, r *Run) bool {
	old, isShared := u.run, u.sharesItems(r)
	for _, p := range old.currentRows() {
		done := r.rowNamed(p.name())
		if p.settled() || done == nil || done.Run != r || !done.succeeded() || (!isShared && !old.hasMovedTo(r, p)) {
			continue
		}
		if old.elsewhere == nil {
			old.elsewhere = map[int]*Part{}
		}
		old.elsewhere[p.Index] = &Part{Run: r, Item: p.Item, Member: done.Member, N: 1, outcome: Succeeded, result: done.result}
	}
	left := u.leftRows()
	takesOver := isShared && r.failed() && r.chain != nil && r.tree.root.only == nil && r.hasAll(left) &&
		!slices.ContainsFunc(left, func(p *Part) bool { return r.rowNamed(p.name()).settled() })
	if (len(left) == 0 || takesOver) && (r.hasAll(old.rows()) || !s.awaitsCollector(old)) {
		return true
	}
	if r.Outcome != Succeeded && sameWork(r, old) && u.lacksItemsOf(r) {
		old.chain = old.tree // or the failure of r would take its place
	}
	return false
}
