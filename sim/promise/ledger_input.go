package promise

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file derives which executions are work of their own although their date and subject equal those of others.

// refine adds to the work of a new execution its due time or its chain, if that tells it from others.
func (r *reader) refine(w work, x *executionFacts) work {
	switch {
	case x.cause == execution.CauseChain && r.takesInput(x):
		w.chain = x.root
	case x.cause != execution.CauseChain && !x.elsewhere() && r.sharesDate(x):
		w.dueOfRoot = x.due
	}
	return w
}

// sharesDate reports whether the date of a new first execution has several due times that each count.
func (r *reader) sharesDate(x *executionFacts) bool {
	if x.cause == execution.CauseBackfill {
		return r.commit.backfillsOthersOn(x.job.name, x.date)
	}
	isDue := x.cause == execution.CauseScheduled || x.cause == execution.CauseCatchUp
	o, err := r.timetableOf(x.job.revision(x.version))
	if !isDue || x.version.def.ForDate.Shift() == 0 || err != nil {
		return false
	}
	const step = int64(15 * time.Minute) // in every zone, a date begins at a multiple of it
	first := o.next(x.due - 2*dayNanos)
	for first != 0 && o.dateFor(first) < x.date {
		first = o.next(first - first%step + step - 1)
	}
	next := o.next(x.due)
	return (first != 0 && first < x.due) || (next != 0 && o.dateFor(next) == x.date)
}

// backfillsOthersOn reports whether a commit starts a backfill with several due times of a job on one date.
func (c *Commit) backfillsOthersOn(job string, date schedule.Date) bool {
	for _, command := range c.Entry.GetCommands() {
		parts := append([]*orrerypb.Backfill{command.GetTrigger().GetBackfill()}, command.GetStartBackfill().GetJobs()...)
		for _, part := range append(parts, command.GetRerunEarly().GetPassed().GetJobs()...) {
			others := slices.DeleteFunc(slices.Clone(part.GetDates()), func(d int32) bool { return schedule.Date(d) != date })
			if part.GetJob() == job && len(others) > 1 {
				return true
			}
		}
	}
	return false
}

// takesInput reports whether a new chained execution gets items from a parent, or a value from one that has succeeded.
// After a success, a value or a list that is missing or does not fit counts too.
func (r *reader) takesInput(x *executionFacts) (takes bool) {
	def, parents := x.version.def, r.latestParents(x)
	follows := slices.ContainsFunc(parents, func(p *executionFacts) bool {
		return followsItems(def, p.job.name) && p.hasList()
	})
	followsSuccess := slices.ContainsFunc(parents, func(p *executionFacts) bool { return p.outcome == execution.OutcomeSucceeded })
	root := r.byID[x.root]
	for name, param := range def.Params {
		parent, _ := resultAmong(parents, cmp.Or(param.From, name))
		isInherited := root != nil && root.version != nil && slices.Contains(root.version.def.Params.Names(), name)
		if parent == nil && param.Default == nil && !isInherited && !follows {
			return followsSuccess
		}
		if parent != nil && parent.overflows(name) {
			return followsSuccess
		}
		takes = takes || (parent != nil && parent.outcome == execution.OutcomeSucceeded) ||
			(parent == nil && param.Default == nil && !isInherited)
	}
	var list []any
	if _, isParam := def.Params[def.Each.From]; def.Each.From != "" && !isParam {
		if parent, text := resultAmong(parents, def.Each.From); parent != nil && !parent.onSeveral() {
			_ = json.Unmarshal([]byte(text), &list) // anything else is no list
		}
		takes = takes || (followsSuccess && (list == nil || len(list) > job.MaxItems))
	}
	return takes || follows || (len(list) > 0 && len(list) <= job.MaxItems)
}

// latestParents returns the latest end of each job that a new chained execution needs, in its chain.
func (r *reader) latestParents(x *executionFacts) []*executionFacts {
	return r.latestEnds(x.version.def.Needs, x.root)
}

// latestEnds returns the latest end of each needed job in the chain of root.
func (r *reader) latestEnds(needs []job.Need, root execution.ID) (parents []*executionFacts) {
	for _, need := range needs {
		v := r.ledger.named(need.Job, r.point)
		if v == nil {
			continue
		}
		for _, p := range slices.Backward(v.job.executions) {
			if cmp.Or(p.root, p.id) == root && p.countsInChain() {
				parents = append(parents, p)
				break
			}
		}
	}
	return parents
}

// resultAmong returns the first parent that has a result for a path, and what its last attempt has written there.
func resultAmong(parents []*executionFacts, path string) (*executionFacts, string) {
	for _, p := range parents {
		if text, found := p.allResults()[strings.TrimPrefix(path, p.job.name+".")]; found {
			return p, text
		}
	}
	return nil, ""
}

// allResults returns the results of an execution's last attempts, and those that it carries over as a repair.
func (x *executionFacts) allResults() map[string]string {
	all := map[string]string{"outcome": "", "exit_code": "", "output": ""}
	if x.repairs != nil && !x.redoes && (x.marked != nil || x.onSeveral()) {
		all = x.repairs.allResults()
	}
	for _, a := range x.lastAttempts() {
		maps.Copy(all, a.result.GetResults())
	}
	maps.Copy(all, x.marked.GetResults())
	return all
}

// overflows reports whether the results of one name, from all items of an execution, are too large for one value. Items
// count by their numbers, so the size is a lower bound.
func (x *executionFacts) overflows(name string) bool {
	if _, isGiven := x.marked.GetResults()[name]; isGiven {
		return false
	}
	if x.marked != nil && x.repairs != nil {
		return x.repairs.overflows(name)
	}
	all := map[int]string{}
	for slot, a := range x.lastAttempts() {
		if text, found := a.result.GetResults()[name]; found {
			all[slot] = text
		}
	}
	merged, _ := json.Marshal(all)
	return x.hasItems() && len(merged) > job.MaxValueBytes
}

// hasList reports whether an execution has ended with a list for the jobs after it, if only an empty one.
func (x *executionFacts) hasList() bool {
	return x.handsOnItems && (x.hasRows() || (x.outcome == execution.OutcomeSucceeded && x.marked == nil))
}

// hasRows reports whether an execution, or one that it repairs, has had an attempt or has only awaited its items.
func (x *executionFacts) hasRows() bool {
	return x.assigned || x.reason == execution.ReasonIncomplete ||
		(x.repairs != nil && !x.redoes && x.repairs.hasRows())
}

// mayEndByInput reports whether the end of x may end the undone work, or keep it, by what their commands see. The
// log does not show items, nor all values, so the reference scheduler judges these cases.
func (u *undone) mayEndByInput(x *executionFacts, byHand bool) bool {
	old := u.x
	if u.day != x.day || u.continuedBy(x) || old.version == nil || x.version == nil {
		return false
	}
	hasChosenMembers := old.named != nil && !old.hasItems() // they are its rows even before an attempt
	if x.fansOut() && old.fansOut() && (x.assigned || x.marked != nil) && (old.hasRows() || hasChosenMembers) {
		hasSameList := x.task == u.task && x.version == old.version && x.version.def.Each.From == "" && x.hasItems()
		return !hasSameList || x.outcome != execution.OutcomeSucceeded || (x.formerEnds != nil && x.id < old.id)
	}
	hasSameChainWork := u.subject == x.subject && u.chain != 0
	return byHand && x.outcome == execution.OutcomeSucceeded && !x.covers(u.task) && (hasSameChainWork || u.mayShareValues(x))
}

// mayShareValues reports whether the command of x may see the same values as that of u, although the two were given
// different ones. That is possible if values come from a booking, a chain, a correction or a default.
func (u *undone) mayShareValues(x *executionFacts) bool {
	isOwn := u.x.cause != execution.CauseBooking && u.x.cause != execution.CauseChain && u.x.repairs == nil && u.x.version == x.version
	return u.owed && u.day == x.day && x.subject != "" && u.task != x.task && !isOwn && x.version != nil && len(x.version.def.Params) > 0
}
