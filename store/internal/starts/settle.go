package starts

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An edit of a job first settles the job: it decides the due times that have passed under the old definition. For
// example, if a job is due at 02:00:00 and its schedule is edited at 02:00:01, before the leader has fired it, then the
// edit's command carries the decision to fire 02:00:00.

// CheckSettle refuses an edit of j as outdated if the edit would lose or repeat a due time, and returns nil otherwise.
//
// settle is the edit's decision, which must cover every due time up to the entry's stamp; it may be nil if none has
// passed. next is the job's head after the edit, or 0 for none. next must be later than notBefore and than all decided
// due times. The exception is a job that is decided into the future, because a ping came early or the cluster's time
// stepped back: then next may lie between the present and the last decided due time.
func CheckSettle(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision, next, notBefore int64) *orrerypb.Answer {
	head, decided := facts.NextDue(j.JobState), max(j.LastDecidedNs, notBefore)
	if tx.CatalogChanged && (defs.UsesCalendars(j.Def) || hasDueTimes(settle)) {
		return answers.OutdatedByRevision()
	}
	if racesWithMove(tx, j, settle) {
		return apply.Outdated("job %q: its next due time is being moved, as the time has stepped back", j.Name)
	}
	if hasDueTimes(settle) {
		if refused := CheckDecision(j, settle); refused != nil {
			return refused
		}
		if len(settle.Fires) > 0 && tx.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was paused while the write was computed", j.Name)
		}
		if settle.SkippedReason == string(execution.ReasonPaused) &&
			settle.SkippedPause == "" && !tx.Meta.Paused {
			return apply.Outdated("job %q: the scheduler was resumed while the write was computed", j.Name)
		}
		head, decided = settle.NextNs, max(decided, lastDueOf(settle))
	}
	switch {
	case head != 0 && head <= tx.At:
		return apply.Outdated("job %q has due times that are to be decided before it is written", j.Name)
	case next != 0 && next <= decided && !dues.PrecedesClaim(tx, j, next) &&
		!(computedAfterStepBack(tx, settle) && next > tx.At):
		return apply.Outdated("job %q was decided up to a later time than the next due time of the write", j.Name)
	}
	return nil
}

// Settle applies the decision that an edit of j carries, if the decision has any due times. Call Settle before changing
// the job, so that the due times fire under the old definition. settle may be nil.
func Settle(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision) {
	if hasDueTimes(settle) {
		applyDecision(tx, j, settle, nil)
	}
}

// computedAfterStepBack reports whether the leader knew, when it computed an edit, that the cluster's time had stepped
// back. The leader signals this with a decision that has no due times, and whose NextNs is the head that the leader
// saw.
func computedAfterStepBack(tx *txn.Tx, settle *orrerypb.Decision) bool {
	return settle != nil && !hasDueTimes(settle)
}

// racesWithMove reports whether an edit conflicts with the leader's recomputation of all heads after the cluster's time
// has stepped back: either the job's head has moved since the edit was computed, or the recomputation has not finished.
func racesWithMove(tx *txn.Tx, j *txn.Job, settle *orrerypb.Decision) bool {
	if !computedAfterStepBack(tx, settle) {
		return false
	}
	return settle.NextNs != j.NextNs || (tx.Meta.ClockSet != 0 && tx.AwaitsHeads())
}
