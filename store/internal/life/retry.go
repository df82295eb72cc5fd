package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AfterAttempt decides what follows an attempt: a retry, or the end of its slot.
func AfterAttempt(tx *txn.Tx, x *txn.Execution, i int, how orrery.Outcome) {
	slot := tx.Slot(x, i)
	again := shouldRetry(tx, x, slot, how)
	if x.Progress != nil {
		results := facts.LastAttempt(slot).Result.GetResults()
		chains.Bound(x.Progress, slot, !again)
		if slot.ResultsCut {
			chains.NoteCutResults(tx, x, results)
		}
	}
	if again {
		attempts.BackOff(tx, x, i)
		tx.Save(x)
		tx.CheckSoon(tx.Job(x.Uid), x.Date)
		return
	}
	if how != orrery.OutcomeSucceeded && (x.Cancelling != "" || slot.Cancelling) {
		how = facts.StoppedOutcome(x.Cancelling)
	}
	attempts.CloseSlot(tx, x, i, how)
	if x.Progress != nil && tx.State.Knobs != nil {
		plantSlotBugs(tx, x, i)
	}
	CloseIfDone(tx, x)
}

// shouldRetry reports whether a slot gets another attempt.
func shouldRetry(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, how orrery.Outcome) bool {
	if how == orrery.OutcomeSucceeded || slot.Final || facts.LastAttempt(slot).GetReason() == string(orrery.ReasonParameters) {
		return false
	}
	if tx.Knob("retry-for-ever") {
		return true
	}
	stopped := (x.Cancelling != "" || slot.Cancelling) && !tx.Knob("ignore-cancel")
	if stopped || tx.Job(x.Uid).Deleted || bootedSince(tx, x) {
		return false
	}
	if how == orrery.OutcomeLost && x.Def.Job.OnLost == orrery.OnLostFail {
		return false
	}
	if x.Def.Job.OnLost == orrery.OnLostWait && tx.IsAbandoned(facts.LastAttempt(slot)) {
		return false // such an attempt has no lease, so a person decides
	}
	return x.Def.Job.Retry.Again(int(slot.N), how)
}
