package reference

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// follows reports whether a version asks for the items of a job.
func (v *Version) follows(job string) bool {
	return v.Each.From == job &&
		!slices.ContainsFunc(v.Params, func(p scenario.Param) bool { return p.Name == job }) &&
		slices.ContainsFunc(v.Schedule.Needs, func(n scenario.Need) bool {
			return n.Job == job && (n.On == scenario.OnSuccess || n.On == scenario.OnAlways)
		})
}

// followedAmong returns the end whose items a version takes, or nil.
func (v *Version) followedAmong(ends []*Run) *Run {
	for _, end := range ends {
		if v.follows(end.Def.Name) && end.hasList() {
			return end
		}
	}
	return nil
}

func (r *Run) followed() *Run { return r.Def.followedAmong(r.parents) }

// itemSource returns the latest end of the parent whose items r takes, or nil. It is newer than the parent of r if a
// repair was cancelled since, which does not satisfy the needs of r.
func (r *Run) itemSource() *Run {
	if r.followed() == nil {
		return nil
	}
	return cmp.Or(r.Def.followedAmong(r.tree.handing), r.followed())
}

// handsItemsTo reports whether a run that has failed has items for a job all the same.
func (r *Run) handsItemsTo(v *Version) bool {
	return r.failed() && r.FansOut() && v.follows(r.Def.Name) &&
		slices.ContainsFunc(r.rows(), func(p *Part) bool { return p.succeeded() && !p.isFromOutside(r.tree) })
}

// isFromOutside reports whether another chain than t has done a row.
func (p *Part) isFromOutside(t *tree) bool { return p.Run != nil && p.Run.tree != t }

// inPipeline reports whether a job takes the items of another, or hands on its own.
func (s *Scheduler) inPipeline(j *Job) bool {
	return slices.ContainsFunc(s.dependents, func(next *Job) bool {
		first := s.named[next.Each.From]
		return first != nil && first.fansOut() && next.follows(first.Name) && (j == first || j == next)
	})
}

// awaitedRows returns the rows with which a run begins that follows r.
func (r *Run) awaitedRows() (all []*Part) {
	rows := r.rows()
	for _, p := range where(rows, func(p *Part) bool { return p.standing != away }) {
		item := Item{Index: p.Index, Total: totalOf(rows), Text: p.name(), key: cmp.Or(p.key, p.Member)}
		all = append(all, &Part{Item: item, standing: awaited})
	}
	return all
}

// rowOf returns the row of an item in a run, which may be nil. If there is none, it returns one that has not succeeded.
func (r *Run) rowOf(item Item) *Part {
	if r != nil {
		for _, p := range r.rows() {
			if p.Index == item.Index {
				return p
			}
		}
	}
	return &Part{}
}

// takeAvailable returns the items among some awaited rows that have succeeded in a parent, and the other rows.
// Those include the items that have passed the job of r in another chain.
func (r *Run) takeAvailable(rows []*Part, parent *Run) (items []Item, rest []*Part) {
	for _, p := range rows {
		switch source := parent.rowOf(p.Item); {
		case p.standing == awaited && parent == nil: // since an edit, there is nothing to wait for
			items = append(items, p.Item)
		case p.standing != awaited || !source.settled():
			rest = append(rest, p)
		case r.passedElsewhere(p.Item, source) != nil:
			rest = append(rest, r.passedElsewhere(p.Item, source))
		case source.succeeded():
			items = append(items, p.Item)
		default:
			rest = append(rest, &Part{Item: p.Item, standing: letGo})
		}
	}
	return items, rest
}

// takeAgain returns the items that a repair runs again, and adds the others to the rows aside. It must await those whose
// success a redo of its parent has taken back. parent may be nil.
func (r *Run) takeAgain(aside []*Part, parent *Run) (items []Item, rest []*Part) {
	rest = slices.Clone(aside)
	for _, item := range r.again {
		if source := parent.rowOf(item); source.name() == item.Text && item.Text != "" && !source.settled() {
			rest = append(rest, &Part{Item: item, standing: awaited})
		} else {
			items = append(items, item)
		}
	}
	return items, rest
}

// passedElsewhere returns the success of the job of r for an item, in the other chain in which its parent has done the
// row source. It returns nil if there is none.
func (r *Run) passedElsewhere(item Item, source *Part) *Part {
	if !source.isFromOutside(r.tree) || r.redoes {
		return nil
	}
	return source.Run.tree.successOf(r.Job, item)
}

// successOf returns a row for an item that a job has done in a tree, or nil.
func (t *tree) successOf(j *Job, item Item) *Part {
	other := t.latestEnd(j)
	if other == nil {
		return nil
	}
	for _, done := range other.currentRows() {
		if done.succeeded() && done.name() == item.Text {
			return &Part{Run: other, Item: item, Member: done.Member, N: 1, outcome: Succeeded, result: done.result}
		}
	}
	return nil
}

// latestEnd returns the run of a job that has ended last in a tree, even if its repair is open, or nil.
func (t *tree) latestEnd(j *Job) (latest *Run) {
	for _, r := range slices.Concat(t.ended, j.open) {
		if r.Job == j && r.tree == t && r.Phase == Closed {
			latest = r
		} else if r.Job == j && r.tree == t {
			latest = r.repairs
		}
	}
	return latest
}

// setAside gives a run that gets its list the rows that it does not run.
func (r *Run) setAside(rows []*Part) {
	r.carried = append(r.carried, where(rows, (*Part).succeeded)...)
	r.aside = where(rows, func(p *Part) bool { return !p.succeeded() })
}

// followUp repairs the runs of a tree that await items which have been settled since: first that of the job which has
// just ended, then those that follow it.
func (s *Scheduler) followUp(last *Run) {
	followers := where(s.dependents, func(j *Job) bool { return j.follows(last.Job.Name) })
	for _, j := range append([]*Job{last.Job}, followers...) {
		for _, old := range where(last.tree.ended, func(o *Run) bool { return o.Job == j && s.needsFollowUp(o) }) {
			if j.followedAmong(last.tree.handing).Outcome == Cancelled {
				continue // nothing runs until the next repair
			}
			s.promote(j) // what is queued comes first
			s.admit(s.replace(old, Repair{FollowUp: true}))
		}
	}
}

// needsFollowUp reports whether a run that has ended awaits an item which its parent has settled since. After a redo of
// an earlier job it needs none, because its job runs anew.
func (s *Scheduler) needsFollowUp(r *Run) bool {
	parent := r.Job.followedAmong(r.tree.handing)
	began := len(r.Parts) > 0 || r.Reason == "incomplete"
	halted := r.halted || (len(r.Parts) > 0 && r.hasFailedEnough())
	return began && r.failed() && !halted && !r.adopted && !r.Job.deleted &&
		slices.ContainsFunc(r.aside, func(p *Part) bool {
			return p.standing == awaited && parent.rowOf(p.Item).settled()
		}) &&
		!s.isRedoneSince(r.original())
}

// original returns the run with which the repairs that lead to r began, or r itself.
func (r *Run) original() *Run {
	for r.repairs != nil {
		r = r.repairs
	}
	return r
}

// leaveArrivals makes the items of a follow-up that never began wait for a retry.
func (r *Run) leaveArrivals() {
	if !r.repair.FollowUp || len(r.Parts) > 0 || r.Reason == "parameters" {
		return
	}
	parent := r.Def.followedAmong(r.tree.handing)
	for i, p := range r.aside {
		if p.standing == awaited && parent.rowOf(p.Item).succeeded() {
			r.aside[i] = &Part{Item: p.Item}
		}
	}
}

// perItem reports whether each item of a run has its own value for a parameter.
func (r *Run) perItem(p scenario.Param) bool {
	parent := r.followed()
	return parent != nil && r.given[p.Name] == "" &&
		(strings.HasPrefix(p.From, parent.Def.Name+".") || parent.result(cmp.Or(p.From, p.Name)) != "")
}

// dropItemValues drops the given values that stood for the results of other items.
func (r *Run) dropItemValues() {
	kept := maps.Clone(r.given)
	r.given = nil
	for _, p := range where(r.Def.Params, r.perItem) {
		delete(kept, p.Name)
	}
	r.given = kept
}
