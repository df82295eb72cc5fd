package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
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

// A child can follow the items of its parent: it runs each item that has succeeded in the parent. The remaining items
// are called awaited, and make the child's execution end as incomplete. When a repair of the parent succeeds for
// awaited items, the store repairs the child for those items automatically. Such a repair is a follow-up.
//
//	extract  a ✓  b ✗ ────────── a person's retry: b ✓
//	load          a ✓, b awaited ───────────────────── follow-up: b ✓
//	report                                                            runs once
//
// Because a follow-up is an ordinary repair, a job has at most one open execution in a tree, and all code that handles
// repairs handles follow-ups too.

// NextToFollowUp returns a closed execution in the tree that needs a follow-up now that the execution ended has closed,
// or nil if there is none. tree may be nil. During a restore the result is always nil, because a restore only replays
// the follow-ups that are known to have happened.
func NextToFollowUp(tx *txn.Tx, tree *orrerypb.TreeRecord, ended *txn.Execution) *txn.Execution {
	j := tx.Job(ended.Uid)
	if len(tree.GetTables()) == 0 || !items.HasRows(ended.ExecutionRecord) {
		return nil
	}
	if j == nil || j.Deleted || tx.Restoring || tx.Knob("forget-follow-up") {
		return nil
	}
	broken := history.BrokenIn(tx, tree)
	// The job of ended is a candidate itself: more items may have succeeded in its parent while ended was running.
	for _, uid := range append([]uint64{j.Uid}, owed.FollowersOf(tx, j)...) {
		for _, x := range broken {
			if x.Uid == uid && needsFollowUp(tx, tree, x) {
				return x
			}
		}
	}
	return nil
}

// needsFollowUp reports whether the parent has settled some of the items that the closed execution x awaits. An
// execution that a user has cancelled, or that stop_after has stopped, gets no follow-up: a user must retry it. A cancel
// of the parent's repair stops the chain too, until the next repair. Nor is there a follow-up once an earlier job has been
// redone, because the job of x then runs anew for all items.
func needsFollowUp(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) bool {
	if x.Progress.GetAwaited() == 0 || x.Progress.Stopped || !facts.IsFailure(x.Outcome) {
		return false
	}
	awaited, parent := StillAwaited(tx, tree, x, x.Others)
	if parent.GetOutcome() == uint32(execution.OutcomeCancelled) {
		return false
	}
	if parent == nil || len(awaited) >= int(x.Progress.Awaited) {
		return false
	}
	return latestRedoBefore(tx, tx.Job(x.Uid), x.Root) <= x.Parent
}

// StillAwaited filters rows, which are item rows of the closed execution x, down to the awaited items that the parent
// job has still not settled (by a success, a mark as done or a skip). It also returns the parent job's latest end. Both
// results are nil if the job of x does not follow a parent's items now. tree may be nil.
func StillAwaited(
	tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, rows []*orrerypb.ItemRow,
) ([]*orrerypb.ItemRow, *orrerypb.Parent) {
	j := tx.Job(x.Uid)
	parent := values.FollowedParent(&j.Def.Job, ParentsByCurrentName(tx, j, x.Parents))
	if parent == nil {
		return nil, nil
	}
	table := latestTable(tx.KV, tree, parent)
	awaited := slices.DeleteFunc(items.Filter(rows, items.Awaited.Is), func(row *orrerypb.ItemRow) bool {
		return items.StateOf(items.Match(table.GetRows(), row.Index, row.Text)).Settled()
	})
	return awaited, cmp.Or(facts.ParentNamed(tree.GetEnded(), parent.Job), parent)
}

// AbandonFollowUp handles a follow-up x that closes, for the given reason, before it has started. The items that x
// would have run change from awaited to not started, so they need a manual retry. Otherwise the next follow-up would
// run items that a user has just cancelled or rejected.
//
// It does nothing for other executions, for a follow-up that is withdrawn because the original execution has resumed,
// or during a restore.
func AbandonFollowUp(tx *txn.Tx, x *txn.Execution, reason execution.Reason) {
	if !x.FollowUp || x.Progress != nil || reason == execution.ReasonResumed || tx.Restoring {
		return
	}
	plan, _ := PlanItems(tx, x) // if planning fails, x had no items to run
	for _, item := range plan.Items {
		if row := items.RowAt(x.Others, item.Index); row != nil {
			row.State = string(items.NotStarted)
		}
	}
}

// planFollowed returns the plan for an execution that follows the items of parent. An item that has succeeded or was
// marked as done in the parent gets a slot. An item that was skipped in the parent is skipped here too, and the
// parent's other items are awaited. An item that has passed both jobs in another chain does not run again. It fails if
// the parent's item table is gone.
func planFollowed(q txn.Query, x *txn.Execution, parent *orrerypb.Parent) (ItemPlan, error) {
	table := latestTable(q.KV, load.Tree(q.KV, x.Root), parent)
	if table == nil {
		return ItemPlan{}, errTableGone(parent)
	}
	plan := PlanRows(x, items.Rows(x.ExecutionRecord))
	if !HasList(x) {
		plan = planTable(table)
	}
	wanted := plan.Items
	plan.Items = nil
	elsewhere := otherChains{}
	for _, item := range wanted {
		source := items.Match(table.GetRows(), item.Index, item.Text)
		if state := items.StateOf(source); source != nil && !state.GoesOn() {
			state = pick.If(state == items.Skipped, items.Skipped, items.Awaited)
			row := &orrerypb.ItemRow{Index: item.Index, Text: item.Text, State: string(state)}
			plan.Others = append(plan.Others, row)
			continue
		}
		if passed := elsewhere.passedItem(q, x, source); passed.row != nil {
			plan.carry(item, passed)
			continue
		}
		item.Source = receiveRow(q.State, x, source, table.Scope)
		if x.Def.Job.MemberOf == parent.Job {
			item.Home = source.GetMember()
		}
		plan.Items = append(plan.Items, item)
	}
	items.Sort(plan.Others)
	return plan, nil
}

// planTable returns a plan that runs every item of a parent's table, except for the members that were away when the
// parent's roll started.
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

// receiveRow returns what one item of x receives from the same item's row in the parent: the execution id, the exit
// code, the other chain that has done the item if there is one and, if the job of x has parameters, the results. scope
// is the parent's scope, which decides whether secret results pass. row is nil if the parent has no such item, because
// an edit has changed the list.
func receiveRow(s *txn.State, x *txn.Execution, row *orrerypb.ItemRow, scope string) *orrerypb.ItemRow {
	source := &orrerypb.ItemRow{Execution: row.GetExecution(), ExitCode: row.GetExitCode(), Root: row.GetRoot()}
	if len(x.Def.Job.Params) > 0 {
		source.Results = ValuesFromScope(s, jobAsSeenBy(x), row.GetResults(), scope)
		source.ResultsCut = row.GetResultsCut()
	}
	return source
}
