package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A job can follow the items of its parent. It runs those that have succeeded there, and awaits the others, so it ends
// as incomplete. When a repair of the parent brings more, the state itself repairs it for those: that is a follow-up.
// So a job has at most one open execution in a tree, and everything that knows repairs knows follow-ups.
//
//	extract  a ✓  b ✗ ────────── a person's retry: b ✓
//	load          a ✓, b awaited ───────────────────── follow-up: b ✓
//	report                                                            runs once

// meets reports whether the ends of the jobs that a job needs meet one of those needs. For a job that follows items, it
// is enough that one has succeeded.
func meets(job *orrery.Job, need orrery.Need, parents []*orrerypb.Parent) bool {
	followed := values.FollowedParent(job, parents)
	return slices.ContainsFunc(parents, func(p *orrerypb.Parent) bool {
		bringsItems := p == followed && facts.IsFailure(p.Outcome) && p.RowsDone > 0
		return p.Job == need.Job && (need.On.Matches(orrery.Outcome(p.Outcome)) || bringsItems)
	})
}

// latestTable returns the table of the latest end of a parent's job in a tree, or nil.
func latestTable(tx *txn.Tx, tree *orrerypb.TreeRecord, parent *orrerypb.Parent) *orrerypb.ItemTable {
	return tableOf(tx.KV, tree, cmp.Or(facts.ParentNamed(tree.GetEnded(), parent.Job), parent))
}

// sourceIn returns the row of an item in a table, or nil. table may be nil.
func sourceIn(table *orrerypb.ItemTable, index uint32, text string) *orrerypb.ItemRow {
	if row := RowAt(table.GetRows(), index); row.GetText() == text {
		return row
	}
	return nil
}

// planFollowed is [PlanItems] for an execution that follows a parent.
func planFollowed(tx *txn.Tx, x *txn.Execution, parent *orrerypb.Parent) (ItemPlan, error) {
	table := latestTable(tx, load.Tree(tx.KV, x.Root), parent)
	if table == nil {
		return ItemPlan{}, tableGone(parent)
	}
	plan := PlanRows(x, items.Rows(x.ExecutionRecord))
	if !HasList(x) {
		plan = planTable(table)
	}
	wanted := plan.Items
	plan.Items = nil
	for _, item := range wanted {
		source := sourceIn(table, item.Index, item.Text)
		if state := items.StateOf(source); source != nil && !state.GoesOn() {
			state = pick.If(state == items.Skipped, items.Skipped, items.Awaited)
			plan.Others = append(plan.Others, &orrerypb.ItemRow{Index: item.Index, Text: item.Text, State: string(state)})
			continue
		}
		item.Source = receiveRow(tx, x, source, table.Scope)
		if x.Def.Job.MemberOf == parent.Job {
			item.Home = source.GetMember()
		}
		plan.Items = append(plan.Items, item)
	}
	items.Sort(plan.Others)
	return plan, nil
}

// planTable returns a plan with all items of a table. No job runs after the members that were away.
func planTable(table *orrerypb.ItemTable) ItemPlan {
	plan := ItemPlan{Total: int(table.Total), ByIndex: table.ByIndex}
	for _, row := range table.Rows {
		if items.StateOf(row) != items.Away {
			plan.Items = append(plan.Items, &orrerypb.Item{Index: row.Index, Text: row.Text})
			plan.Total = max(plan.Total, int(row.Index)+1)
		}
	}
	return plan
}

// receiveRow returns what an execution gets of an item's row from a scope. row is nil if an edit has changed the list.
func receiveRow(tx *txn.Tx, x *txn.Execution, row *orrerypb.ItemRow, scope string) *orrerypb.ItemRow {
	source := &orrerypb.ItemRow{Execution: row.GetExecution(), ExitCode: row.GetExitCode()}
	if len(x.Def.Job.Params) > 0 {
		source.Results = FromScope(tx, asJob(x), row.GetResults(), scope)
		source.ResultsCut = row.GetResultsCut()
	}
	return source
}

// StillAwaited returns those among some rows of a closed execution that cannot run yet, and the end that they await.
// That is nil if its job follows no items now.
func StillAwaited(
	tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, rows []*orrerypb.ItemRow,
) ([]*orrerypb.ItemRow, *orrerypb.Parent) {
	j := tx.Job(x.Uid)
	parent := values.FollowedParent(&j.Def.Job, ParentsByCurrentName(tx, j, x.Parents))
	if parent == nil {
		return nil, nil
	}
	table := latestTable(tx, tree, parent)
	awaited := slices.DeleteFunc(items.Filter(rows, items.Awaited.Is), func(row *orrerypb.ItemRow) bool {
		return items.StateOf(sourceIn(table, row.Index, row.Text)).Settled()
	})
	return awaited, cmp.Or(facts.ParentNamed(tree.GetEnded(), parent.Job), parent)
}

// NextToFollowUp returns an execution in a tree that needs a follow-up after the end of another, or nil. A restore
// makes none: it repeats those that it knows of.
func NextToFollowUp(tx *txn.Tx, tree *orrerypb.TreeRecord, ended *txn.Execution) *txn.Execution {
	j := tx.Job(ended.Uid)
	if len(tree.GetTables()) == 0 || !items.HasRows(ended.ExecutionRecord) {
		return nil
	}
	if j == nil || j.Deleted || tx.Restoring || tx.Knob("forget-follow-up") {
		return nil
	}
	broken := history.BrokenIn(tx, tree)
	for _, uid := range append([]uint64{j.Uid}, owed.FollowersOf(tx, j)...) {
		for _, x := range broken {
			if x.Uid == uid && needsFollowUp(tx, tree, x) {
				return x
			}
		}
	}
	return nil
}

// needsFollowUp reports whether items have arrived for a closed execution. What a person or stop_after has stopped
// stays so until a person retries it.
func needsFollowUp(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) bool {
	if x.Progress.GetAwaited() == 0 || x.Progress.Stopped || !facts.IsFailure(x.Outcome) {
		return false
	}
	awaited, parent := StillAwaited(tx, tree, x, x.Others)
	return parent != nil && len(awaited) < int(x.Progress.Awaited)
}

// LeaveArrivals notes the items of a follow-up that ends before its start as not started. They then need a retry, so no
// other follow-up runs what a person has cancelled or rejected.
func LeaveArrivals(tx *txn.Tx, x *txn.Execution, reason orrery.Reason) {
	if !x.FollowUp || x.Progress != nil || reason == orrery.ReasonResumed || tx.Restoring {
		return
	}
	plan, _ := PlanItems(tx, x) // with an error, it had none
	for _, item := range plan.Items {
		if row := RowAt(x.Others, item.Index); row != nil {
			row.State = string(items.NotStarted)
		}
	}
}
