package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// parentsOf returns the parents that an execution had when it got its members; none for a root and its repairs.
func (t *checker) parentsOf(x *executionFacts) []*executionFacts {
	l := t.ledger()
	if l.parents == nil {
		l.parents = walkChains(&checker{History: t.History}).parents
	}
	return l.parents[x.id]
}

// handDown makes an end that replaces another a parent of the executions that wait after it.
func (w *chainWalk) handDown(tr *tree, x *executionFacts) {
	replaces := x.cause == execution.CauseRepair || x.formerEnds != nil
	for _, other := range tr.chained {
		if replaces && other.waitedAt(x.closed) {
			w.refresh(tr, other, x.closed)
		}
	}
}

// waitedAt reports whether an execution was open, and had no members.
func (x *executionFacts) waitedAt(p point) bool {
	hasMembers := slices.ContainsFunc(slices.Concat(x.attempts, x.withdrawn), func(a *attempt) bool {
		return a.assigned.before(p) && (p.before(a.withdrawn) || x.fansOut() || len(x.chosen) > 1)
	})
	return p.before(x.closed) && !hasMembers && !(x.pinned && x.released.before(p))
}

// inherit enters a new execution with parents in its tree.
func (w *chainWalk) inherit(tr *tree, x *executionFacts, parents []*executionFacts) {
	if parents != nil {
		w.parents[x.id] = parents
		tr.chained = append(tr.chained, x)
		w.refresh(tr, x, x.created)
	}
}

// refresh gives an execution the current ends of its tree as parents, if they satisfy its needs.
func (w *chainWalk) refresh(tr *tree, x *executionFacts, p point) {
	v := x.fired
	if x.edited.before(p) {
		v = x.version
	}
	if v == nil {
		return
	}
	if parents, ok := joined(v.def, tr.ended); ok && parents != nil {
		former := formerParents(v.def, w.parents[x.id])
		w.parents[x.id] = append(former, parents...)
	}
}

// formerParents returns the parents that a definition does not need.
func formerParents(def job.Job, parents []*executionFacts) []*executionFacts {
	return slices.DeleteFunc(slices.Clone(parents), func(x *executionFacts) bool {
		return slices.ContainsFunc(def.Needs, func(n job.Need) bool { return n.Job == x.job.name })
	})
}
