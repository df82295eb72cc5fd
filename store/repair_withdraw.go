package store

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A repair that has no member yet is withdrawn if the lost execution turns out to have succeeded, or to be running. It
// ends as skipped, and gives its place in the tree and in the booking back. If it has other items to run, it only
// leaves out the one that has succeeded.

// isWithdrawn reports whether an execution is a repair that has given way to its original.
func isWithdrawn(x *orrerypb.ExecutionRecord) bool { return x.Reason == string(orrery.ReasonResumed) }

// repairGivesWay reports whether an execution has no repair, or one that the member of a lost attempt makes needless:
// it still waits, has the same values, and only repeats what was lost on that member.
func (c *transaction) repairGivesWay(x *execution, a *orrerypb.AttemptRecord) bool {
	if x.RepairedBy == 0 {
		return true
	}
	repair := c.execution(x.RepairedBy)
	if repair == nil || repair.closed() || repair.Repairs != x.Id || hasStarted(repair.ExecutionRecord) ||
		!proto.Equal(repair.Given, x.Given) {
		return false
	}
	if repeatsOthers(c.slots(repair), repair.Rerun, x.Others) {
		return false
	}
	return !slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		last := lastAttempt(slot)
		mayReturn := last.GetOutcome() == uint32(orrery.OutcomeLost) && last.Result == nil && last.Member == a.Member
		return slot.Outcome != uint32(orrery.OutcomeSucceeded) && !mayReturn
	})
}

// repeatsOthers reports whether the slots or items of a repair include some that its original has not run itself.
func repeatsOthers(slots []*orrerypb.SlotRecord, rerun []*orrerypb.Item, others []*orrerypb.ItemRow) bool {
	isOther := func(item *orrerypb.Item) bool { return rowAt(others, item.GetIndex()) != nil }
	return slices.ContainsFunc(rerun, isOther) ||
		slices.ContainsFunc(slots, func(slot *orrerypb.SlotRecord) bool { return isOther(slot.Item) })
}

// withdrawRepair ends a repair that has not started. Its original must be open again, so that no other execution gets
// its turn, and its tree stays open.
func (c *transaction) withdrawRepair(repair, original *execution) {
	if key, b := c.bookingOf(repair); b != nil {
		c.reopenBooking(key, b, original)
	}
	c.closeWaiting(repair, orrery.OutcomeSkipped)
	if repair.Progress != nil {
		c.gather(repair)
	}
	c.skip(repair, orrery.ReasonResumed, original.Id)
}

// leaveOutOfRepair takes an item that has succeeded late out of the repair that waits to run it again, which hands on
// its results. A repair that has no other item succeeds.
func (c *transaction) leaveOutOfRepair(x *execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if !c.Has(feature.Resume) || !x.Progress.GetItems() {
		return
	}
	repair := c.waitingRepair(x)
	if repair == nil || repair.def.Job.Each.IsZero() {
		return
	}
	i := slices.IndexFunc(repair.Rerun, func(item *orrerypb.Item) bool { return item.Index == slot.Item.Index })
	row := rowAt(repair.Others, slot.Item.Index)
	if i < 0 && items.StateOf(row) != items.Lost {
		return
	}
	if i >= 0 {
		repair.Rerun = slices.Concat(repair.Rerun[:i], repair.Rerun[i+1:]) // an earlier repair may share the list
	}
	if row != nil {
		row.State = string(items.Succeeded)
	}
	carry(repair, KeyOf(x.ExecutionRecord, slot), result)
	plan := planRows(repair, repair.Others)
	if len(plan.items) > 0 {
		c.save(repair)
		return
	}
	repair.adopt(plan, false)
	c.closeWithoutSlots(repair)
}

// waitingRepair returns the repair that is to run an execution again with the same values and has no member yet, or
// nil. Repairs that have ended without running may lie between the two.
func (c *transaction) waitingRepair(x *execution) *execution {
	repair := c.execution(x.RepairedBy)
	for repair != nil && repair.closed() && !hasSlots(repair.ExecutionRecord) {
		repair = c.execution(repair.RepairedBy)
	}
	if repair == nil || repair.Root != x.Root || hasSlots(repair.ExecutionRecord) || !proto.Equal(repair.Given, x.Given) {
		return nil
	}
	return repair
}

// carry adds the results of an item to those that a repair hands on. Like a slot's, they are cut if there is no room.
func carry(repair *execution, key string, result *orrerypb.Result) {
	if len(result.Results) == 0 {
		return
	}
	values := proto.CloneOf(&orrerypb.Values{Plain: result.Results, Sealed: result.Handed.GetSealed()})
	size := proto.Size(values)
	all := map[string]*orrerypb.Values{} // an earlier repair may share the map
	for other, carried := range repair.Carried {
		all[other] = carried
		size += proto.Size(carried)
	}
	all[key] = ifElse(size <= maxResultBytes, values, &orrerypb.Values{})
	repair.Carried = all
	repair.ByMember = true
}
