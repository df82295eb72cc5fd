package promise

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// This file derives which members a run on all members lacks, if it is no roll.

// noteLacking updates the members that x lacks, for an event that assigns an attempt.
func (r *reader) noteLacking(x *executionFacts, e *orrerypb.Event) {
	if x.version == nil || x.fansOut() {
		return
	}
	if x.chosen == nil && !x.pinned && !x.version.def.Ephemeral {
		x.lacking = slices.Clone(r.commit.AwayOf(e))
	}
	x.lacking = slices.DeleteFunc(x.lacking, func(name string) bool { return name == e.GetMember() })
}

// isMissed reports whether the absence of a member needs attention. That of a worker with forget_after does not.
func (r *reader) isMissed(name string) bool {
	return !slices.ContainsFunc(r.members, func(m Member) bool {
		return m.Name == name && m.Remote != nil && m.Remote.ForgetAfter > 0
	})
}

// takeLacking lets a new repair lack the members that its original lacks, except those that it is for.
func (r *reader) takeLacking(x *executionFacts) {
	switch old := x.repairs; {
	case old == nil, x.hasItems(), x.redoes:
	case old.outcome != execution.OutcomeSucceeded:
		x.lacking = slices.Clone(old.lacking)
	case slices.ContainsFunc(old.lacking, r.isMissed):
		x.lacking = slices.DeleteFunc(slices.Clone(old.lacking), r.isMissed)
	}
}

// settleMembers notes on which members an execution that has just ended has caught up with undone work.
func (r *reader) settleMembers(x *executionFacts) {
	b := &x.job.backlog
	hasCaughtUp := func(name string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(x.lastAttempts())), func(a *attempt) bool {
			return a.member == name && a.outcome == execution.OutcomeSucceeded
		})
	}
	b.remove(func(u *undone) bool {
		old := u.x
		isRepair := func(y *executionFacts) bool { return y.repairs == old && !y.gaveWay() }
		chosen := old.original().named
		isChosen := old.subject != x.subject && slices.ContainsFunc(chosen, hasCaughtUp) && !old.fansOut()
		switch {
		case u.day != x.day, old.id >= x.id, x.fansOut():
			return false
		case !isChosen && !slices.ContainsFunc(old.lacking, hasCaughtUp):
			return false
		case u.dueOfRoot != 0 && u.dueOfRoot != x.dueOfRoot, slices.ContainsFunc(x.job.executions, isRepair):
			return false
		case x.hasOtherValuesThan(old):
			return false
		case isChosen && (x.completes || r.isAskedFor(x)):
			b.partial = b.partial || len(chosen) > 1 || len(x.version.def.Params) > 0 // as below
			return true
		case x.covers(u.task):
		case !r.isAskedFor(x) && x.subject != u.subject:
			return false
		case x.cause == execution.CauseChain, len(x.version.def.Params)+len(old.version.def.Params) > 0:
			b.partial = true // the log does not show all values, so the reference scheduler judges this
			return u.leftOut
		}
		old.lacking = slices.DeleteFunc(old.lacking, hasCaughtUp)
		return u.leftOut && !slices.ContainsFunc(old.lacking, r.isMissed)
	})
}

// hasOtherValuesThan reports whether two manual executions of one version were given different values.
func (x *executionFacts) hasOtherValuesThan(y *executionFacts) bool {
	ofX, _, _ := strings.Cut(x.subject, " the item ")
	ofY, _, _ := strings.Cut(y.subject, " the item ")
	return x.cause == execution.CauseManual && y.cause == x.cause && x.version == y.version && ofX != ofY
}
