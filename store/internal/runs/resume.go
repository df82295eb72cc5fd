package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The loss of an attempt is provisional until its slot gets another attempt. If the member returns before then, with
// the attempt still running or with its result, the attempt is resumed: it counts as running again, and ends like any
// other attempt. If the loss had closed the execution, the execution is reopened.

var resumeCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Resume]{
	AdminOnly: true,
	Apply:     resumeRunning,
	NoAudit:   apply.Internal,
})

// resumeRunning resumes a lost attempt that its member turns out to be still running. The attempt must have been lost
// without a word from the member. A member that has reported the loss itself must not be able to reopen the execution
// at will.
func resumeRunning(tx *txn.Tx, command *orrerypb.Resume) *orrerypb.Answer {
	x, i, a := findAttempt(tx, command.Attempt)
	if a == nil || a.Member != command.Place.GetMember() || a.Admission != command.Place.GetAdmission() ||
		!isLostUnheard(tx, a) || !isProvisional(tx, x, i, a) || !repairGivesWay(tx, x, a) {
		return apply.Unchanged()
	}
	tx.Slot(x, i).Incarnation = command.Place.Incarnation
	resume(tx, x, i)
	life.ReclaimTurn(tx, x)
	return apply.Changed()
}

// resumeForResults resumes the lost attempts whose results have now arrived. The caller must then end these attempts.
// Successes go first: only a success can withdraw a waiting repair, and once the repair is gone, the failures of the
// same execution can be resumed too.
//
// The result says when each resumed attempt was declared lost, by its fencing token.
func resumeForResults(tx *txn.Tx, items []*orrerypb.FinishItem) (lostNs map[uint64]int64) {
	lostNs = map[uint64]int64{}
	for _, succeeded := range []bool{true, false} {
		for _, item := range items {
			if item.Result.GetSucceeded() == succeeded {
				resumeForResult(tx, item, lostNs)
			}
		}
	}
	return lostNs
}

// resumeForResult resumes the attempt that a result belongs to, if the attempt's loss is provisional and the result is
// a real success or failure. If the execution has a repair, only a success that makes the repair needless is resumed.
// It adds the time of the loss to lostNs.
func resumeForResult(tx *txn.Tx, item *orrerypb.FinishItem, lostNs map[uint64]int64) {
	if OutcomeOf(item.Result) == execution.OutcomeLost ||
		attempts.MissedStart(tx, item.Result) {
		return
	}
	if item.Result.GetReason() == string(execution.ReasonSilent) {
		return // the leader had the process stopped because the attempt was lost
	}
	x, i, a := findAttempt(tx, item.Attempt)
	if a == nil || !isOwnResult(tx, item, a) || !isProvisional(tx, x, i, a) {
		return
	}
	if x.RepairedBy == 0 || (item.Result.GetSucceeded() && repairGivesWay(tx, x, a)) {
		lostNs[a.Fence] = a.EndedNs
		resume(tx, x, i)
		plantLateCount(tx, x)
	}
}

// isProvisional reports whether an attempt is lost, and the loss can still be taken back. A stored result, a newer
// attempt, a cancellation, or the removal of the job or its version makes a loss final. The caller must also check
// whether the execution has a repair.
func isProvisional(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord) bool {
	if a.Outcome != uint32(execution.OutcomeLost) || a.Result != nil || a != facts.LastAttempt(tx.Slot(x, i)) {
		return false
	}
	return x.Cancelling == "" && !tx.Slot(x, i).Cancelling && !tx.BackfillCancellation(x).GetRunning() &&
		!x.Elsewhere && x.Def != nil && !tx.Job(x.Uid).Deleted && !tx.Knob("lost-is-final")
}

// mayStillRun reports whether a process of a closed execution may still be running: an attempt was lost without a word
// from its member, and neither a cancellation nor the job's deletion has followed.
func mayStillRun(tx *txn.Tx, x *txn.Execution) bool {
	return x.Cancelling == "" && !tx.Job(x.Uid).Deleted &&
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return isLostUnheard(tx, facts.LastAttempt(slot))
		})
}

// isLostUnheard reports whether an attempt, which may be nil, was declared lost without a result because its member
// fell silent, left or was deleted.
func isLostUnheard(tx *txn.Tx, a *orrerypb.AttemptRecord) bool {
	return (a.GetReason() == string(execution.ReasonSilent) && a.Result == nil) || tx.IsAbandoned(a)
}

// resume makes the lost last attempt of slot i run again. It reopens the execution if necessary, and withdraws the
// execution's repair, which must not have started.
func resume(tx *txn.Tx, x *txn.Execution, i int) {
	repair := tx.Execution(x.RepairedBy)
	x.RepairedBy = 0
	if x.Closed() {
		Reopen(tx, x)
	}
	slot := tx.Slot(x, i)
	// A slot that had closed gets no retry after this attempt, because other work may have its turn by now.
	slot.Final = slot.State == uint32(execution.StateClosed)
	slot.State = uint32(execution.StateRunning)
	slot.Outcome = 0
	slot.Orphaned = false
	a := facts.LastAttempt(slot)
	a.Resumed = true
	a.Outcome = 0
	a.Reason = ""
	a.EndedNs = 0
	x.Reason = ""
	tx.SaveSlot(x, i)
	tx.SaveExecution(x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptResumed, Incarnation: slot.Incarnation})
	if x.Progress != nil {
		life.ReviewSlotHold(tx, tx.Job(x.Uid), x) // a pause may have begun or ended while the execution was closed
	}
	if repair != nil {
		withdrawRepair(tx, repair, x)
	}
}

// Reopen takes back the end of an execution that has failed, was lost or was cancelled. The end no longer counts,
// and the execution's backfill, chain and booking are open again. Notifications and child jobs that [life.Close] has
// caused are not taken back. The caller must make a slot run and save the execution, or close it again.
func Reopen(tx *txn.Tx, x *txn.Execution) {
	// The counters are corrected first, while the execution still has its outcome and the time of its end.
	stats.UncountEnd(tx, tx.Job(x.Uid), x)
	if facts.IsFailure(x.Outcome) {
		stats.UncountDay(tx, x.ClosedNs)
	}
	tx.State.EndCounts.TakeBack(x.ClosedNs, cache.EndKind{Scope: x.Scope, Outcome: execution.Outcome(x.Outcome)})
	bookings.ReopenBackfill(tx, x)
	chains.ReopenTree(tx, x)
	if key, b := bookings.OfRun(tx, x); b != nil {
		bookings.Reopen(tx, key, b, x)
	}
	tx.Meta.HistoryBytes -= x.HistoryBytes
	tx.State.Unsuccessful.Delete(x.Id)
	x.HistoryBytes = 0
	x.FormerOutcome = x.Outcome
	x.Outcome = 0
	x.ClosedNs = 0
	x.ClosedIndex = 0
	x.TookNs = 0
	x.Aside = false
	x.UnderQuota = tx.IsUnderQuota(x)
	x.HandOver = chains.HandOver(tx, x)
	if x.Progress != nil {
		tx.ScatterSlots(x)
	}
}
