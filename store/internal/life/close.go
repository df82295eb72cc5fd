package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CloseIfDone closes an execution if all its slots have ended, and saves it otherwise. The outcome
// is the first that applies: cancelled, failed, lost, succeeded.
func CloseIfDone(tx *txn.Tx, x *txn.Execution) {
	attempts.AdvanceSlots(tx, x)
	if x.Progress != nil {
		if facts.HasOpenSlots(x.Progress) {
			tx.Save(x)
			return
		}
		tx.Gather(x)
		chains.RecallRows(tx, x)
		attempts.StopAwaited(tx, x)
	}
	var worst *orrerypb.SlotRecord // nil: each was cancelled alone
	for _, slot := range x.Slots {
		if slot.State != uint32(orrery.StateClosed) {
			tx.Save(x)
			return
		}
		if !isCancelledAlone(x, slot) && (worst == nil || severity(slot) > severity(worst)) {
			worst = slot
		}
	}
	switch {
	case worst != nil && worst.Outcome != uint32(orrery.OutcomeSucceeded):
		Close(tx, x, orrery.Outcome(worst.Outcome), closeReason(tx, x, worst))
	case x.Progress.GetStopped() && tx.Has(feature.Resume):
		// The losses that stop_after counted were taken back, but the slots that it has skipped need a repair.
		Close(tx, x, orrery.OutcomeLost, orrery.ReasonSilent)
	default:
		closeUnfailed(tx, x)
	}
}

// severity orders the outcomes of slots: the execution gets the highest. So an execution only
// counts as skipped if no slot started.
func severity(slot *orrerypb.SlotRecord) int {
	switch orrery.Outcome(slot.Outcome) {
	case orrery.OutcomeCancelled:
		return 3
	case orrery.OutcomeFailed:
		return 2
	case orrery.OutcomeLost:
		return 1
	case orrery.OutcomeSkipped:
		return -1
	}
	return 0
}

// closeReason returns the reason for the outcome of the decisive slot: why it was stopped, or the
// reason of its last attempt.
func closeReason(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord) orrery.Reason {
	last := facts.LastAttempt(slot)
	switch {
	case x.Cancelling != "" && slot.Outcome == uint32(facts.StoppedOutcome(x.Cancelling)):
		return orrery.Reason(x.Cancelling)
	case slot.Outcome == uint32(orrery.OutcomeCancelled):
		return orrery.ReasonDeleted
	case last == nil:
		return orrery.ReasonUnplaced
	}
	return orrery.Reason(last.Reason)
}

// Close sets the outcome of an execution, and everything that follows: counters, history,
// chains, notifications, and waiting executions.
func Close(tx *txn.Tx, x *txn.Execution, outcome orrery.Outcome, reason orrery.Reason) {
	j := tx.Job(x.Uid)
	history.MigrateSkips(tx, j)
	owed.MigrateJob(tx, j)
	chains.LeaveArrivals(tx, x, reason)
	x.Outcome = uint32(outcome)
	x.Reason = string(reason)
	x.ClosedNs = tx.At
	x.ClosedIndex = tx.Index
	x.Ready = false
	x.ReadyNs = 0
	if tx.Has(feature.RunTime) {
		x.TookNs = took(x.ExecutionRecord)
	}
	if x.Progress.GetStarted() > 0 && x.Repairs == 0 && !x.Chosen { // slow alerts and finish_by are about the whole run
		stats.RecordRunTime(tx, x, outcome, &orrerypb.Result{StartedNs: tx.At - x.TookNs, FinishedNs: tx.At})
		stats.RecordUsualItems(tx, j, x)
	}
	if outcome == orrery.OutcomeSkipped {
		dues.Unfire(tx, j, x)
	}
	catalog.ApplyPauseAfter(tx, j, x)
	bookings.End(tx, j, x)
	handed := chains.TakeHanded(tx, x)
	switch {
	case tx.State.NoHistory:
		history.Drop(tx, x)
	case outcome == orrery.OutcomeSkipped && tx.Has(feature.SkipsApart):
		history.AddSkip(tx, j, x)
	default:
		tx.Save(x)
		history.Archive(tx, x)
	}
	settled := owed.Track(tx, j, x)
	end := alerts.RecordEnd(tx, j, x, settled)
	stats.CountEnd(tx, j, x)
	stats.CountDay(tx, outcome)
	tx.State.EndCounts.Add(tx.At, cache.EndKind{Scope: x.Scope, Outcome: outcome})
	tx.EmitClosed(x)
	bookings.CountInBackfill(tx, j, x)
	if x.SkippedToNs == 0 { // a gap of due times is not an end
		chains.ContinueAfter(tx, x, handed)
		reviewAfterRepair(tx, x)
	}
	if outcome != orrery.OutcomeSkipped && x.Outcome != x.FormerOutcome {
		alerts.NotifyEnd(tx, x, end)
	}
	recordEnd(tx, j, x)
	history.Trim(tx, j)
	if outcome == orrery.OutcomeSucceeded && !stats.PartiallyFailed(tx, x) && completesEphemeral(tx, j, x) {
		retire(tx, j)
	}
	history.DropVersionIfUnused(tx, j, x.JobVersion)
	stopOnFailure(tx, x)
	StartQueued(tx, j)
	followUp(tx, x)
	ReviewBackfill(tx, x.Backfill)
}

// took returns the run time of a closed execution: that of its longest slot, or 0 if none ran. The last attempt is
// timed by its member's monotonic clock. Earlier ones, their back-offs and a whole fan-out are timed by
// the leaders' stamps.
func took(x *orrerypb.ExecutionRecord) (longest int64) {
	if x.Progress.GetStarted() > 0 {
		return max(0, x.ClosedNs-x.StartedNs)
	}
	for _, slot := range x.Slots {
		if last := facts.LastAttempt(slot); last != nil {
			ran := last.EndedNs - last.AssignedNs
			if result := last.Result; result.GetStartedNs() != 0 && result.FinishedNs != 0 {
				ran = result.FinishedNs - result.StartedNs
			}
			longest = max(longest, ran+max(0, last.AssignedNs-slot.Attempts[0].AssignedNs))
		}
	}
	return longest
}
