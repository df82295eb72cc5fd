package promise

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// repairsOnlyFailures checks repairs. Each takes the place of one execution that did not succeed, and runs only where
// that did not. Its tree then continues as if that had been the first end, and nothing in it is decided twice.
func repairsOnlyFailures(t *checker) {
	repaired := map[*executionFacts]*executionFacts{}
	for _, x := range t.ledger().executions {
		old := x.repairs
		if old == nil || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		fault, end := "", old.asOf(x.created)
		switch {
		case (repaired[old] != nil && !repaired[old].gaveWay()) || !end.closed.before(x.created) ||
			(end.outcome == execution.OutcomeSucceeded && !x.redoes && !old.lacksMembers() && len(old.lacking) == 0):
			fault = "which was open, had succeeded or was repaired before"
		case x.job != old.job || x.root != old.root || x.due != old.due:
			fault = "but has another job, root or due time"
		case x.marked != nil && x.attempts != nil, x.markedWhole() && x.outcome != execution.OutcomeSucceeded:
			fault = "as done, but ran or did not succeed"
		case x.reason == execution.ReasonOverlap || x.reason == execution.ReasonQueueFull:
			fault = "but was skipped instead of waiting for its turn"
		case x.gaveWay():
			t.checkWithdrawn(x)
		case x.redoes: // it runs everywhere again
		case x.marked == nil && len(old.chosen) > 1 && !old.hasItems() && !x.hasItems(): // eachItemOnce checks items
			fault = x.memberFault(t.ledger().executions)
		}
		repaired[old] = x
		if fault != "" {
			t.violation(x.created.at, "execution %d of %s repairs execution %d, %s", x.id, x.job.name, old.id, fault)
		}
	}
	if len(repaired) > 0 {
		chainOnce(t)
	}
}

// memberFault compares the members of a repair with those on which the former execution did not succeed.
// all has the executions of the history.
func (x *executionFacts) memberFault(all []*executionFacts) string {
	for slot, last := 0, x.repairs.lastAttempts(); slot < len(x.repairs.chosen); slot++ {
		a := last[slot]
		if a == nil {
			continue
		}
		again := slices.ContainsFunc(x.attempts, func(b *attempt) bool { return b.member == a.member })
		succeeded := a.outcome == execution.OutcomeSucceeded
		if succeeded && again && !slices.ContainsFunc(slices.Collect(maps.Values(last)), func(b *attempt) bool {
			return b.member == a.member && b.outcome != execution.OutcomeSucceeded
		}) {
			return "but ran on " + a.member + ", where that had succeeded"
		} else if !succeeded && !again && x.outcome == execution.OutcomeSucceeded && !x.isSparedOn(a.member, all) {
			return "and succeeded without running on " + a.member
		}
	}
	return ""
}

// isSparedOn reports whether another chain of the date has succeeded on a member between the ends of the repair x and of
// the execution that it repairs.
func (x *executionFacts) isSparedOn(member string, all []*executionFacts) bool {
	isSuccess := func(a *attempt) bool { return a.member == member && a.outcome == execution.OutcomeSucceeded }
	return slices.ContainsFunc(all, func(o *executionFacts) bool {
		return o.job == x.job && o.date == x.date && o.root != x.root &&
			x.repairs.closed.before(o.closed) && o.closed.before(x.closed) && slices.ContainsFunc(o.attempts, isSuccess)
	})
}

// asOf returns an execution with the end that it had at a point, or got next.
func (x *executionFacts) asOf(p point) *executionFacts {
	if i := slices.IndexFunc(x.formerEnds, func(end *executionFacts) bool { return p.before(end.reopened) }); i >= 0 {
		return x.formerEnds[i]
	}
	return x
}
