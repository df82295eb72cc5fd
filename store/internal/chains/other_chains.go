package chains

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// An item that another chain has done continues in that chain. When the first chain is repaired, its later jobs take
// over the item's successes and results from there, so a job that collects all items still gets the whole list.
//
//	first chain   extract  a ✗  b ✗ ──────────────────── retry: b ✓ ── load  b ✓, a from the second chain
//	second chain              extract  a ✓ ── load  a ✓

// AwaitsOtherChain reports whether x, which has no slots, must not get its turn yet: its parent has taken items over
// from another chain, whose execution of the same job has its turn, or is about to be created. Only the end of that
// execution shows which of these items x still has to run. An execution that waits itself holds up nobody, so two chains
// never wait for each other.
func AwaitsOtherChain(tx *txn.Tx, x *txn.Execution) bool {
	if len(x.Parents) == 0 || x.Redoes || x.Backfill != 0 {
		return false
	}
	j := tx.Job(x.Uid)
	parent := values.FollowedParent(&x.Def.Job, x.Parents)
	if parent == nil || (j.Open == j.Waiting && j.Outbox == 0) {
		return false
	}
	roots := map[uint64]bool{}
	for _, row := range latestTable(tx.KV, load.Tree(tx.KV, x.Root), parent).GetRows() {
		if row.Root != 0 && row.Root != x.Root {
			roots[row.Root] = true
		}
	}
	if len(roots) == 0 {
		return false
	}
	isComing := func(row *orrerypb.OutboxRow) bool { return roots[row.Root] }
	if j.Outbox > 0 && slices.ContainsFunc(load.ChainOutboxOf(tx.KV, j.Uid), isComing) {
		return true
	}
	return slices.ContainsFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		other := tx.Execution(id)
		return roots[other.Root] && !facts.WaitsInLane(other.ExecutionRecord)
	})
}

// ShortenRepair takes the items or members that other chains have done out of the repair of old, if that repair has no
// slots yet. That includes the items that a follow-up takes from its parent. A repair that has nothing left still takes
// its turn, and then continues its chain.
func ShortenRepair(tx *txn.Tx, old *txn.Execution) {
	x := tx.Execution(old.RepairedBy)
	if x == nil || x.Closed() || facts.HasSlots(x.ExecutionRecord) || x.Redoes {
		return
	}
	toRerun := map[uint32]bool{}
	for _, item := range x.Rerun {
		toRerun[item.Index] = true
	}
	plan := ItemPlan{ByIndex: x.ByIndex}
	doneIndexes, doneTexts := map[uint32]bool{}, map[string]bool{}
	for _, done := range old.DoneElsewhere {
		if toRerun[done.Index] || items.StateOf(items.RowAt(x.Others, done.Index)) == items.Awaited {
			item := &orrerypb.Item{Index: done.Index, Text: done.Text}
			plan.carry(item, passedItem{done, old.Carried[items.Key(old.ExecutionRecord, done)]})
			doneIndexes[done.Index] = true
			doneTexts[done.Text] = true
		}
	}
	// An earlier repair may share the lists.
	x.Rerun = slices.DeleteFunc(slices.Clone(x.Rerun), func(item *orrerypb.Item) bool { return doneIndexes[item.Index] })
	x.Members = slices.DeleteFunc(slices.Clone(x.Members), func(member string) bool { return doneTexts[member] })
	x.Others = slices.DeleteFunc(slices.Clone(x.Others), func(row *orrerypb.ItemRow) bool { return doneIndexes[row.Index] })
	x.Others = append(x.Others, plan.Others...)
	items.Sort(x.Others)
	CarryResults(x, plan.Carried)
	tx.SaveExecution(x)
}

// IsEmptiedRoll reports whether x, which has no slots, is the repair of a roll that [ShortenRepair] has left no member.
func IsEmptiedRoll(x *txn.Execution) bool {
	isFromOtherChain := func(row *orrerypb.ItemRow) bool { return row.Root != 0 }
	return x.OfMembers && len(x.Members) == 0 && slices.ContainsFunc(x.Others, isFromOtherChain)
}

// passedItem is the success of an item in another chain. The zero value stands for no success.
type passedItem struct {
	row     *orrerypb.ItemRow
	results *orrerypb.Values // may be nil
}

// otherChains caches the items that one job has done in other chains, by root and by text.
type otherChains map[uint64]map[string]passedItem

// passedItem returns the success of the job of x for an item, in the other chain in which the parent job has done that
// item. source is the parent's row, and may be nil. An item that a person wants x to run again has no such success.
func (c otherChains) passedItem(q txn.Query, x *txn.Execution, source *orrerypb.ItemRow) passedItem {
	root := source.GetRoot()
	isItem := func(item *orrerypb.Item) bool { return item.Index == source.Index }
	if root == 0 || x.Redoes || slices.ContainsFunc(x.Rerun, isItem) {
		return passedItem{}
	}
	if c[root] == nil {
		c[root] = passedIn(q, x, root)
	}
	return c[root][source.Text]
}

// passedIn returns the items that the job of x has done in the chain of root, by their texts. It reads the latest end
// that the history has, which describes the whole run.
func passedIn(q txn.Query, x *txn.Execution, root uint64) map[string]passedItem {
	all := map[string]passedItem{}
	ids := slices.DeleteFunc(load.AllClosedIDs(q.KV, x.Uid), func(id uint64) bool { return id < root })
	slices.Sort(ids)
	for _, id := range slices.Backward(ids) {
		other := load.Execution(q.KV, id)
		if other.GetRoot() != root || other.Outcome == 0 || other.Scope != x.Scope || !facts.CountsInChain(other) {
			continue
		}
		results := values.ResultsByKey(other)
		for _, row := range items.Filter(items.CurrentRows(other), items.State.GoesOn) {
			row.Root = root
			all[row.Text] = passedItem{row, results[items.Key(other, row)]}
		}
		break
	}
	return all
}

// leaveOut takes the items that another chain has done out of the plan. If a list has an item twice, one is left.
func (plan *ItemPlan) leaveOut(done map[string]passedItem) {
	wanted := plan.Items
	plan.Items = nil
	for _, item := range wanted {
		if passed := done[item.Text]; passed.row != nil {
			plan.carry(item, passed)
			delete(done, item.Text)
		} else {
			plan.Items = append(plan.Items, item)
		}
	}
	items.Sort(plan.Others)
}

// carry adds an item that another chain has done to the plan's other items. The caller sorts those.
func (plan *ItemPlan) carry(item *orrerypb.Item, passed passedItem) {
	done := passed.row
	row := &orrerypb.ItemRow{
		Index: item.Index, Text: item.Text, State: done.State,
		Execution: done.Execution, Slot: done.Slot, Member: done.Member, Root: done.Root,
	}
	plan.Others = append(plan.Others, row)
	if passed.results == nil {
		return
	}
	if plan.Carried == nil {
		plan.Carried = map[string]*orrerypb.Values{}
	}
	plan.Carried[items.Key(&orrerypb.ExecutionRecord{ByIndex: plan.ByIndex}, row)] = passed.results
}
