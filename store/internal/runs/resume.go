package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The loss of an attempt is provisional until its slot has another. If its member comes back with it, the attempt is
// resumed: it is running again, and its result ends it like any other. A slot that had ended gets no further attempt,
// since other executions may have its turn by now. A repair that has no member yet gives way: see repair_withdraw.go.

var resumeCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Resume]{
	Since:     feature.Resume,
	AdminOnly: true,
	Apply:     resumeRunning,
	NoAudit:   apply.Internal,
})

// resumeRunning resumes an attempt that still runs. Only silence can have hidden that: a member that has reported a
// loss itself must not reopen an execution at will.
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

// resumeForResults resumes the lost attempts whose results say how they have ended. The caller must end them. Successes
// come first: once one has withdrawn a repair, the failures beside it count too.
func resumeForResults(tx *txn.Tx, items []*orrerypb.FinishItem) {
	for _, succeeded := range []bool{true, false} {
		for _, item := range items {
			if item.Result.GetSucceeded() == succeeded {
				resumeForResult(tx, item)
			}
		}
	}
}

func resumeForResult(tx *txn.Tx, item *orrerypb.FinishItem) {
	if !tx.Has(feature.Resume) || OutcomeOf(item.Result) == orrery.OutcomeLost || attempts.MissedStart(tx, item.Result) {
		return
	}
	if item.Result.GetReason() == string(orrery.ReasonSilent) {
		return // the leader has stopped it because of its loss
	}
	x, i, a := findAttempt(tx, item.Attempt)
	if a == nil || !isOwnResult(tx, item, a) || !isProvisional(tx, x, i, a) {
		return
	}
	if x.RepairedBy == 0 || (item.Result.GetSucceeded() && repairGivesWay(tx, x, a)) {
		resume(tx, x, i)
		plantLateCount(tx, x)
	}
}

// isProvisional reports whether an attempt is lost, and nothing has made that final: another attempt, a
// cancellation, or the end of its job or its version. The caller must consider a repair.
func isProvisional(tx *txn.Tx, x *txn.Execution, i int, a *orrerypb.AttemptRecord) bool {
	if a.Outcome != uint32(orrery.OutcomeLost) || a.Result != nil || a != facts.LastAttempt(tx.Slot(x, i)) {
		return false
	}
	return x.Cancelling == "" && !tx.Slot(x, i).Cancelling && !tx.CancellationOf(x).GetRunning() &&
		!x.Elsewhere && x.Def != nil && !tx.Job(x.Uid).Deleted && !tx.Knob("lost-is-final")
}

// mayStillRun reports whether a closed execution has an attempt that was lost in silence, and that nothing has stopped.
func mayStillRun(tx *txn.Tx, x *txn.Execution) bool {
	return tx.Has(feature.Resume) && x.Cancelling == "" && !tx.Job(x.Uid).Deleted &&
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return isLostUnheard(tx, facts.LastAttempt(slot))
		})
}

// isLostUnheard reports whether an attempt, which may be nil, was lost without a word from its member.
func isLostUnheard(tx *txn.Tx, a *orrerypb.AttemptRecord) bool {
	return (a.GetReason() == string(orrery.ReasonSilent) && a.Result == nil) || tx.IsAbandoned(a)
}

// cancelLost makes the losses of a closed execution final, so that the leader stops what still runs. The outcome stays,
// like all that has followed from it.
func cancelLost(tx *txn.Tx, x *txn.Execution) {
	x.Cancelling = string(orrery.ReasonUser)
	tx.Save(x)
	history.Archive(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Cancelling, Reason: x.Cancelling, Outcome: x.Outcome})
}

// resume takes back the loss of a slot's last attempt, and withdraws the repair of its execution.
func resume(tx *txn.Tx, x *txn.Execution, i int) {
	repair := tx.Execution(x.RepairedBy)
	x.RepairedBy = 0
	if x.Closed() {
		Reopen(tx, x)
	}
	slot := tx.Slot(x, i)
	slot.Final = slot.State == uint32(orrery.StateClosed)
	slot.State = uint32(orrery.StateRunning)
	slot.Outcome = 0
	slot.Orphaned = false
	a := facts.LastAttempt(slot)
	a.Resumed = true
	a.Outcome = 0
	a.Reason = ""
	a.EndedNs = 0
	x.Reason = ""
	tx.SaveSlot(x, i)
	tx.Save(x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptResumed, Incarnation: slot.Incarnation})
	if x.Progress != nil {
		life.HoldSlots(tx, tx.Job(x.Uid), x)
	}
	if repair != nil {
		withdrawRepair(tx, repair, x)
	}
}
