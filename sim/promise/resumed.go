package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// notificationCorrected stands for the notification of an end that differs from the one before.
const notificationCorrected = "corrected"

// resumed takes back the loss of an attempt, and the end of its execution.
func (r *reader) resumed(e *orrerypb.Event) {
	if id := execution.ID(e.GetExecution()); id <= r.former && !r.formerOpen[id] {
		r.formerOpen[id] = true
		r.formerReopened[e] = true
		r.job(e).open++
		r.open++
	}
	a := r.attempt(wire.ToAttempt(e.GetAttempt()))
	if a == nil {
		return
	}
	asLost := *a
	a.asLost = &asLost
	a.resumed = r.point
	a.lost = point{}
	a.outcome = execution.OutcomeNone
	if a.x.closed.happened() {
		r.reopen(a.x)
	}
}

// retried returns the attempt that a is the retry of, or nil. If that was resumed after a was withdrawn, it is returned
// as it was until then.
func (a *attempt) retried() *attempt {
	former := a.slotBefore()
	for former != nil && former.asLost != nil && a.withdrawn.before(former.resumed) {
		former = former.asLost
	}
	return former
}

// reopen makes an execution open again. What followed from its end refers to a copy from now on.
func (r *reader) reopen(x *executionFacts) {
	former := *x
	former.reopened = r.point
	for i := range r.facts {
		if r.facts[i].closed == x {
			r.facts[i].closed = &former
		}
	}
	if !r.predatesHistory(x) {
		r.facts = append(r.facts, fact{point: r.point, repair: x})
	}
	x.formerEnds = append(x.formerEnds, &former)
	x.job.formerEnds = append(x.job.formerEnds, &former)
	x.closed = point{}
	x.outcome = execution.OutcomeNone
	x.reason = ""
	x.job.open++
	r.openIn[x.root]++
	r.open++
	r.mostOpen = max(r.mostOpen, r.open)
}

// newerOutcome returns, for an execution that has just ended again, the outcome of the newest later one that has
// succeeded, has failed or was lost since the history was cleared.
func (x *executionFacts) newerOutcome() execution.Outcome {
	if x.formerEnds == nil {
		return execution.OutcomeNone
	}
	for _, y := range slices.Backward(x.job.executions) {
		kept := y.closed.seq > x.job.cleared.seq
		if y.id > x.id && kept && (isFailure(y.outcome) || y.outcome == execution.OutcomeSucceeded) {
			return y.outcome
		}
	}
	return execution.OutcomeNone
}

// outdated reports whether the end of an execution must not count as its job's latest.
func (x *executionFacts) outdated() bool {
	return isFailure(x.newer) || (x.newer == execution.OutcomeSucceeded && x.outcome != x.newer)
}

func isFailure(o execution.Outcome) bool {
	return o == execution.OutcomeFailed || o == execution.OutcomeLost
}

// withFormerEnds returns the executions of a job, and a copy for each end that was taken back. The slice must not be
// modified.
func (j *jobFacts) withFormerEnds() []*executionFacts {
	if j.formerEnds == nil {
		return j.executions
	}
	return slices.Concat(j.executions, j.formerEnds)
}

// gaveWay reports whether an execution has ended as a repair or a manual run that was withdrawn.
func (x *executionFacts) gaveWay() bool { return x.reason == execution.ReasonResumed }

// checkWithdrawn checks that a withdrawn repair has not run, and that its original was reopened at that moment.
// For a manual run, a lost attempt for the same date must have succeeded at that moment.
func (t *checker) checkWithdrawn(x *executionFacts) {
	if x.repairs == nil && t.Opening != nil {
		return // its original is not known
	}
	t.checks++
	hasContinued := x.repairs != nil &&
		slices.ContainsFunc(
			x.repairs.formerEnds, func(end *executionFacts) bool { return end.reopened.at == x.closed.at },
		)
	if x.cause == execution.CauseManual {
		hasContinued = slices.ContainsFunc(x.job.executions, x.followsLateSuccessOf)
	}
	if !hasContinued || x.outcome != execution.OutcomeSkipped || len(t.ledger().processes[x.id]) > 0 {
		t.violation(x.closed.at, "execution %d of %s was withdrawn at %s, but had run, or no original has continued",
			x.id, x.job.name, moment(x.closed.at))
	}
}

// followsLateSuccessOf reports whether x has ended just as a lost attempt of old was resumed, and old has succeeded.
func (x *executionFacts) followsLateSuccessOf(old *executionFacts) bool {
	isResumed := func(a *attempt) bool { return a.resumed.happened() && a.resumed.at == x.closed.at }
	return old.day == x.day && old.outcome == execution.OutcomeSucceeded && slices.ContainsFunc(old.attempts, isResumed)
}

// firstPermitted returns when the overlap policy first let an execution start, even if that was taken back.
func (x *executionFacts) firstPermitted() point {
	if len(x.formerTurns) > 0 {
		return x.formerTurns[0].from
	}
	return x.permitted
}

// checkReturn checks an attempt that stayed lost although its process went on, or succeeded. Its member must not have
// got the retry or the repair, and must not have run it for long in a calm cluster. The promise timely judges results.
func (t *checker) checkReturn(x *executionFacts, a *attempt) {
	p := t.ledger().processOf(a.id, a.fence)
	if p == nil || a.cancelled || !a.lost.happened() || a.lostFor != execution.ReasonSilent ||
		t.hasLied(a.member, t.End) || t.wasReplaced(a.member) {
		return
	}
	if p.Exclusive && p.Abandoned == 0 && !x.cancelled.happened() {
		t.checkEndsBeforeRepair(x, p)
	}
	i := slices.IndexFunc(x.attempts, func(b *attempt) bool { return b.id.Slot == a.id.Slot && b.id.N == a.id.N+1 })
	var next *attempt
	if i >= 0 {
		next = x.attempts[i]
	} else if repair := x.repair(); repair != nil && len(repair.attempts) > 0 && !t.mayBeFinal(x) {
		next = repair.attempts[0]
	}
	if next != nil {
		if next.member == a.member && (a.result.GetSucceeded() || (!p.Exclusive && p.until() > next.assigned.at)) {
			t.violation(next.assigned.at, "attempt %v of %s was assigned to %s at %s, which had come back with attempt %v",
				next.id, x.job.name, a.member, moment(next.assigned.at), a.id)
		}
		return
	}
	due := max(a.lost.at, t.Healed) + CalmBound(t.Config, Params{})
	if due < min(p.until(), t.requiredUntil()) && t.InCore(a.member) && !t.mayBeFinal(x) {
		t.violation(due, "attempt %v of %s still ran on %s at %s, long after that was back, but stayed lost",
			a.id, x.job.name, a.member, moment(due))
	}
}

// checkEndsBeforeRepair checks that the member of a lost, exclusive process has started no repair beside it.
func (t *checker) checkEndsBeforeRepair(x *executionFacts, lost *Process) {
	for repair := x.repair(); repair != nil; repair = repair.repair() {
		for _, p := range t.ledger().processes[repair.id] {
			if p.Member == lost.Member && p.Started < lost.until() {
				t.violation(p.Started, "attempt %v of %s started on %s at %s, beside attempt %v, which it repairs",
					p.Attempt, p.Job, p.Member, moment(p.Started), lost.Attempt)
			}
		}
	}
}

func (t *checker) wasReplaced(member string) bool {
	return slices.ContainsFunc(t.Faults, func(f Fault) bool {
		return f.Verb == Replaced && slices.Contains(f.Members, member)
	})
}

// repair returns the repair of an execution that was not withdrawn, or nil.
func (x *executionFacts) repair() *executionFacts {
	if i := slices.IndexFunc(x.job.executions, func(y *executionFacts) bool { return y.repairs == x && !y.gaveWay() }); i >= 0 {
		return x.job.executions[i]
	}
	return nil
}

// mayBeFinal reports whether anything but another attempt may have made the losses of an execution final: a
// cancellation, a repair that has ended without one or may be for other slots too, or that the state no longer has the
// execution or its version.
func (t *checker) mayBeFinal(x *executionFacts) bool {
	const versionsKept = 20
	current := x.job.current()
	stopped := x.cancelled.happened() || x.outcome == execution.OutcomeCancelled ||
		x.reason == execution.ReasonDeadline ||
		(x.ofBackfill() && x.backfill.stopped.happened())
	repair := x.repair()
	repaired := repair != nil &&
		(x.fansOut() || len(x.chosen) > 1 || (repair.closed.happened() && len(repair.attempts) == 0))
	if stopped || repaired || current == nil || current.number-x.version.number >= versionsKept ||
		slices.ContainsFunc(x.job.versions, func(v *version) bool { return v.def.History != 0 }) {
		return true
	}
	return slices.ContainsFunc(t.Commits, func(c Commit) bool {
		return c.At >= x.closed.at && slices.ContainsFunc(c.Events, func(e *orrerypb.Event) bool {
			return e.GetKind() == store.EventHistoryForgotten || e.GetKind() == store.EventHistoryCleared
		})
	})
}
