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

// noteDoneElsewhere notes that an item of r has succeeded as a part of another run.
func (r *Run) noteDoneElsewhere(item Item, done *Part, result Result) {
	if r.elsewhere == nil {
		r.elsewhere = map[int]*Part{}
	}
	r.elsewhere[item.Index] = &Part{
		Run: done.Run, Item: item, Member: done.Member, N: 1, outcome: Succeeded, result: result,
	}
}

// shortenRepair takes an item or member that another chain has done out of the repair of r, unless that has begun.
func (r *Run) shortenRepair(item Item) {
	repair := r.repairedBy
	if repair == nil || repair.Phase >= Started || repair.redoes {
		return
	}
	isAwaited := func(p *Part) bool { return p.Index == item.Index && p.standing == awaited }
	if i := slices.IndexFunc(repair.aside, isAwaited); i >= 0 {
		repair.aside = without(repair.aside, repair.aside[i])
		repair.carried = append(repair.carried, r.elsewhere[item.Index])
	}
	if left := where(repair.again, func(o Item) bool { return o.Index != item.Index }); len(left) < len(repair.again) {
		repair.again = left
		done := r.elsewhere[item.Index]
		repair.carried = append(repair.carried, done)
		repair.pinned = where(repair.pinned, func(member string) bool { return member != done.Member })
		repair.isEmptied = left == nil && item.key == ""
	}
}

// noteDoneMeanwhile notes in a repair that has just ended which of its remaining items other chains have done.
func (r *Run) noteDoneMeanwhile() {
	if r.repairs == nil || r.redoes {
		return
	}
	for _, p := range r.currentRows() {
		done := r.repairs.elsewhere[p.Index]
		if done != nil && done.name() == p.name() && p.standing != away && !p.settled() {
			r.noteDoneElsewhere(p.Item, done, done.result)
		}
	}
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

// successNamed returns a part of a run that has succeeded for an item or member, or a row that the run has marked as
// done. It returns nil if there is none. A list may have an item twice.
func (r *Run) successNamed(name string) *Part {
	own := slices.Concat(r.Parts, r.markedRows())
	return cmp.Or(where(own, func(p *Part) bool { return p.name() == name && p.succeeded() })...)
}

// markedRows returns the rows that a run has marked as done, as if they were its parts.
func (r *Run) markedRows() (marked []*Part) {
	if !r.repair.Done {
		return nil
	}
	for _, p := range where(r.rows(), func(p *Part) bool { return p.marker == r }) {
		row := *p
		row.Run = r
		marked = append(marked, &row)
	}
	return marked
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
	case !r.mayStandFor(old), u.input != r.input(), old.takesItemResults():
		return false
	}
	return r.isAskedFor() || (old.subject == r.subject && !r.takesResult())
}

// mayStandFor reports whether r can do the work of old, if their values are equal.
func (r *Run) mayStandFor(old *Run) bool {
	hasSameRoot := (r.parents == nil || maps.Equal(r.inherited, old.inherited)) && old.tree.root.file == ""
	return cmp.Or(old.due, r.due) == r.due && (old.subject == r.subject || hasSameRoot)
}

func (r *Run) takesItemResults() bool { return slices.ContainsFunc(r.Def.Params, r.perItem) }

// sharesItem reports whether the row own of r is the same work as the row p of the undone work. Where each item has its
// own values, those decide.
func (u undone) sharesItem(r *Run, own, p *Part) bool {
	old := u.run
	if u.sharesItems(r) {
		return true
	}
	areParts := slices.Contains(r.Parts, own) && slices.Contains(old.Parts, p)
	if !areParts || !r.isAskedFor() || !old.takesItemResults() || !r.mayStandFor(old) {
		return false
	}
	values, err := own.Values()
	former, formerErr := p.Values()
	return err == nil && formerErr == nil && maps.Equal(values, former)
}

// movedTo returns the chain in which the parent of a run has since done a row that the run only awaits, or nil.
func (s *Scheduler) movedTo(old *Run, p *Part) *tree {
	parent := old.Def.followedAmong(old.tree.handing)
	if p.standing != awaited || parent == nil {
		return nil
	}
	done := s.Runs[parent.number].elsewhere[p.Index] // parent is a copy from the time of its end
	if done == nil {
		return nil
	}
	return done.Run.tree
}

// areLinked reports whether the success done and the row p of old are one piece of work: a catch-up has done what a
// person had tried in its place, or both go back to the same success of the parent job.
func (s *Scheduler) areLinked(done *Part, old *Run, p *Part) bool {
	r := done.Run
	from, oldFrom := r.takenFrom(done), cmp.Or(s.movedTo(old, p), old.takenFrom(p))
	isShared := cmp.Or(from, oldFrom) != nil && cmp.Or(from, r.tree) == cmp.Or(oldFrom, old.tree)
	return isShared || slices.Contains(r.itemRuns, old.tree)
}

// takenFrom returns the other chain in which the parent of r has done a part of r, or nil.
func (r *Run) takenFrom(p *Part) *tree {
	if p.Run != r || p.source == nil || !p.source.isFromOutside(r.tree) {
		return nil
	}
	return p.source.Run.tree
}

// awaitsOtherChain reports whether the parent of r has items from a chain whose run of the same job takes up room, or
// is about to follow.
func (s *Scheduler) awaitsOtherChain(r *Run) bool {
	if r.redoes || r.backfill != nil || !r.hasItems() || r.followed() == nil {
		return false
	}
	return slices.ContainsFunc(r.itemSource().rows(), func(p *Part) bool {
		isThere := func(o *Run) bool { return o.fills() && o.tree == p.Run.tree }
		isComing := func(f *Follow) bool { return f.Job == r.Job && f.Parents[0].tree == p.Run.tree }
		return p.isFromOutside(r.tree) &&
			(slices.ContainsFunc(r.Job.open, isThere) || slices.ContainsFunc(s.follows, isComing))
	})
}

// noteMovedItems notes which of the rows that a run awaits at its end have passed its job in another chain already.
func (s *Scheduler) noteMovedItems(r *Run) {
	for _, p := range r.aside {
		t := s.movedTo(r, p)
		if t == nil || t == r.tree || r.former != Open {
			continue
		}
		other := s.latestIn(t, r.Job)
		if other == nil {
			continue
		}
		if done := other.successNamed(p.name()); done != nil {
			r.noteDoneElsewhere(p.Item, done, done.result)
		}
	}
}

// awaitsCollector reports whether a run has done some items, and a job that needs them has not followed.
func (s *Scheduler) awaitsCollector(old *Run) bool {
	needsAll := func(j *Job) bool {
		needsSuccess := slices.ContainsFunc(j.Schedule.Needs, func(n scenario.Need) bool {
			return n.Job == old.Job.Name && (n.On == scenario.OnSuccess || n.On == scenario.OnAlways)
		})
		hasFollowed := j.follows(old.Job.Name) && old.Outcome != Cancelled
		return needsSuccess && !j.Disabled && !j.deleted && !j.over && !hasFollowed
	}
	return old.Outcome != Succeeded && slices.ContainsFunc(old.rows(), (*Part).succeeded) &&
		slices.ContainsFunc(s.dependents, needsAll)
}

// settleItems notes which items of other runs a run that has just ended has done. It ends the undone work that has none
// left, or whose items r now owes itself, and reports whether there was any.
func (s *Scheduler) settleItems(r *Run) bool {
	hasStarted := slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.N > 0 })
	if !r.FansOut() || (!hasStarted && r.markedRows() == nil) {
		return false
	}
	for _, old := range s.awaitedRuns(r) {
		if u := undoneBy(old); u.isComparableTo(r) { // listed or not
			s.noteSuccesses(u, r)
		}
	}
	t := &r.Job.trouble
	before := len(t.undone)
	t.undone = slices.DeleteFunc(t.undone, func(u undone) bool { return u.isComparableTo(r) && s.settleItemsOf(u, r) })
	return len(t.undone) < before
}

// awaitedRuns returns the runs of the job of r whose items something waits for: a repair that has not begun, or undone
// work of a following job in another chain.
func (s *Scheduler) awaitedRuns(r *Run) (all []*Run) {
	for _, repair := range r.Job.open {
		if repair.repairs != nil && repair.Phase < Started && !repair.redoes {
			all = append(all, repair.repairs)
		}
	}
	for _, j := range where(s.dependents, func(j *Job) bool { return j.follows(r.Job.Name) }) {
		for _, u := range j.trouble.undone {
			awaits := slices.ContainsFunc(u.run.aside, func(p *Part) bool { return p.standing == awaited })
			if !awaits || u.run.tree == r.tree {
				continue
			}
			if parent := j.followedAmong(u.run.tree.handing); parent != nil && parent.Job == r.Job {
				all = append(all, s.Runs[parent.number]) // parent is a copy from the time of its end
			}
		}
	}
	return all
}

// isComparableTo reports whether r may have done items of the undone work, other than as its repair.
func (u undone) isComparableTo(r *Run) bool {
	old := u.run
	return u.date == r.Date && old.Phase == Closed && old.FansOut() && len(old.rows()) > 0 &&
		old.hasItems() == r.hasItems() && (r.file == "" || old.subject == r.subject) && !u.continuedBy(r)
}

// noteSuccesses notes which items of the undone work r has done. The latest success of an item counts.
func (s *Scheduler) noteSuccesses(u undone, r *Run) {
	old := u.run
	for _, p := range old.rows() {
		done := r.successNamed(p.name())
		if p.settled() || done == nil || (!u.sharesItem(r, done, p) && !s.areLinked(done, old, p)) {
			continue
		}
		isFirst := old.elsewhere[p.Index] == nil
		old.noteDoneElsewhere(p.Item, done, done.result)
		if isFirst {
			old.shortenRepair(p.Item)
		}
	}
}

// settleItemsOf is settleItems for one piece of undone work. It reports whether that ends.
func (s *Scheduler) settleItemsOf(u undone, r *Run) bool {
	old := u.run
	s.noteSuccesses(u, r)
	left := u.leftRows()
	isNotOwed := func(p *Part) bool {
		own := r.rowNamed(p.name())
		return own == nil || own.settled() || !u.sharesItem(r, own, p)
	}
	takesOver := r.failed() && r.chain != nil && r.tree.root.only == nil && !slices.ContainsFunc(left, isNotOwed)
	if (len(left) == 0 || takesOver) && (r.hasAll(old.rows()) || !s.awaitsCollector(old)) {
		return true
	}
	if r.Outcome != Succeeded && sameWork(r, old) && u.lacksItemsOf(r) {
		old.chain = old.tree // or the failure of r would take its place
	}
	return false
}
