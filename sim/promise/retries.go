package promise

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// retriesBounded checks each retry, and what follows each attempt.
func retriesBounded(t *checker) {
	held := t.stallCheck()
	for _, x := range t.ledger().executions {
		if x.version == nil || !t.covers(x.job.name) {
			continue
		}
		for _, a := range x.attempts {
			t.checks++
			t.checkRetry(x, a)
			t.checkLostAfter(x, a)
			t.checkReturn(x, a)
			held.check(x, a)
		}
	}
	for _, fence := range slices.Sorted(maps.Keys(t.ledger().byFence)) {
		if a := t.ledger().byFence[fence]; a.withdrawn.happened() && a.x.version != nil && t.covers(a.x.job.name) {
			t.checkRetry(a.x, a) // it never started, but was assigned
		}
	}
}

func (t *checker) checkRetry(x *executionFacts, a *attempt) {
	fail := func(format string, args ...any) {
		args = append([]any{a.id, x.job.name, moment(a.assigned.at)}, args...)
		t.violation(a.assigned.at, "attempt %v of %s was assigned at %s, "+format, args...)
	}
	retry := x.version.def.Retry
	switch former := a.retried(); {
	case a.id.N > 1+retry.Max:
		fail("but the job has %d retries", retry.Max)
	case a.id.N == 1 && former == nil:
	case former == nil:
		fail("without an attempt %d before it", a.id.N-1)
	case !former.over().before(a.assigned):
		fail("before attempt %v had ended or was declared lost", former.id)
	case !t.mayRetry(former):
		fail("although attempt %v had %s", former.id, outcomeText(former.outcome))
	case x.closed.before(a.assigned):
		fail("after the execution had closed")
	case x.cancelled.before(a.assigned):
		fail("after the execution was cancelled at %s", moment(x.cancelled.at))
	case former.cancelled:
		fail("after its item was cancelled")
	case x.job.deleted.before(a.assigned):
		fail("after the job was deleted at %s", moment(x.job.deleted.at))
	default:
		t.checkSpacing(former, a, retry, fail)
	}
}

// givenUp reports whether an attempt was lost because a user cancelled it after another machine had taken
// its member's name.
func (t *checker) givenUp(a *attempt) bool {
	replaced := slices.ContainsFunc(t.Faults, func(f Fault) bool {
		return f.Verb == Replaced && slices.Contains(f.Members, a.member) &&
			a.assigned.at <= f.From && f.From <= a.lost.at
	})
	return replaced && slices.ContainsFunc(t.Requests, func(r Request) bool {
		return r.Request.GetCancel().GetExecution() == uint64(a.x.id) &&
			r.Sent <= a.lost.at && (r.Answered < 0 || a.lost.at <= r.Answered)
	})
}

// checkLostAfter checks that an attempt is not declared lost too early because its member is
// silent. The member had been heard from shortly before the assignment, so most of the
// silence must come after it; half of it is allowed for messages in transit.
func (t *checker) checkLostAfter(x *executionFacts, a *attempt) {
	if !a.lost.happened() || a.lostFor != execution.ReasonSilent || a.lost.term != a.assigned.term {
		return
	}
	lostAfter := t.shortestWaits(a.assigned, a.lost).LostAfter
	silence := time.Duration(a.lost.stamp - a.assigned.stamp)
	if a.lost.set != a.assigned.set {
		silence = a.lost.at - a.assigned.wrote
	}
	if silence < lostAfter/2 && !t.givenUp(a) {
		t.violation(a.lost.at, "attempt %v of %s was declared lost at %s because %s was silent, %v after it was assigned; lost_after is %v",
			a.id, x.job.name, moment(a.lost.at), a.member, silence, lostAfter)
	}
}

// checkSpacing checks the back-off between two attempts, from its start to the next
// assignment, and between the processes. A single leader measures it by its own stamps.
// After a change of leader, the clocks may differ, and the cluster's time may have been set;
// so either the stamps or the real time must show the back-off, within the normal
// difference of clocks.
func (t *checker) checkSpacing(former, a *attempt, retry job.Retry, fail func(string, ...any)) {
	delay := retry.Delay(former.id.N, uint64(a.x.id)<<16|uint64(a.id.Slot))
	since := cmp.Or(former.firstLost, former.over()) // the back-off after a loss continues
	spacing, tolerance := time.Duration(a.assigned.stamp-since.stamp), time.Duration(0)
	if since.term != a.assigned.term || since.set != a.assigned.set {
		spacing, tolerance = max(spacing, a.assigned.at-since.at), 2*t.Config.WithDefaults().MaxClockSkew
	}
	if spacing < delay-tolerance {
		fail("%v after attempt %v was over; the back-off is %v", spacing, former.id, delay)
		return
	}
	l := t.ledger()
	p, before := l.processOf(a.id, a.fence), l.processOf(former.id, former.fence)
	if p != nil && before != nil && before.until() > p.Started && !t.lostBy(before, p.Started) {
		fail("and ran from %s on; attempt %v ran %s", moment(p.Started), former.id, t.span(before))
	}
}

func outcomeText(o execution.Outcome) string {
	switch o {
	case execution.OutcomeSucceeded:
		return "succeeded"
	case execution.OutcomeFailed:
		return "failed"
	case execution.OutcomeLost:
		return "been lost"
	case execution.OutcomeCancelled:
		return "been cancelled"
	case execution.OutcomeSkipped:
		return "been skipped"
	}
	return "not ended"
}

// The checks below make sure that no member stalls an execution: when an attempt has ended and no
// other is in progress, the next one follows, or the execution ends.

// stallCheck checks the periods in which an execution had no attempt in progress.
type stallCheck struct {
	*checker
	servers spans // when leaders may be late
}

func (t *checker) stallCheck() stallCheck {
	return stallCheck{t, t.excusedPeriods(t.hitsServer)}
}

// check checks what follows an attempt. The promise timely does that for runs that may wait for resources or be held
// between items.
func (w stallCheck) check(x *executionFacts, a *attempt) {
	over := a.over()
	if !over.happened() || w.next(x, over) {
		return
	}
	retry := x.version.def.Retry
	within := retry.Delay(a.id.N, uint64(x.id)<<16|uint64(a.id.Slot)) + retry.Patience() + inProgressMargin(w.Config)
	late := w.servers.calm(over.at, within)
	next := x.closed
	for _, b := range slices.Concat(x.attempts, x.withdrawn) {
		if b.assigned.seq > over.seq && (!next.happened() || b.assigned.before(next)) {
			next = b.assigned
		}
	}
	if (next.happened() && next.at <= late) || late >= w.requiredUntil() ||
		x.version.def.Uses != nil || x.fansOut() || (!w.tied(x) && !w.free(x, late-within, late)) {
		return
	}
	if w.tied(x) && slices.ContainsFunc(slices.Concat(x.attempts, x.withdrawn), func(b *attempt) bool {
		return b.outcome != execution.OutcomeSucceeded &&
			w.pausedBetween(w.member(b.member).coveredBy, over.at, late) != nil
	}) {
		return // a part waits for the end of its member's pause
	}
	w.violation(late, "execution %d of %s had no attempt in progress from %s on, when attempt %v had %s; by %s it had neither retried nor ended",
		x.id, x.job.name, moment(over.at), a.id, outcomeText(a.outcome), moment(late))
}

// calm returns the end of the first period of the given length, after from, that avoids the spans.
func (s spans) calm(from, length time.Duration) time.Duration {
	for _, busy := range s {
		if busy.from <= from+length {
			from = max(from, busy.to)
		}
	}
	return from + length
}

// next reports whether another attempt was in progress when one ended. Waiting for a slot on its member counts,
// even if the attempt is withdrawn later.
func (w stallCheck) next(x *executionFacts, over point) bool {
	slots := func(job string) int {
		if v := w.ledger().named(job, over); v != nil {
			return int(v.def.Uses[placement.ResourceSlots])
		}
		return 0
	}
	waits := func(b *attempt) bool {
		return b.assigned.seq <= over.seq && over.seq < b.withdrawn.seq && w.full(b.member, over.at, slots)
	}
	return slices.ContainsFunc(x.withdrawn, waits) || slices.ContainsFunc(x.attempts, func(b *attempt) bool {
		return b.assigned.seq <= over.seq && !(b.over().happened() && b.over().seq <= over.seq)
	})
}

// tied reports whether each part of an execution may run on one member only.
func (w stallCheck) tied(x *executionFacts) bool {
	return x.pinned || x.cause == execution.CauseBoot || x.placement.Targets == placement.TargetsAll
}

// free reports whether a matching member had a free slot throughout a period.
func (w stallCheck) free(x *executionFacts, from, to time.Duration) bool {
	where := x.placement
	return slices.ContainsFunc(w.Members, func(m Member) bool {
		hits := w.excusedPeriods(func(f *Fault) bool {
			return len(f.Members) == 0 || slices.Contains(f.Members, m.Name)
		})
		return m.Slots == 0 && where.Matches(m.Tags) &&
			(m.Remote == nil || (x.version != nil && w.suits(m, x.version, w.orEnd()))) &&
			!hits.touch(from, to) && w.pausedBetween(m.coveredBy, from, to) == nil
	})
}

// mayRetry reports whether the job's retry and on_lost policies allow a retry of the given attempt, which has ended.
func (t *checker) mayRetry(a *attempt) bool {
	def := a.x.version.def
	isAbandoned := def.OnLost == job.OnLostWait && a.lostFor == execution.ReasonShutdown
	if a.outcome == execution.OutcomeLost && (def.OnLost == job.OnLostFail || isAbandoned) {
		return false
	}
	return def.Retry.Again(a.id.N, a.outcome)
}
