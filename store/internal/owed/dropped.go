package owed

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// isDropped reports whether an owed run was skipped or cancelled although its work is still wanted.
func isDropped(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	isRegular := work.KeyOf(x) == work.Key{Date: x.Date} && !x.OwnDate
	isDone := isRegular && hasSucceededOn(j.JobState, x.Date) && !isHalfRedone(x)
	if !x.Owed || isDone {
		return false
	}
	return !isLetGo(tx, j, x)
}

// isHalfRedone reports whether x is a redo that has started. The success that it replaces no longer counts.
func isHalfRedone(x *txn.Execution) bool { return x.Redoes && work.HasStarted(x.ExecutionRecord) }

// isLetGo reports whether the reason for which an owed run was skipped or cancelled says that nobody wants its work.
// Any reason that is not named here leaves the work undone.
func isLetGo(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	switch execution.Reason(x.Reason) {
	case execution.ReasonRejected, execution.ReasonPaused, execution.ReasonDeleted: // a person has decided so
		return true
	case execution.ReasonUser:
		return isGivenUp(tx, x)
	case execution.ReasonOverlap, execution.ReasonQueueFull, execution.ReasonReplaced:
		// Unless the drop was reported (see LosesWork), another run takes care of the date.
		return x.Yields && !x.Missed && !work.HasStarted(x.ExecutionRecord)
	case execution.ReasonDisabled:
		// Disabling a side branch of a chain leaves no scheduled dates owed, unless the branch needs every date.
		wasAskedFor := x.Subject != 0 || x.OwnDate
		return !wasAskedFor && !IsDated(tx, j)
	case execution.ReasonEarly, execution.ReasonOver:
		// A job owes no dates before its start or after its expiry, and an ephemeral job owes no second success.
		return x.Subject == 0 || j.Def.Job.Ephemeral
	}
	return false
}

// isGivenUp reports whether the user who has cancelled x no longer wants its work. That holds for work that has not
// begun. A user who cancels a started run may only want to end a hang, and the work may be half done.
func isGivenUp(tx *txn.Tx, x *txn.Execution) bool {
	// A run that the late cancel of its parent has stopped at once stands in for that parent, which had started.
	hasBegun := work.HasStarted(x.ExecutionRecord) || work.CancelledParent(x.ExecutionRecord) != nil
	if x.Backfill == 0 {
		return !hasBegun
	}
	b := load.Backfill(tx.KV, x.Backfill)
	cutsChain := b.GetCancelled() != nil && len(x.Parents) > 0
	return !hasBegun && !cutsChain && !b.GetStopped() // a failure stops a backfill, and a user cancels it
}

// frequentWithin is how close two regular runs must be for their job to count as due several times a day. Half a day
// separates those jobs from daily ones without a look at time zones, which only the leader knows.
const frequentWithin = 12 * time.Hour

// LosesWork reports whether owed work is left to nobody if the overlap policy drops the open execution x. newcomer is
// the execution that the policy is applied to, which may be x.
//
// A frequent job loses no regular work: if the run of 23:59 blocks that of 00:00, the run of 00:01 does the new date.
func LosesWork(tx *txn.Tx, j *txn.Job, x, newcomer *txn.Execution) bool {
	if !x.Owed || x.Cancelling != "" || (j.Def.Job.LatestOnly && newcomer.Id > x.Id) {
		return false
	}
	if !hasOwnWork(x) && (x.Occurrence != 0 || hasSucceededOn(j.JobState, x.Date)) {
		return false
	}
	standsIn := func(other *txn.Execution) bool {
		apart := time.Duration(cmp.Or(x.DueNs, x.CreatedNs) - cmp.Or(other.DueNs, other.CreatedNs)).Abs()
		isFrequent := !hasOwnWork(x) && !hasOwnWork(other) && apart < frequentWithin
		return other != x && other.Cancelling == "" && (isFrequent || work.KeyOf(other) == work.KeyOf(x))
	}
	return !standsIn(newcomer) &&
		!slices.ContainsFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool { return standsIn(tx.Execution(id)) })
}

// hasOwnWork reports whether an execution has values, items or a date that the job's next due time will not have.
func hasOwnWork(x *txn.Execution) bool { return x.Subject != 0 || x.Origin != 0 || x.OwnDate }
