package store

import (
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// planChosen returns the plan of a manual run for some items or members. Those of a list in the job's definition keep
// their positions. Any other list consists of the names. Without names, the plan is empty.
func (c *transaction) planChosen(job *orrery.Job, names []string) (itemPlan, error) {
	if len(names) == 0 {
		return itemPlan{}, nil
	}
	onAll := job.Placement(c.s.Config()).Targets == orrery.TargetsAll && c.Has(feature.LeftOut)
	if !job.FansOut() && !onAll {
		return itemPlan{}, orrery.Invalidf(
			"it has no items, as it has none of each, parallel and stop_after, and does not run on all members")
	}
	each := job.Each
	if each.IsZero() || each.From != "" {
		each.From = ""
		each.List = withoutRepeats(names)
	}
	texts, err := each.Items(nil, nil)
	if err != nil {
		return itemPlan{}, err
	}
	var all []*orrerypb.ItemRow
	for i, text := range texts {
		all = append(all, &orrerypb.ItemRow{Index: uint32(i), Text: text})
	}
	rows, err := items.FindAll(all, names)
	plan := itemPlan{total: len(texts), byIndex: !orrery.KeyedByText(texts)}
	for _, row := range rows {
		plan.items = append(plan.items, &orrerypb.Item{Index: row.Index, Text: row.Text})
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
func (x *execution) choose(plan itemPlan) {
	x.Chosen = true
	x.PartOfList = true
	x.Rerun = plan.items
	x.Total = uint32(plan.total)
	if !x.def.Job.Each.IsZero() {
		x.ByIndex = plan.byIndex
		return
	}
	for _, item := range x.Rerun {
		x.Members = append(x.Members, item.Text)
		item.Text = ""
	}
}

// chosenWork describes the items that a person has chosen for a new run, for its subject. It is nil without a choice.
func chosenWork(x *execution) []byte {
	if !x.PartOfList {
		return nil
	}
	names := slices.Clone(x.Members)
	for _, item := range x.Rerun {
		names = append(names, item.Text)
	}
	return fmt.Appendf(nil, "%x;", distinctNames(names))
}

// aboutItems names chosen items in the audit log. It is "" for none.
func aboutItems(names []string) string {
	const shown = 10
	var short []string
	for _, name := range names[:min(len(names), shown)] {
		short = append(short, fmt.Sprintf("item %.100s", name))
	}
	if len(names) > shown {
		short = append(short, fmt.Sprintf("and %d more", len(names)-shown))
	}
	return strings.Join(short, ", ")
}
