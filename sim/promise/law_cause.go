package promise

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// hasACause checks that the definition in force asks for each execution that no person has asked for. Whether it asks
// for exactly that time or date is for other promises.
func hasACause(t *checker) {
	for _, x := range t.ledger().executions {
		if x.fired == nil || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		if lacking := t.lackingCause(x); lacking != "" {
			t.violation(x.created.at, "execution %d of %s was created at %s, but its job had no %s",
				x.id, x.job.name, moment(x.created.at), lacking)
		}
	}
}

// lackingCause names what the definition of an execution's job should have had, or returns "".
func (t *checker) lackingCause(x *executionFacts) string {
	def := x.fired.def
	switch source := x.source(); {
	case x.cause == execution.CauseScheduled, x.cause == execution.CauseCatchUp:
		times, err := t.ledger().timetableOf(x.job.revision(x.fired))
		if err == nil && (def.Disabled || (times.next(x.due-1) == 0 && x.fired.next == 0)) {
			return "due time"
		}
	case x.cause == execution.CauseBoot:
		if def.Disabled || !strings.Contains(def.Schedule, "@reboot") {
			return "@reboot"
		}
	case x.cause == execution.CauseChain:
		isChained := func(v *version) bool { return len(v.def.Needs) > 0 }
		if root := t.ledger().byID[x.root]; root != nil && !slices.ContainsFunc(x.job.inForce(root.created, x.created), isChained) {
			return "job that it needs"
		}
	case source.GetUid() != 0 && source.GetSource() != "" && x.booking.version != nil: // only watchers name the uid
		if len(x.booking.version.def.Triggers) == 0 {
			return "trigger when " + source.GetSource() + " was booked"
		}
	}
	return ""
}

// inForce returns the versions of a job that were in force at some time between two points.
func (j *jobFacts) inForce(from, to point) (all []*version) {
	for i, v := range j.versions {
		if v.before(to) && (i+1 == len(j.versions) || from.before(j.versions[i+1].point)) {
			all = append(all, v)
		}
	}
	return all
}
