package chains

import (
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// ItemPlan says which items an execution would run if it started now. Until the execution has slots, edits of the job
// and repairs of its parents can change the plan.
type ItemPlan struct {
	Items   []*orrerypb.Item    // the items that get a slot, ordered by index
	Others  []*orrerypb.ItemRow // the run's other items, such as those that have succeeded already
	Total   int                 // the length of the list in the run's first execution
	ByIndex bool                // results are keyed by index, because the items' texts are unfit as keys

	// Carried has the results of those Others that have passed the job in another chain, by [items.Key].
	Carried map[string]*orrerypb.Values
}

// PlanItems returns the plan for x, whose job has the key each. The items come from the first source that applies: the
// parent whose items the job follows, the list that x carries (see [HasList]), or the job's each. PlanItems does not
// change x. The error tells the user what is wrong with the parameters or with the list.
func PlanItems(tx *txn.Tx, x *txn.Execution) (ItemPlan, error) {
	return PreviewItems(txn.Query{State: tx.State, KV: tx.KV}, x)
}

// PreviewItems is [PlanItems] for a query. It does not check the reader's rights.
func PreviewItems(q txn.Query, x *txn.Execution) (ItemPlan, error) {
	j := &x.Def.Job
	resolved, err := values.Of(j, x.ExecutionRecord)
	if err != nil {
		return ItemPlan{}, err
	}
	if parent := values.FollowedParent(j, x.Parents); parent != nil {
		return planFollowed(q, x, parent)
	}
	if HasList(x) {
		return PlanRows(x, items.Rows(x.ExecutionRecord)), nil
	}
	texts, err := j.Each.Items(resolved, values.NeededParents(j, x.ExecutionRecord))
	plan := ItemPlan{Total: len(texts), ByIndex: !job.KeyedByText(texts)}
	for i, text := range texts {
		plan.Items = append(plan.Items, &orrerypb.Item{Index: uint32(i), Text: text})
	}
	for _, root := range x.ItemRuns {
		plan.leaveOut(passedIn(q, x, root))
	}
	return plan, err
}

// HasList reports whether x, which has no slots yet, already carries its list of items or members: either it has taken
// the list over from an earlier execution, or a user has chosen the items.
func HasList(x *txn.Execution) bool { return len(x.Rerun)+len(x.Others) > 0 }

// PlanRows divides rows, the item rows of the run of x, into the items that x runs and the others. x runs the items in
// x.Rerun and, unless a user has chosen those, also the items that were waiting for a success in the parent job. If
// rows is empty, the plan has exactly the items in x.Rerun.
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
