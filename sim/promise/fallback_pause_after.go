package promise

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// pausedAfterFailures checks the jobs with pause_after.
func pausedAfterFailures(t *checker) {
	pauses := func(v *version) bool { return v.def.PauseAfter > 0 }
	for _, j := range t.ledger().jobs {
		if t.covers(j.name) && slices.ContainsFunc(j.versions, pauses) {
			t.checkPauseAfter(j)
		}
	}
}

// checkPauseAfter checks that a job is paused exactly when it has failed pause_after times in a row, until a later run
// succeeds. Runs by hand, repairs and backfills do not count as failures.
func (t *checker) checkPauseAfter(j *jobFacts) {
	failures := 0
	want := false
	began := point{}
	causes := map[execution.ID]bool{} // of pauses; one that succeeds after all ends the pause
	pausedAt := func(p point) bool {
		pause, exists := t.ledger().catalogAt(p).pauses[failurePause+j.nameAt(p)]
		return exists && pause.Resumed.IsZero()
	}
	ends := slices.DeleteFunc(slices.Clone(j.withFormerEnds()), func(x *executionFacts) bool {
		return !x.closed.happened() || j.deleted.before(x.closed)
	})
	slices.SortFunc(ends, func(a, b *executionFacts) int { return a.closed.seq - b.closed.seq })
	for i, x := range ends {
		t.checks++
		limit := j.versionAt(x.closed).def.PauseAfter
		counts := (x.outcome == execution.OutcomeFailed || x.outcome == execution.OutcomeLost) && limit > 0 &&
			x.reason != execution.ReasonIncomplete &&
			x.cause != execution.CauseManual && x.cause != execution.CauseRepair && x.backfill == nil &&
			x.formerEnds == nil
		if i == 0 || ends[i-1].closed.at < x.closed.at {
			want = pausedAt(t.pointAt(x.closed.at - 1)) // a user may have resumed it
		}
		if x.outcome == execution.OutcomeSucceeded && x.outdated() {
			if causes[x.id] {
				began = point{} // any success ends the pause now
			}
		} else if x.outcome == execution.OutcomeSucceeded {
			older := len(x.attempts) > 0 && x.attempts[0].assigned.before(began) &&
				began.happened()
			failures, want = 0, want && older && !causes[x.id]
		} else if counts {
			failures++
			if failures >= limit && !want {
				failures = 0
				want = true
				began = x.closed
				causes[x.id] = true
			}
		}
		last := i+1 == len(ends) || ends[i+1].closed.at > x.closed.at
		if last && pausedAt(t.pointAt(x.closed.at)) != want {
			t.violation(x.closed.at, "%s was %s after execution %d had %s at %s; its pause_after is %d",
				j.name, map[bool]string{true: "not paused", false: "paused"}[want],
				x.id, outcomeText(x.outcome), moment(x.closed.at), limit)
		}
	}
}
