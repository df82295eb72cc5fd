package runs

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A user may request the repair of a lost execution, which then turns out to have succeeded or to be still running. If
// the repair has not started, the work need not run twice. The repair is withdrawn: it closes as skipped, and the
// original takes its place in the chain and the booking again. A repair that has other items to run stays, and only
// leaves out the item that has succeeded. A manual run of the same work is withdrawn like a repair, but only by a success.

// repairGivesWay reports whether a lost attempt may be resumed without doubling the work of a repair (a user's retry).
// That holds if the execution has no repair. It also holds if the repair can be withdrawn: it has not started, has the
// same parameter values, and only repeats work that was lost on the attempt's member.
func repairGivesWay(tx *txn.Tx, x *txn.Execution, a *orrerypb.AttemptRecord) bool {
	if x.RepairedBy == 0 {
		return true
	}
	repair := tx.Execution(x.RepairedBy)
	if repair == nil || repair.Closed() || repair.Repairs != x.Id || work.HasStarted(repair.ExecutionRecord) ||
		!proto.Equal(repair.Given, x.Given) {
		return false
	}
	if repeatsOthers(tx.Slots(repair), repair.Rerun, x.Others) {
		return false
	}
	return !slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		last := facts.LastAttempt(slot)
		mayReturn := last.GetOutcome() == uint32(execution.OutcomeLost) && last.Result == nil && last.Member == a.Member
		return slot.Outcome != uint32(execution.OutcomeSucceeded) && !mayReturn
	})
}

// repeatsOthers reports whether a repair would run an item that the original execution did not run itself. slots and
// rerun are the repair's items, and others lists the items for which the original had no slot.
func repeatsOthers(slots []*orrerypb.SlotRecord, rerun []*orrerypb.Item, others []*orrerypb.ItemRow) bool {
	isOther := func(item *orrerypb.Item) bool { return items.RowAt(others, item.GetIndex()) != nil }
	return slices.ContainsFunc(rerun, isOther) ||
		slices.ContainsFunc(slots, func(slot *orrerypb.SlotRecord) bool { return isOther(slot.Item) })
}

// withdrawRepair skips a repair that has not started, and gives its booking back to the original execution. The
// original must have been reopened first. Otherwise the end of the repair would pass the job's turn to another
// execution, and could close the chain.
func withdrawRepair(tx *txn.Tx, repair, original *txn.Execution) {
	if key, b := bookings.OfRun(tx, repair); b != nil {
		bookings.Reopen(tx, key, b, original)
	}
	withdraw(tx, repair, original)
}

// withdrawManualRun follows the end of an attempt of x that was declared lost at lostNs. If x has now succeeded, it
// withdraws the manual run that a person has started in its place.
func withdrawManualRun(tx *txn.Tx, x *txn.Execution, lostNs int64) {
	if x.Outcome != uint32(execution.OutcomeSucceeded) {
		return
	}
	if manual := life.NeedlessManualRun(tx, x, lostNs); manual != nil {
		withdraw(tx, manual, x)
	}
}

// withdraw skips x, which has not started, because the lost execution original has continued.
func withdraw(tx *txn.Tx, x, original *txn.Execution) {
	attempts.CloseWaiting(tx, x, execution.OutcomeSkipped)
	if x.Progress != nil {
		tx.GatherSlots(x)
	}
	life.Skip(tx, x, execution.ReasonResumed, original.Id)
}

// leaveOutOfRepair removes an item from the waiting repair of x, after a late result has shown that the item's lost
// attempt succeeded. The repair takes over the item's results for child jobs. If the repair has no other item to run,
// it closes at once.
func leaveOutOfRepair(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if !x.Progress.GetItems() {
		return
	}
	repair := waitingRepair(tx, x)
	if repair == nil || repair.Def.Job.Each.IsZero() {
		return
	}
	i := slices.IndexFunc(repair.Rerun, func(item *orrerypb.Item) bool { return item.Index == slot.Item.Index })
	row := items.RowAt(repair.Others, slot.Item.Index)
	if i < 0 && items.StateOf(row) != items.Lost {
		return
	}
	if i >= 0 {
		repair.Rerun = slices.Concat(repair.Rerun[:i], repair.Rerun[i+1:]) // an earlier repair may share the list
	}
	if row != nil {
		row.State = string(items.Succeeded)
	}
	if len(result.Results) > 0 {
		results := proto.CloneOf(&orrerypb.Values{Plain: result.Results, Sealed: result.Handed.GetSealed()})
		chains.CarryResults(repair, map[string]*orrerypb.Values{values.ResultKey(x.ExecutionRecord, slot): results})
	}
	plan := chains.PlanRows(repair, repair.Others)
	if len(plan.Items) > 0 {
		tx.SaveExecution(repair)
		return
	}
	attempts.AdoptPlan(repair, plan, false)
	life.CloseWithoutSlots(tx, repair)
}

// stopRepeatInRepair is for a late success in slot i of x, whose latest repair has slots already or has ended. If the
// repair's slot for the same item or member still waits for its first attempt, that slot ends without running: as
// succeeded in a fan-out, and otherwise as lost. An item also counts as done for the next repair.
func stopRepeatInRepair(tx *txn.Tx, x *txn.Execution, i int, result *orrerypb.Result) {
	repair := x
	for owed.ExecutionRecord(tx, repair.RepairedBy).GetRepairs() == repair.Id {
		repair = tx.Execution(repair.RepairedBy)
		if repair.Redoes {
			return
		}
	}
	if repair == x {
		return
	}
	key := values.ResultKey(x.ExecutionRecord, x.Slots[i])
	if repair.Closed() {
		owed.NoteLateSuccess(tx, repair, x, i, result)
		return
	}
	waiting := slices.IndexFunc(tx.Slots(repair), func(slot *orrerypb.SlotRecord) bool {
		return attempts.AwaitsFirstAttempt(slot) && values.ResultKey(repair.ExecutionRecord, slot) == key
	})
	if waiting < 0 {
		return
	}
	if owed.NoteLateSuccess(tx, repair, x, i, result) {
		attempts.Spare(tx, repair, waiting, x.Id, x.Slots[i].Member)
	} else {
		attempts.TakeOver(tx, repair, waiting, x.Id)
	}
	life.CloseIfDone(tx, repair)
}

// waitingRepair returns the repair that will run x again and has no slots yet, or nil. It looks
// past repairs that closed without running and were repaired in turn.
func waitingRepair(tx *txn.Tx, x *txn.Execution) *txn.Execution {
	repair := tx.Execution(x.RepairedBy)
	for repair != nil && repair.Closed() && !facts.HasSlots(repair.ExecutionRecord) {
		repair = tx.Execution(repair.RepairedBy)
	}
	if repair == nil || repair.Root != x.Root || facts.HasSlots(repair.ExecutionRecord) {
		return nil
	}
	return repair
}
