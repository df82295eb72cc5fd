package attempts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// createWaitingSlots creates the slots of a fan-out, all of them waiting: one for each item if the job has each, and
// otherwise one for each of members. away lists the members that are absent when a new roll starts.
func createWaitingSlots(tx *txn.Tx, x *txn.Execution, members, away []string) {
	var slots []*orrerypb.SlotRecord
	if x.Def.Job.Each.IsZero() {
		for i, member := range members {
			slots = append(slots, &orrerypb.SlotRecord{
				Member: member,
				Item:   cmp.Or(rerunAt(x, i), &orrerypb.Item{Index: uint32(i)}),
			})
		}
		AdoptPlan(x, planRoll(x, len(members), away), true)
	} else {
		plan, _ := chains.PlanItems(tx, x) // EndsUnstarted has ruled out an error
		for _, item := range plan.Items {
			slots = append(slots, &orrerypb.SlotRecord{Item: item})
		}
		AdoptPlan(x, plan, false)
	}
	setWindow(tx, x)
	// The results that a repair takes over from earlier executions count toward the limit on the size of results.
	for _, carried := range x.Carried {
		x.Progress.ResultBytes += uint64(len(records.Encode(carried)))
	}
	tx.CreateSlotRecords(x, slots)
}

// planRoll returns the plan of a roll with the given number of slots. Each member in away gets a row instead of a slot,
// and is numbered after all other members.
func planRoll(x *txn.Execution, slots int, away []string) chains.ItemPlan {
	plan := chains.PlanRows(x, x.Others)
	plan.Total = cmp.Or(plan.Total, slots)
	for i, member := range away {
		row := &orrerypb.ItemRow{Index: uint32(plan.Total + i), Text: member, State: string(items.Away)}
		plan.Others = append(plan.Others, row)
	}
	return plan
}

// AdoptPlan prepares an execution without slots for a plan: it stores the size of the whole list and the rows of the
// items that the execution will not run, and creates the Progress. It creates no slots. ofMembers says that the plan
// lists members instead of items.
func AdoptPlan(x *txn.Execution, plan chains.ItemPlan, ofMembers bool) {
	x.Rerun = nil
	x.Others = plan.Others
	x.OfMembers = ofMembers && len(plan.Others) > 0
	x.Total = uint32(plan.Total)
	x.ByIndex = plan.ByIndex
	chains.CarryResults(x, plan.Carried)
	x.Progress = &orrerypb.Progress{Items: !ofMembers}
	items.CountOthers(x.Progress, x.Others)
}

// rerunAt returns which item or member of the original execution a slot of a repair runs again, or nil if the execution
// has no such entry. For example, slot 0 of a repair may stand for the third member of a roll.
func rerunAt(x *txn.Execution, slot int) *orrerypb.Item {
	if slot < len(x.Rerun) {
		return x.Rerun[slot]
	}
	return nil
}

// EndsUnstarted reports whether an execution must end without any attempt, because its list of items is empty or
// invalid, or because [CheckHome] fails.
func EndsUnstarted(tx *txn.Tx, x *txn.Execution) bool {
	if CheckHome(x) != nil {
		return true
	}
	if x.Def.Job.Each.IsZero() {
		return false
	}
	plan, err := chains.PlanItems(tx, x)
	return err != nil || len(plan.Items) == 0
}

// CheckHome returns an error with code Invalid if the home of an execution is ambiguous. A job with member_of runs on
// the member where its parent ran, which is called its home. A parent that ran on several members gives no single home,
// unless the job follows the parent item by item.
func CheckHome(x *txn.Execution) error {
	if host, byItem := chains.HostOf(x); len(host.GetRanOn()) > 1 && !byItem {
		return check.Invalidf(
			"member_of: %s %d ran on several members, such as %s and %s; keep it on one, or follow its items with each",
			host.Job, host.Execution, host.RanOn[0], host.RanOn[1])
	}
	return nil
}

// firstSlotFor returns the index of the first slot of a new fan-out whose item may run on a member. If the items are
// bound to homes by member_of, the member must be the home of at least one item.
func firstSlotFor(tx *txn.Tx, x *txn.Execution, member string) int {
	return slices.IndexFunc(tx.Slots(x), func(slot *orrerypb.SlotRecord) bool {
		return slot.Item.Home == "" || slot.Item.Home == member
	})
}
