package chains

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// ItemPlan is what an execution without slots would run if it started now.
type ItemPlan struct {
	Items   []*orrerypb.Item    // that get a slot, by index
	Others  []*orrerypb.ItemRow // the rest of its run
	Total   int                 // the length of the list in the first run
	ByIndex bool
}

// PlanItems returns the plan for an execution of a job with each. The error says what is wrong with its values or its
// list.
func PlanItems(tx *txn.Tx, x *txn.Execution) (ItemPlan, error) {
	job := &x.Def.Job
	resolved, err := values.Of(job, x.ExecutionRecord)
	if err != nil {
		return ItemPlan{}, err
	}
	if parent := values.FollowedParent(job, x.Parents); parent != nil {
		return planFollowed(tx, x, parent)
	}
	if HasList(x) {
		return PlanRows(x, items.Rows(x.ExecutionRecord)), nil
	}
	texts, err := job.Each.Items(resolved, values.NeededParents(job, x.ExecutionRecord))
	plan := ItemPlan{Total: len(texts), ByIndex: !orrery.KeyedByText(texts)}
	for i, text := range texts {
		plan.Items = append(plan.Items, &orrerypb.Item{Index: uint32(i), Text: text})
	}
	return plan, err
}

// HasList reports whether an execution without slots has its items from an earlier one, or from a person.
func HasList(x *txn.Execution) bool { return len(x.Rerun)+len(x.Others) > 0 }

// PlanRows returns the plan for the items that an execution was asked to run, among the rows of its run. Items that are
// awaited join them, unless a person has chosen others.
func PlanRows(x *txn.Execution, rows []*orrerypb.ItemRow) ItemPlan {
	plan := ItemPlan{Total: int(x.Total), ByIndex: x.ByIndex}
	asked := map[uint32]bool{}
	for _, item := range x.Rerun {
		asked[item.Index] = true
		if len(rows) == 0 {
			plan.Items = append(plan.Items, &orrerypb.Item{Index: item.Index, Text: item.Text})
		}
	}
	for _, row := range rows {
		if asked[row.Index] || (items.StateOf(row) == items.Awaited && !x.Chosen) {
			plan.Items = append(plan.Items, &orrerypb.Item{Index: row.Index, Text: row.Text})
		} else {
			plan.Others = append(plan.Others, row)
		}
	}
	return plan
}
