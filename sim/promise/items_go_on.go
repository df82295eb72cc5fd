package promise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// followsItems reports whether a definition asks for the items of a job.
func followsItems(def orrery.Job, job string) bool {
	_, isParam := def.Params[job]
	return def.Each.From == job && !isParam && slices.ContainsFunc(def.Needs, func(n orrery.Need) bool {
		return n.Job == job && (n.On == orrery.NeedSuccess || n.On == orrery.NeedAlways)
	})
}

// followedBy returns the end whose items an execution takes, or nil.
func (t *checker) followedBy(x *execution) *execution {
	for _, parent := range t.heritageOf(x).parents {
		if x.hasItems() && followsItems(x.version.def, parent.job.name) && parent.fansOut() && parent.hasRows() {
			return parent
		}
	}
	return nil
}

// handsItemsTo reports whether an execution that has failed has items for a job all the same.
func (x *execution) handsItemsTo(def orrery.Job) bool {
	if !isFailure(x.outcome) || !x.fansOut() || !followsItems(def, x.job.name) {
		return false
	}
	succeeded := func(a *attempt) bool { return a.outcome == orrery.OutcomeSucceeded && a.ended.before(x.closed) }
	for y := x; y != nil; y = y.repairs {
		if slices.ContainsFunc(y.attempts, succeeded) || (y.marked != nil && !y.marked.GetSkip()) {
			return true
		}
	}
	return false
}

// inPipeline reports whether a job takes the items of another, or hands on its own.
func (r *reader) inPipeline(j *job) bool {
	if r.piped != nil {
		return r.piped[j]
	}
	r.piped = map[*job]bool{}
	for _, next := range r.jobs {
		if v := next.current(); v != nil && followsItems(v.def, v.def.Each.From) {
			if first := r.ledger.named(v.def.Each.From, r.point); first != nil && first.def.FansOut() {
				r.piped[first.job] = true
				r.piped[next] = true
			}
		}
	}
	return r.piped[j]
}

// itemsGoOn checks the latest execution of each run that follows the items of another. None of the items that it awaits
// may have been settled there, unless it was stopped. The promise each-item-once checks that none runs twice.
func itemsGoOn(t *checker) {
	if t.Opening != nil {
		return // earlier lists are not known
	}
	for _, x := range t.ledger().executions {
		if !x.hasItems() || !t.covers(x.job.name) || t.followedBy(x) == nil {
			continue
		}
		t.checks++
		parent := t.ledger().byID[t.followedBy(x).id].latestEnd()
		if x.repair() != nil || !t.takesLateItems(x, parent) {
			continue
		}
		rows := t.rowsOf(x)
		for _, source := range t.rowsOf(parent) {
			awaits := func(one item) bool { return one.index == source.index && one.state == itemAwaited }
			if source.settled() && slices.ContainsFunc(rows, awaits) {
				t.violation(parent.closed.at,
					"the item %s was settled in execution %d of %s at %s, but never went on to %s",
					source.text, parent.id, parent.job.name, moment(parent.closed.at), x.job.name)
			}
		}
	}
}

// latestEnd returns the last repair of an execution that has ended, or else the execution.
func (x *execution) latestEnd() *execution {
	if repair := x.repair(); repair != nil && repair.closed.happened() && !repair.completes {
		return repair.latestEnd()
	}
	return x
}

// takesLateItems reports whether an execution gets a follow-up for what the end of a parent has settled.
func (t *checker) takesLateItems(x, parent *execution) bool {
	v := x.job.versionAt(later(x.closed, parent.closed))
	return isFailure(x.outcome) && x.hasOwnRows() && !t.stoppedAt(x).happened() && parent.closed.happened() &&
		v != nil && followsItems(v.def, parent.job.name)
}

// checkHome checks that a process of a job with member_of runs where that job, or its item there, has run.
func (t *checker) checkHome(x *execution, p *Process) {
	for _, parent := range t.heritageOf(x).parents {
		if parent.job.name != x.version.def.MemberOf {
			continue
		}
		rows := t.rowsOf(parent)
		if source := t.sourceOf(x, p.Attempt.Slot); source != nil && parent == t.followedBy(x) {
			rows = []item{*source}
		}
		for _, one := range rows {
			if one.member != "" && one.member != p.Member {
				t.violation(p.Started, "attempt %v of %s ran on %s at %s, but %s had run on %s",
					p.Attempt, p.Job, p.Member, moment(p.Started), parent.job.name, one.member)
			}
		}
	}
}

// lacksHome reports whether the job in the member_of of an execution may have run on several members.
func (t *checker) lacksHome(x *execution) bool {
	return slices.ContainsFunc(t.heritageOf(x).parents, func(parent *execution) bool {
		return parent.job.name == x.version.def.MemberOf && parent != t.followedBy(x) && len(t.rowsOf(parent)) > 1
	})
}

// sourceOf returns the item of a slot in the job that an execution follows, or nil.
func (t *checker) sourceOf(x *execution, slot int) *item {
	if x.hasItems() && slot < len(t.planOf(x).slots) {
		return t.planOf(x).slots[slot].source
	}
	return nil
}

// dropsValue reports whether a follow-up has dropped the given value of a parameter that an item has its own result for.
func (x *execution) dropsValue(source *item, name string, param orrery.Param) bool {
	path, named := strings.CutPrefix(cmp.Or(param.From, name), x.version.def.Each.From+".")
	for own := x; (x.given == nil || (x != own && x.named != nil)) && x.repairs != nil && !x.followsUp; {
		x = x.repairs
	}
	return x.followsUp && source != nil && (named || source.results[path] != "")
}
