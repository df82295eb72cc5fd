package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AfterAttempt decides what follows the last attempt of slot i, whose end the caller has recorded. The slot either
// waits for a retry or closes, and the execution closes with its last slot.
func AfterAttempt(tx *txn.Tx, x *txn.Execution, i int, outcome execution.Outcome) {
	slot := tx.Slot(x, i)
	slot.Refusals = 0 // a retry may be refused as often as a first attempt
	again := shouldRetry(tx, x, slot, outcome)
	if x.Progress != nil {
		chains.FitSlot(tx, x, slot, !again)
	}
	if again {
		attempts.BackOff(tx, x, i)
		tx.SaveExecution(x)
		tx.RecheckFinishBy(tx.Job(x.Uid), x.Date) // the delay may put a finish_by at risk
		return
	}
	if outcome != execution.OutcomeSucceeded && (x.Cancelling != "" || slot.Cancelling) {
		outcome = facts.StoppedOutcome(x.Cancelling)
	}
	attempts.CloseSlot(tx, x, i, outcome)
	if x.Progress != nil && tx.State.Knobs != nil {
		plantSlotBugs(tx, x, i)
	}
	CloseIfDone(tx, x)
}

// shouldRetry reports whether a slot gets another attempt after one with the given outcome. The job's retry policy
// decides, unless a retry is pointless (invalid parameters), unwanted (a cancellation, a deleted job, a later boot, a
// manual run for the same work) or forbidden by on_lost.
func shouldRetry(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, outcome execution.Outcome) bool {
	if outcome == execution.OutcomeSucceeded || slot.Final || slot.TakenOverBy != 0 ||
		facts.LastAttempt(slot).GetReason() == string(execution.ReasonParameters) {
		return false
	}
	if tx.Knob("retry-for-ever") {
		return true
	}
	stopped := (x.Cancelling != "" || slot.Cancelling) && !tx.Knob("ignore-cancel")
	if stopped || tx.Job(x.Uid).Deleted || bootedSince(tx, x) {
		return false
	}
	if outcome == execution.OutcomeLost && x.Def.Job.OnLost == job.OnLostFail {
		return false
	}
	if x.Def.Job.OnLost == job.OnLostWait && tx.IsAbandoned(facts.LastAttempt(slot)) {
		return false // no lease has stopped the process, which may still run, so a person must decide
	}
	return x.Def.Job.Retry.Again(int(slot.N), outcome)
}

// WithdrawAttempt takes back the newest attempt of slot i, which is known never to have started. The slot is placed
// again without using up a retry, unless the execution was stopped or its job deleted meanwhile. If the execution has
// no attempt left, does not fan out and is not bound to its members, it starts over without slots.
func WithdrawAttempt(tx *txn.Tx, x *txn.Execution, i int, reason string) {
	since := attempts.Withdraw(tx, x, i, reason)
	switch {
	case x.Progress != nil:
		CloseIfDone(tx, x)
	case x.Cancelling != "":
		attempts.CloseWaiting(tx, x, facts.StoppedOutcome(x.Cancelling))
		CloseIfDone(tx, x)
	case tx.Job(x.Uid).Deleted:
		tx.SaveExecution(x)
		abandon(tx, x)
	case !work.HasStarted(x.ExecutionRecord) && execution.CauseKind(x.Cause) != execution.CauseBoot && len(x.Members) == 0:
		requeue(tx, x, since)
	default:
		tx.SaveExecution(x)
	}
}

// requeue removes the slots of an execution whose attempts were all withdrawn, and makes it wait for members again.
// Edits and pauses that came while it had slots now apply to it. since is when it began to lack a member, in Unix
// nanoseconds: a due time that has lacked one for too long follows the misfire policy.
func requeue(tx *txn.Tx, x *txn.Execution, since int64) {
	j := tx.Job(x.Uid)
	for _, slot := range x.Slots {
		x.Refusals = max(x.Refusals, slot.Refusals)
	}
	x.Slots = nil
	moveToCurrentVersion(tx, j, x)
	x.Ready = true
	if attempts.TooLate(tx, x, attempts.WhenQueued) {
		SkipLate(tx, x)
		return
	}
	if recheckApproval(tx, j, x) {
		return
	}
	if holdIfNeeded(tx, j, x) {
		StartQueued(tx, j)
		return
	}
	tx.SaveExecution(x)
	isOverdue := tx.At-since >= int64(tx.State.Config().MisfireAfter)
	if work.IsForDueTime(x.ExecutionRecord) && x.Def.Job.StartDeadline == 0 && isOverdue {
		applyMisfire(tx, j, x, 0)
		return
	}
	tx.EmitReady(x)
}

// plantSlotBugs mishandles the end of a fan-out's slot on purpose, if a knob asks for that. The simulator uses knobs to
// prove that its checkers notice such bugs.
func plantSlotBugs(tx *txn.Tx, x *txn.Execution, i int) {
	switch slot := tx.Slot(x, i); {
	case tx.Knob("item-twice") && slot.N == 1 && slot.Outcome == uint32(execution.OutcomeSucceeded) && x.Cancelling == "":
		slot.Outcome = 0
		attempts.BackOff(tx, x, i)
	case tx.Knob("close-before-items") && x.Progress.Running == 0:
		attempts.CloseWaiting(tx, x, execution.OutcomeSkipped)
	case tx.Knob("chain-per-item") && facts.HasOpenSlots(x.Progress) && x.Root == x.Id:
		early := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: slot.Outcome}
		for _, uid := range load.ChildIDs(tx.KV, x.JobName) {
			child := tx.NewExecution(tx.Job(uid), execution.CauseChain)
			child.Parents = []*orrerypb.Parent{early}
			child.Parent = x.Id
			child.Date = x.Date
			Admit(tx, tx.Job(uid), child, nil)
		}
	}
}
