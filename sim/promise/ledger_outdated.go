package promise

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// trackOutdated lists the successes that lack what the repair of a parent has brought, in the chains that have ended.
// An end's consequences come after its event, so call it before the next end, and after each commit.
func (r *reader) trackOutdated() {
	r.repaired = slices.DeleteFunc(r.repaired, func(root execution.ID) bool {
		if r.openIn[root] > 0 {
			return false
		}
		for _, j := range r.jobs {
			if x := j.endIn(root, r.point); x != nil && r.isOutdated(x) && !r.hasRedoUpstream(x, x.closed) {
				u := &undone{task: x.task, x: x, at: r.at, owed: x.owed, missed: true, outdated: true}
				u.forgotten = x.mayHaveLeftHistory()
				j.backlog.leave(u)
				j.backlog.count(r.commit.Index)
			}
		}
		return true
	})
}

// mayHaveLeftHistory reports whether as many later executions have ended as the key history of the job keeps.
func (x *executionFacts) mayHaveLeftHistory() bool {
	later := 0
	for _, y := range x.job.executions {
		if y.closed.happened() && x.closed.before(y.closed) {
			later++
		}
	}
	keepsFewer := func(v *version) bool { return v.def.History > 0 && v.def.History <= later }
	return slices.ContainsFunc(x.job.versions, keepsFewer)
}

// endIn returns the end of a job that counted in the chain of root just before a point, or nil.
func (j *jobFacts) endIn(root execution.ID, p point) (last *executionFacts) {
	for _, x := range j.withFormerEnds() {
		if x.root == root && x.closed.before(p) && x.countsInChain() && (last == nil || last.closed.before(x.closed)) {
			last = x
		}
	}
	return last
}

// hasRedoUpstream reports whether the redo of a job before x has first ended in its chain since a point.
func (r *reader) hasRedoUpstream(x *executionFacts, since point) bool {
	chain := []*executionFacts{x}
	for i := 0; i < len(chain); i++ {
		for y := chain[i]; y != nil; y = y.repairs {
			first := cmp.Or(cmp.Or(y.formerEnds...), y)
			if y.redoes && y.countsInChain() && since.before(first.closed) {
				return true
			}
		}
		if chain[i].version != nil {
			isKnown := func(p *executionFacts) bool { return slices.Contains(chain, p) }
			chain = append(chain, slices.DeleteFunc(r.latestParents(chain[i]), isKnown)...)
		}
	}
	return false
}

// isOutdated reports whether x has succeeded after the failure of a parent that now has items or results for it.
func (r *reader) isOutdated(x *executionFacts) bool {
	v := x.job.current()
	isAlways := func(n job.Need) bool { return n.On == job.NeedAlways }
	if v == nil || x.version == nil || x.outcome != execution.OutcomeSucceeded || x.marked != nil || x.dealtWith ||
		x.original().cause != execution.CauseChain || !slices.ContainsFunc(v.def.Needs, isAlways) {
		return false
	}
	started := x.closed
	for _, a := range slices.Concat(x.attempts, x.withdrawn) { // even a withdrawn attempt has fixed the values
		if a.assigned.before(started) {
			started = a.assigned
		}
	}
	return slices.ContainsFunc(r.latestParents(x), func(now *executionFacts) bool {
		seen := cmp.Or(now.job.endIn(x.root, started), now)
		if seen.outcome == execution.OutcomeSucceeded || now.outcome != execution.OutcomeSucceeded {
			return false
		}
		has := func(path string) bool {
			parent, _ := resultAmong([]*executionFacts{now}, path)
			return parent != nil
		}
		isHanded := func(name string) bool { return has(cmp.Or(v.def.Params[name].From, name)) }
		return !followsItems(v.def, now.job.name) &&
			(now.hasList() || has(v.def.Each.From) || slices.ContainsFunc(v.def.Params.Names(), isHanded))
	})
}
