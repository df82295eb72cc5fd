package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An attempt has failed, and its retry is due in an hour. A person does not want to wait, and runs the job by hand. The
// new execution then takes the work over, and the retry does not start. The retry need not be held for the case that
// the new execution fails, because that execution has retries of its own, and the work stays listed until it is done.

// RetryingSameWork returns the older open executions that may try the work of the new execution x again: those that have
// automatic retries, and the repairs that have not started. It returns none unless a person has started the chain of x.
func RetryingSameWork(tx *txn.Tx, x *txn.Execution) (all []*txn.Execution) {
	if tx.Job(x.Uid).Open < 2 || x.Repairs != 0 || !isAskedFor(tx, x) {
		return nil
	}
	for _, id := range firstOpenIDs(tx.KV, x.Uid) {
		if id >= x.Root || onlyWaits(tx, id) {
			continue
		}
		if old := tx.Execution(id); mayRetry(old) && doesSameWork(tx, x, old) {
			all = append(all, old)
		}
	}
	return all
}

// ReplacedDueTime returns the latest execution for a due time that only waits for a member, and whose work the new
// manual execution x does. It returns nil if there is none. As after a pause, one run makes up for one due time.
func ReplacedDueTime(tx *txn.Tx, x *txn.Execution) (latest *txn.Execution) {
	if tx.Job(x.Uid).Open < 2 || execution.CauseKind(x.Cause) != execution.CauseManual {
		return nil
	}
	for _, id := range slices.Sorted(slices.Values(firstOpenIDs(tx.KV, x.Uid))) {
		if lacksDueTime(tx, id) {
			continue
		}
		old := tx.Execution(id)
		if old.Scope == x.Scope && isReplacedBy(old.ExecutionRecord, x) {
			latest = old
		}
	}
	return latest
}

// StandsInFor reports whether x is a new manual execution, and old is a scheduled or chained one for the same work, which
// has no member yet. If the overlap policy replaces old, x then owes that work as in [ReplacedDueTime].
func StandsInFor(tx *txn.Tx, x, old *txn.Execution) bool {
	isNewByHand := execution.CauseKind(x.Cause) == execution.CauseManual && x.CreatedNs == tx.At
	isRegular := work.IsForDueTime(old.ExecutionRecord) || execution.CauseKind(old.Cause) == execution.CauseChain
	return isNewByHand && isRegular && mayStandIn(x, old.ExecutionRecord)
}

// DropsDueTime reports whether a due time is missed if x ends for a reason: x stands in for that due time, and a person
// stops x before it has started. That person means only x, and may well expect the due time to run.
func DropsDueTime(x *txn.Execution, reason execution.Reason) bool {
	isStopped := reason == execution.ReasonUser || reason == execution.ReasonRejected
	return x.StandsIn && isStopped && !work.HasStarted(x.ExecutionRecord)
}

// lacksDueTime reports, without decoding it, that an open execution has no due time. See [onlyWaits] for the reason.
func lacksDueTime(tx *txn.Tx, id uint64) bool {
	if x, isLoaded := tx.Executions[id]; isLoaded {
		return x.DueNs == 0
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return !peek.HasAny(record, field.ExecutionDue)
}

// isReplacedBy reports whether old is for a due time and has its turn, and manual may stand in for it.
func isReplacedBy(old *orrerypb.ExecutionRecord, manual *txn.Execution) bool {
	return work.IsForDueTime(old) && old.Ready && mayStandIn(manual, old)
}

// mayStandIn reports whether old has no member yet, and manual does its work.
func mayStandIn(manual *txn.Execution, old *orrerypb.ExecutionRecord) bool {
	return !facts.HasSlots(old) && work.KeyOf(manual).Covers(work.KeyOf(old))
}

// onlyWaits reports, without decoding it, that an open execution has no slots and is no repair, so that [mayRetry] is
// false. A job's long line of waiting executions then costs each new one little.
func onlyWaits(tx *txn.Tx, id uint64) bool {
	if _, isLoaded := tx.Executions[id]; isLoaded {
		return false
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return !peek.HasAny(record, field.ExecutionSlots, field.ExecutionProgress, field.ExecutionRepairs)
}

// mayRetry reports whether an open execution has automatic retries, or is a person's retry that has not started. The
// work of a boot is that of no other run.
func mayRetry(x *txn.Execution) bool {
	if !facts.HasSlots(x.ExecutionRecord) {
		return x.Repairs != 0 && !x.Redoes && !x.FollowUp
	}
	return x.Def.Job.Retry.Max > 0 && x.Cancelling == "" && execution.CauseKind(x.Cause) != execution.CauseBoot
}

// doesSameWork reports whether x, which a person has asked for, does the work of the older execution old. If they have
// items, that applies to the items of the same name.
func doesSameWork(tx *txn.Tx, x, old *txn.Execution) bool {
	switch {
	case old.Date != x.Date, old.Scope != x.Scope:
		return false
	case old.FansOut() != x.FansOut(), old.Def.Job.Each.IsZero() != x.Def.Job.Each.IsZero():
		return false
	case old.FansOut():
		return sharesItems(x, old, asOwedRecord(tx.KV, old), true)
	}
	return work.KeyOf(x).Covers(work.KeyOf(old)) || hasSameInput(x, inputOf(x), asOwedRecord(tx.KV, old))
}

// MeantToRepeat returns the manual executions that have not started, do the same work as x, and were created after an
// attempt of x was lost at lostNs. The oldest comes first.
func MeantToRepeat(tx *txn.Tx, x *txn.Execution, lostNs int64) (all []*txn.Execution) {
	if execution.CauseKind(x.Cause) == execution.CauseBoot {
		return nil
	}
	for _, id := range slices.Sorted(slices.Values(firstOpenIDs(tx.KV, x.Uid))) {
		manual := tx.Execution(id)
		isMeant := execution.CauseKind(manual.Cause) == execution.CauseManual && manual.CreatedNs > lostNs
		if isMeant && !work.HasStarted(manual.ExecutionRecord) && doesSameWork(tx, manual, x) {
			all = append(all, manual)
		}
	}
	return all
}

// YieldsRetry reports whether a slot of old has an automatic retry left, and gives it up for a new run of the same work.
// A first attempt that a person has asked for keeps its retries: a script that starts a job twice wants two runs.
func YieldsRetry(tx *txn.Tx, old *txn.Execution, slot *orrerypb.SlotRecord) bool {
	hasRetry := slot.N > 0 && int(slot.N) <= old.Def.Job.Retry.Max && slot.State != uint32(execution.StateClosed)
	return hasRetry && (hasFailedBefore(slot) || !isAskedFor(tx, old))
}

// hasFailedBefore reports whether a slot has got a retry, or waits for one.
func hasFailedBefore(slot *orrerypb.SlotRecord) bool {
	isWaiting := slot.State == uint32(execution.StateBackoff) || slot.State == uint32(execution.StateQueued)
	return slot.N > 1 || (slot.N > 0 && isWaiting)
}

// NoteTakenOver records in the closing execution x what the executions that took over from it have done already. If
// such an execution ends after x, its success finds the undone record of x instead.
func NoteTakenOver(tx *txn.Tx, x *txn.Execution) {
	id := work.TakerOf(x.ExecutionRecord)
	if id != 0 && ExecutionRecord(tx, id).GetOutcome() == uint32(execution.OutcomeSucceeded) {
		x.DoneBy = id
	}
	if x.Progress == nil || facts.IsReopened(x.ExecutionRecord) {
		return
	}
	takers := map[uint64]itemRun{}
	var successes []itemSuccess
	note := func(row *orrerypb.ItemRow, taker *txn.Execution) {
		if taker == nil || !taker.Closed() || items.StateOf(row).Settled() {
			return
		}
		if _, known := takers[taker.Id]; !known {
			takers[taker.Id] = newItemRun(taker)
		}
		if done := takers[taker.Id].succeeded[row.Text]; done != nil {
			successes = append(successes, takers[taker.Id].successOf(row, done))
		}
	}
	for i, slot := range x.Slots {
		if slot.TakenOverBy != 0 {
			note(items.RowOf(x.ExecutionRecord, i, slot), tx.Execution(slot.TakenOverBy))
		}
	}
	// An item that was taken over in the parent job may have passed this job too.
	handedOver := handedOverFrom(tx, x)
	latest := map[uint64]*txn.Execution{} // by root
	for _, row := range items.Filter(x.Others, items.Awaited.Is) {
		root := handedOver[row.Text]
		if root == 0 || root == x.Root {
			continue
		}
		if _, known := latest[root]; !known {
			latest[root] = history.LatestInChain(tx, x.Uid, root)
		}
		note(row, latest[root])
	}
	noteDoneElsewhere(x, successes...)
}
