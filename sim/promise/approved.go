package promise

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
)

// The events of approvals.
const (
	eventAsked    = "approval_asked"
	eventApproved = "approved"
)

// approval is a person's yes to an execution.
type approval struct {
	point
	by      string
	version *version // that the execution had then
}

// approves enters an approval, if a command of the commit has given it.
func (r *reader) approves(x *executionFacts) {
	for i, command := range r.commit.Entry.GetCommands() {
		if yes := command.GetApprove(); yes.GetExecution() == uint64(x.id) && !yes.GetReject() && effective(r.commit, i) {
			x.approval = approval{r.point, command.GetAuthor().GetWho(), x.version}
		}
	}
}

// approved checks that no process starts without a valid approval of what it runs, if its job asked for one when its
// execution got members.
func approved(t *checker) {
	l := t.ledger()
	for _, x := range l.executions {
		if len(l.processes[x.id]) == 0 || x.version == nil || !t.covers(x.job.name) {
			continue
		}
		v := x.job.versionAt(x.gotMembers())
		if v == nil || !v.def.Approval.Required {
			continue
		}
		t.checks++
		if fault := t.approvalFault(x, v.def.Approval); fault != "" {
			p := l.processes[x.id][0]
			t.violation(p.Started, "attempt %v of %s started at %s, but %s", p.Attempt, p.Job, moment(p.Started), fault)
		}
	}
}

// gotMembers returns from when on nothing could hold or edit an execution.
func (x *executionFacts) gotMembers() point {
	switch {
	case x.pinned:
		return x.released
	case x.fansOut(), len(x.attempts) == 0:
		return x.firstAssigned()
	}
	return x.attempts[0].assigned
}

// approvalFault says why the last approval of an execution does not allow it to start, or returns "".
func (t *checker) approvalFault(x *executionFacts, rule job.Approval) string {
	yes, parents := x.approval, t.parentsOf(x)
	switch {
	case !yes.before(x.gotMembers()):
		return "nobody had approved it"
	case yes.version.proposal() != x.version.proposal():
		return fmt.Sprintf("version %d was approved, and it ran version %d", yes.version.number, x.version.number)
	case slices.ContainsFunc(parents, func(parent *executionFacts) bool { return yes.before(parent.created) }):
		return "a repair had replaced its parent since the approval"
	case rule.SecondPerson && (yes.by == "" || t.hasStarted(yes.by, x)):
		return fmt.Sprintf("%q, who approved it, was no second person", yes.by)
	}
	return ""
}

// proposal describes what a version runs. The reference scheduler compares the values and the items.
func (v *version) proposal() string {
	def := v.def
	return fmt.Sprintln(def.Executor, def.ExecutorConfig, def.Scope(), def.Tags, def.Targets, def.MemberOf,
		def.Canary, def.Parallel, def.StopAfter, def.StopAfterPercent)
}

// hasStarted reports whether a person has asked for an execution, the one that it repeats, or one before it.
func (t *checker) hasStarted(person string, x *executionFacts) bool {
	return x.author == person || (x.repairs != nil && x.repairs.author == person) ||
		slices.ContainsFunc(t.parentsOf(x), func(parent *executionFacts) bool { return parent.author == person })
}

// unansweredTooLong reports whether an execution had waited for an approval as long as it may when it was skipped.
func (t *checker) unansweredTooLong(x *executionFacts) bool {
	setBack := x.closed.back - x.asked.back // a step back does not prolong the wait
	waited := max(time.Duration(x.closed.stamp-x.asked.stamp)+setBack, x.closed.at-x.asked.wrote)
	limit := x.skippedBy.def.Approval.Limit() - t.Config.WithDefaults().MaxClockSkew
	return x.asked.seq > x.approval.seq && (waited >= limit || t.tooLate(x, x.closed, x.version.def.StartDeadline))
}
