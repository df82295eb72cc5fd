package chains

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// NewRepair returns an execution in the place of another, and reopens its tree. Executions of
// earlier releases, and executions without dependents, get a new tree.
func NewRepair(tx *txn.Tx, old *txn.Execution) *txn.Execution {
	RecallRows(tx, old)
	x := tx.NewExecution(tx.Job(old.Uid), orrery.CauseRepair)
	x.Repairs = old.Id
	x.Author = tx.Author
	x.RequestId = tx.Request
	x.DueNs = old.DueNs
	x.Date = old.Date
	owed.InheritWork(x, old)
	x.Parents = ParentsByCurrentName(tx, tx.Job(old.Uid), old.Parents)
	x.Root = old.Root
	owed.Mark(tx, tx.Job(old.Uid), x)
	x.Parent = old.Parent
	x.Given = old.Given
	if old.SharedGiven != nil {
		x.Given = pick.If(proto.Size(old.SharedGiven) > 0, old.SharedGiven, nil)
	}
	x.Completes = old.Completes || (old.Outcome == uint32(orrery.OutcomeSucceeded) && owed.MissesMembers(old.ExecutionRecord))
	x.Inherited = old.Inherited
	x.Members = old.Members
	x.ByMember = old.ByMember
	x.Carried = old.Carried
	x.Partial = old.Partial
	x.Outputs = old.Outputs
	x.Rerun = old.Rerun
	x.ByIndex = old.ByIndex
	if len(x.Rerun) > 0 {
		x.Total = old.Total
	}
	if tx.Has(feature.RepairPrefers) {
		x.Prefers = old.Prefers
		x.SeenBy = old.SeenBy
	}
	pinned := len(old.Members) > 0 || runsOnSeveral(x.Def, old.ExecutionRecord) ||
		orrery.CauseKind(old.Cause) == orrery.CauseBoot
	if ((pinned && len(old.Slots) > 0) || len(old.Others) > 0) && !tx.Knob("repair-reruns-all") {
		rerunFailed(tx, x, old.ExecutionRecord)
	}
	bookings.FollowRepair(tx, old, x)
	old.RepairedBy = x.Id
	if !old.Gone {
		tx.Save(old)
		history.Archive(tx, old)
	}
	ReopenTree(tx, old)
	if tx.Has(feature.CurrentValues) {
		x.Parents = Receive(tx, tx.Job(x.Uid), x.Parents) // the job may have moved
		x.Inherited = Inherit(tx, tx.Job(x.Uid), x.Inherited)
		refreshValues(tx, tx.TreeOf(x.Root), x)
	}
	return x
}

// ReopenTree makes the tree of an unsuccessful execution wait for another end in its place.
func ReopenTree(tx *txn.Tx, old *txn.Execution) {
	tree := load.Tree(tx.KV, old.Root)
	if tree == nil || (tx.Knob("repair-forgets-tree") && tree.Open == 0) {
		tree = &orrerypb.TreeRecord{Root: old.Root}
	}
	tree.Open = tree.Open + 1
	tree.Repaired = true
	noteStarter(tx, tree, old)
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == old.Id })
	tree.Forgotten = slices.DeleteFunc(tree.Forgotten, func(x *orrerypb.ExecutionRecord) bool { return x.Id == old.Id })
	tx.SaveTree(tree)
}

// rerunFailed limits a repair to the members or items that have not succeeded, and carries the results of
// the others over.
func rerunFailed(tx *txn.Tx, x *txn.Execution, old *orrerypb.ExecutionRecord) {
	if items.HasRows(old) && tx.Has(feature.ItemRows) {
		RerunRows(x, old, RowsToRetry(x, old))
		return
	}
	x.Carried = values.ResultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	again := map[string]bool{}
	for i, slot := range old.Slots {
		key := values.ResultKey(old, slot)
		if slot.Outcome == uint32(orrery.OutcomeSucceeded) || again[key] {
			continue
		}
		again[key] = true
		delete(x.Carried, key)
		if !old.Progress.GetItems() {
			x.Members = append(x.Members, slot.Member)
		}
		if index, total := values.PositionOf(old, i, slot.Item); tx.Has(feature.FanOut) && (total > 1 || slot.Item != nil) {
			x.Rerun = append(x.Rerun, &orrerypb.Item{Index: index, Text: slot.Item.GetText()})
			x.Total = total
		}
	}
}
