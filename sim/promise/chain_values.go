package promise

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
)

// currentValuesFrom is the first version of the state in which a repair changes what its tree hands down.
const currentValuesFrom = 8

// heritageOf returns what an execution had when it got its members. It is zero for a root and its repairs.
func (t *checker) heritageOf(x *execution) heritage {
	l := t.ledger()
	if l.heritages == nil {
		l.heritages = walkChains(&checker{History: t.History}).heritages
	}
	return l.heritages[x.id]
}

// givenValues returns the values that were given for an execution, or else for those that it repairs.
func (x *execution) givenValues() map[string]string {
	if x.given != nil {
		return x.given
	}
	return x.sharedValues()
}

// sharedValues is like givenValues, without those that were given for the retry of some items.
func (x *execution) sharedValues() map[string]string {
	for (x.given == nil || x.named != nil) && x.repairs != nil {
		x = x.repairs
	}
	return x.given
}

// rootValues returns the parameters of an execution that has no parents.
func (x *execution) rootValues() map[string]string {
	values := map[string]string{}
	if x.version == nil {
		return values
	}
	for name, param := range x.version.def.Params {
		if param.Default != nil {
			values[name] = *param.Default
		}
	}
	for name, value := range x.sharedValues() {
		if _, declared := x.version.def.Params[name]; declared || !x.edited.happened() { // an edit may have removed it
			values[name] = value
		}
	}
	return values
}

// handDown notes what an end gives to the executions after it, including those that wait if it replaces another.
func (w *chainWalk) handDown(tr *tree, x *execution) {
	replaces := (x.cause == orrery.CauseRepair || x.formerEnds != nil) && x.closed.at >= w.currentSince
	if x.original().cause != orrery.CauseChain && (len(tr.values) == 0 || replaces) {
		tr.values = x.rootValues()
	}
	for _, other := range tr.chained {
		if replaces && other.waitedAt(x.closed) {
			w.refresh(tr, other, x.closed)
		}
	}
}

// waitedAt reports whether an execution was open, and had no members.
func (x *execution) waitedAt(p point) bool {
	hasMembers := slices.ContainsFunc(slices.Concat(x.attempts, x.withdrawn), func(a *attempt) bool {
		return a.assigned.before(p) && (p.before(a.withdrawn) || x.fansOut() || len(x.chosen) > 1)
	})
	return p.before(x.closed) && !hasMembers && !(x.pinned && x.released.before(p))
}

// inherit enters a new execution with parents in its tree.
func (w *chainWalk) inherit(tr *tree, x *execution, h heritage) {
	if h.parents != nil {
		w.heritages[x.id] = h
		tr.chained = append(tr.chained, x)
		w.refresh(tr, x, x.created)
	}
}

// refresh gives an execution the current values of its tree, if that satisfies its needs.
func (w *chainWalk) refresh(tr *tree, x *execution, p point) {
	v := x.fired
	if x.edited.before(p) {
		v = x.version
	}
	if v == nil || p.at < w.currentSince {
		return
	}
	if parents, ok := joined(v.def, tr.ended); ok && parents != nil {
		former := formerParents(v.def, w.heritages[x.id].parents)
		w.heritages[x.id] = w.heritageFor(x.job, tr, append(former, parents...))
	}
}

// heritageFor returns some parents with the root's values, as the repairs of the jobs before j have changed those.
func (w *chainWalk) heritageFor(j *job, tr *tree, parents []*execution) heritage {
	values := maps.Clone(tr.values)
	for _, x := range tr.ended {
		if x.original().cause != orrery.CauseChain || x.closed.at < w.currentSince {
			continue
		}
		for name, value := range x.sharedValues() {
			if _, ofRoot := values[name]; ofRoot && w.leadsTo(x.job, j) {
				values[name] = value
			}
		}
	}
	return heritage{parents, values}
}

// leadsTo reports whether a job runs after another, directly or not.
func (w *chainWalk) leadsTo(first, later *job) bool {
	return slices.ContainsFunc(w.dependents(first.name), func(v *version) bool {
		return v.job == later || w.leadsTo(v.job, later)
	})
}

// formerParents returns the parents that a definition does not need.
func formerParents(def orrery.Job, parents []*execution) []*execution {
	return slices.DeleteFunc(slices.Clone(parents), func(x *execution) bool {
		return slices.ContainsFunc(def.Needs, func(n orrery.Need) bool { return n.Job == x.job.name })
	})
}
