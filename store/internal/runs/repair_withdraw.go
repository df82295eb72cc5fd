package runs

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A repair that has no member yet is withdrawn if the lost execution turns out to have succeeded, or to be running. It
// ends as skipped, and gives its place in the tree and in the booking back. If it has other items to run, it only
// leaves out the one that has succeeded.

// repairGivesWay reports whether an execution has no repair, or one that the member of a lost attempt makes needless:
// it still waits, has the same values, and only repeats what was lost on that member.
func repairGivesWay(tx *txn.Tx, x *txn.Execution, a *orrerypb.AttemptRecord) bool {
	if x.RepairedBy == 0 {
		return true
	}
	repair := tx.Execution(x.RepairedBy)
	if repair == nil || repair.Closed() || repair.Repairs != x.Id || facts.HasStarted(repair.ExecutionRecord) ||
		!proto.Equal(repair.Given, x.Given) {
		return false
	}
	if repeatsOthers(tx.Slots(repair), repair.Rerun, x.Others) {
		return false
	}
	return !slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		last := facts.LastAttempt(slot)
		mayReturn := last.GetOutcome() == uint32(orrery.OutcomeLost) && last.Result == nil && last.Member == a.Member
		return slot.Outcome != uint32(orrery.OutcomeSucceeded) && !mayReturn
	})
}

// repeatsOthers reports whether the slots or items of a repair include some that its original has not run itself.
func repeatsOthers(slots []*orrerypb.SlotRecord, rerun []*orrerypb.Item, others []*orrerypb.ItemRow) bool {
	isOther := func(item *orrerypb.Item) bool { return chains.RowAt(others, item.GetIndex()) != nil }
	return slices.ContainsFunc(rerun, isOther) ||
		slices.ContainsFunc(slots, func(slot *orrerypb.SlotRecord) bool { return isOther(slot.Item) })
}

// withdrawRepair ends a repair that has not started. Its original must be open again, so that no other execution gets
// its turn, and its tree stays open.
func withdrawRepair(tx *txn.Tx, repair, original *txn.Execution) {
	if key, b := bookings.OfRun(tx, repair); b != nil {
		bookings.Reopen(tx, key, b, original)
	}
	attempts.CloseWaiting(tx, repair, orrery.OutcomeSkipped)
	if repair.Progress != nil {
		tx.Gather(repair)
	}
	life.Skip(tx, repair, orrery.ReasonResumed, original.Id)
}

// leaveOutOfRepair takes an item that has succeeded late out of the repair that waits to run it again, which hands on
// its results. A repair that has no other item succeeds.
func leaveOutOfRepair(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if !tx.Has(feature.Resume) || !x.Progress.GetItems() {
		return
	}
	repair := waitingRepair(tx, x)
	if repair == nil || repair.Def.Job.Each.IsZero() {
		return
	}
	i := slices.IndexFunc(repair.Rerun, func(item *orrerypb.Item) bool { return item.Index == slot.Item.Index })
	row := chains.RowAt(repair.Others, slot.Item.Index)
	if i < 0 && items.StateOf(row) != items.Lost {
		return
	}
	if i >= 0 {
		repair.Rerun = slices.Concat(repair.Rerun[:i], repair.Rerun[i+1:]) // an earlier repair may share the list
	}
	if row != nil {
		row.State = string(items.Succeeded)
	}
	carry(repair, values.ResultKey(x.ExecutionRecord, slot), result)
	plan := chains.PlanRows(repair, repair.Others)
	if len(plan.Items) > 0 {
		tx.Save(repair)
		return
	}
	attempts.Adopt(repair, plan, false)
	life.CloseWithoutSlots(tx, repair)
}

// waitingRepair returns the repair that is to run an execution again with the same values and has no member yet, or
// nil. Repairs that have ended without running may lie between the two.
func waitingRepair(tx *txn.Tx, x *txn.Execution) *txn.Execution {
	repair := tx.Execution(x.RepairedBy)
	for repair != nil && repair.Closed() && !facts.HasSlots(repair.ExecutionRecord) {
		repair = tx.Execution(repair.RepairedBy)
	}
	if repair == nil || repair.Root != x.Root || facts.HasSlots(repair.ExecutionRecord) || !proto.Equal(repair.Given, x.Given) {
		return nil
	}
	return repair
}

// carry adds the results of an item to those that a repair hands on. Like a slot's, they are cut if there is no room.
func carry(repair *txn.Execution, key string, result *orrerypb.Result) {
	if len(result.Results) == 0 {
		return
	}
	results := proto.CloneOf(&orrerypb.Values{Plain: result.Results, Sealed: result.Handed.GetSealed()})
	size := proto.Size(results)
	all := map[string]*orrerypb.Values{} // an earlier repair may share the map
	for other, carried := range repair.Carried {
		all[other] = carried
		size += proto.Size(carried)
	}
	all[key] = pick.If(size <= values.MaxResultBytes, results, &orrerypb.Values{})
	repair.Carried = all
	repair.ByMember = true
}
