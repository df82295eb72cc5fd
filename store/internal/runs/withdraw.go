package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An attempt that certainly never started is withdrawn: it uses no retry, is not recorded, and
// its slot is placed again.

// neverStarted reports whether a lost attempt certainly never started. Its member cannot know that of an attempt
// from a restored backup: the replaced state may have its result.
func neverStarted(tx *txn.Tx, item *orrerypb.LostItem, a *orrerypb.AttemptRecord) bool {
	return tx.Has(feature.Withdrawals) && item.Unstarted && !a.Resumed &&
		item.Attempt.GetFence()/facts.RestoreGap == tx.Meta.LastFence/facts.RestoreGap
}

// withdraw takes back the newest attempt of a slot.
func withdraw(tx *txn.Tx, x *txn.Execution, i int, reason string) {
	slot := tx.Slot(x, i)
	last := len(slot.Attempts) - 1
	a := slot.Attempts[last]
	a.Reason = reason
	tx.EmitAttempt(x, i, a, &orrerypb.Event{Kind: event.AttemptWithdrawn, Incarnation: slot.Incarnation})
	slot.Attempts = slot.Attempts[:last]
	slot.N = slot.N - 1
	slot.Fence = 0
	slot.Incarnation = 0
	if former := facts.LastAttempt(slot); former != nil {
		slot.Member = former.Member
		slot.Fence = former.Fence
	}
	slot.State = uint32(orrery.StateBackoff)
	slot.BackoffSetNs = tx.At
	slot.BackoffForNs = 0
	slot.BackoffTerm = tx.State.Term
	tx.SaveSlot(x, i)
	since := lacksMemberSince(tx, x)
	if !facts.HasStarted(x.ExecutionRecord) {
		x.StartedNs = 0
		if !x.Watch.GetSlow() { // a slow alert stays until the execution ends
			x.Watch = nil
		}
	}
	switch {
	case x.Progress != nil:
		afterWithdrawal(tx, x, i)
	case x.Cancelling != "":
		attempts.CloseWaiting(tx, x, facts.StoppedOutcome(x.Cancelling))
		life.CloseIfDone(tx, x)
	case tx.Job(x.Uid).Deleted:
		tx.Save(x)
		life.Abandon(tx, x)
	case !facts.HasStarted(x.ExecutionRecord) && orrery.CauseKind(x.Cause) != orrery.CauseBoot && len(x.Members) == 0:
		life.Requeue(tx, x, since)
	default:
		tx.Save(x)
	}
}

// lacksMemberSince returns from when an execution whose first attempts are withdrawn has been without a member. Its
// wait for anything else does not count: for its turn, for other jobs, for a resource or for the end of a pause.
func lacksMemberSince(tx *txn.Tx, x *txn.Execution) int64 {
	switch {
	case !tx.Has(feature.Holds) && x.UsesResources():
		return tx.At
	case !tx.Has(feature.Holds):
		return max(x.DueNs, x.ReleasedNs)
	case orrery.CauseKind(x.Cause) == orrery.CauseScheduled && x.StartedNs == x.CreatedNs:
		return x.DueNs
	}
	return x.StartedNs
}
