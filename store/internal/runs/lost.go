package runs

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var lostCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Lost]{
	AdminOnly: true,
	Apply:     applyLost,
	NoAudit:   apply.Internal,
})

// applyLost gives up running attempts whose members are silent or will never finish them. An attempt that is known
// never to have started is withdrawn instead, and uses up no retry.
func applyLost(tx *txn.Tx, command *orrerypb.Lost) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x, i, attempt := findAttempt(tx, item.Attempt)
		if attempt == nil || attempt.Outcome != uint32(execution.OutcomeNone) {
			continue
		}
		if item.Unstarted && mayWithdraw(tx, attempt) {
			life.WithdrawAttempt(tx, x, i, item.Reason)
			answer.Changed = true
			continue
		}
		if item.Reason == string(execution.ReasonSilent) && x.Def.Job.OnLost == job.OnLostWait {
			continue // the job waits for its member, however long it takes
		}
		declareLost(tx, x, i, item.Reason)
		answer.Changed = true
	}
	return answer
}

// mayWithdraw reports whether the state believes a report that an attempt has never started. The report is not
// believed for an attempt from before a restore, which its fencing token reveals: the member may have run the attempt,
// and delivered the result to the state that the backup replaced.
func mayWithdraw(tx *txn.Tx, a *orrerypb.AttemptRecord) bool {
	return !a.Resumed && a.Fence/facts.RestoreGap == tx.Meta.LastFence/facts.RestoreGap
}

// declareLost ends the running attempt of slot i as lost, and has the slot retried or closed.
func declareLost(tx *txn.Tx, x *txn.Execution, i int, reason string) {
	a := facts.LastAttempt(tx.Slot(x, i))
	a.EndedNs = tx.At
	a.Outcome = uint32(execution.OutcomeLost)
	a.Reason = reason
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptLost, Incarnation: tx.Slot(x, i).Incarnation})
	life.AfterAttempt(tx, x, i, execution.OutcomeLost)
}

var markOrphanCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.MarkOrphan]{
	AdminOnly: true,
	Apply:     markOrphan,
	NoAudit:   apply.Internal,
})

// markOrphan marks a running attempt as orphaned, or removes the mark if the command says Undo.
//
// An attempt is orphaned if another machine has taken its member's name. The original machine may still run the
// attempt, but can no longer report. The leader declares the attempt lost when its lease has run out. With on_lost:
// wait there is no lease, so the attempt stays open until a user cancels the execution.
func markOrphan(tx *txn.Tx, command *orrerypb.MarkOrphan) *orrerypb.Answer {
	x, i, a := findAttempt(tx, command.Attempt)
	if a == nil || a.Outcome != uint32(execution.OutcomeNone) || tx.Slot(x, i).Orphaned != command.Undo {
		return apply.Unchanged()
	}
	tx.Slot(x, i).Orphaned = !command.Undo
	tx.SaveSlot(x, i)
	tx.SaveExecution(x)
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: pick.If(command.Undo, event.AttemptFound, event.AttemptOrphaned)})
	return apply.Changed()
}

// giveUpOrphans declares the orphaned attempts of a cancelled execution lost if the job has on_lost: wait, because no
// lease would ever end them. It reports whether there was such an attempt.
func giveUpOrphans(tx *txn.Tx, x *txn.Execution) (changed bool) {
	for i, slot := range tx.Slots(x) {
		if facts.IsOrphaned(slot) && x.Def.Job.OnLost == job.OnLostWait {
			declareLost(tx, x, i, string(execution.ReasonSilent))
			changed = true
		}
	}
	return changed
}
