package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// planChosen returns the plan of a manual run for some items or members. Those of a list in the job's definition keep
// their positions. Any other list consists of the names. Without names, the plan is empty.
func planChosen(tx *txn.Tx, job *orrery.Job, names []string) (chains.ItemPlan, error) {
	if len(names) == 0 {
		return chains.ItemPlan{}, nil
	}
	onAll := job.Placement(tx.State.Config()).Targets == orrery.TargetsAll && tx.Has(feature.LeftOut)
	if !job.FansOut() && !onAll {
		return chains.ItemPlan{}, orrery.Invalidf(
			"it has no items, as it has none of each, parallel and stop_after, and does not run on all members")
	}
	each := job.Each
	if each.IsZero() || each.From != "" {
		each.From = ""
		each.List = withoutRepeats(names)
	}
	texts, err := each.Items(nil, nil)
	if err != nil {
		return chains.ItemPlan{}, err
	}
	var all []*orrerypb.ItemRow
	for i, text := range texts {
		all = append(all, &orrerypb.ItemRow{Index: uint32(i), Text: text})
	}
	rows, err := items.FindAll(all, names)
	plan := chains.ItemPlan{Total: len(texts), ByIndex: !orrery.KeyedByText(texts)}
	for _, row := range rows {
		plan.Items = append(plan.Items, &orrerypb.Item{Index: row.Index, Text: row.Text})
	}
	return plan, err
}

// withoutRepeats returns the first of each name, in the given order.
func withoutRepeats(names []string) (distinct []string) {
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			distinct = append(distinct, name)
		}
		seen[name] = true
	}
	return distinct
}

// choose limits a new execution to the items of such a plan.
func choose(x *txn.Execution, plan chains.ItemPlan) {
	x.Chosen = true
	x.PartOfList = true
	x.Rerun = plan.Items
	x.Total = uint32(plan.Total)
	if !x.Def.Job.Each.IsZero() {
		x.ByIndex = plan.ByIndex
		return
	}
	for _, item := range x.Rerun {
		x.Members = append(x.Members, item.Text)
		item.Text = ""
	}
}
