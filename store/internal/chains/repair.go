package chains

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// NewRepair returns a new execution that takes the place of the closed execution old. The repair runs the job's current
// version for the same date and with the same given values. If old had several items or members, the repair runs only
// the unsuccessful ones.
//
// NewRepair also marks old as repaired, and reopens its tree. The caller must have checked that old can be repaired,
// and must admit or close the repair.
func NewRepair(tx *txn.Tx, old *txn.Execution) *txn.Execution {
	RecallRows(tx, old)
	x := inPlaceOf(tx, old)
	x.Completes = old.Completes ||
		(old.Outcome == uint32(execution.OutcomeSucceeded) && owed.MissesMembers(old.ExecutionRecord))
	x.Redoes = old.Redoes && !facts.CountsInChain(old.ExecutionRecord)
	x.ItemRuns = old.ItemRuns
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
	// The work of a pinned execution belongs to particular members or items. Any other repair is placed afresh.
	pinned := len(old.Members) > 0 || runsOnSeveral(x.Def, old.ExecutionRecord) ||
		execution.CauseKind(old.Cause) == execution.CauseBoot
	if ((pinned && len(old.Slots) > 0) || len(old.Others) > 0) && !tx.Knob("repair-reruns-all") {
		rerunFailed(tx, x, old.ExecutionRecord)
	}
	takeLacking(tx, x, old)
	replaceInTree(tx, x, old, treeForRepair(tx, x, old))
	return x
}

// inPlaceOf returns a new execution with the work, the parents and the values of old.
func inPlaceOf(tx *txn.Tx, old *txn.Execution) *txn.Execution {
	x := tx.NewExecution(tx.Job(old.Uid), execution.CauseRepair)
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
	// Values that were given only for some chosen items do not pass to the next repair.
	if old.SharedGiven != nil {
		x.Given = pick.If(proto.Size(old.SharedGiven) > 0, old.SharedGiven, nil)
	}
	x.Inherited = old.Inherited
	x.Prefers = old.Prefers
	x.SeenBy = old.SeenBy
	return x
}

// replaceInTree marks old as repaired by x, reopens their tree, and gives x the tree's current values. tree may be nil.
func replaceInTree(tx *txn.Tx, x, old *txn.Execution, tree *orrerypb.TreeRecord) {
	bookings.FollowRepair(tx, old, x)
	old.RepairedBy = x.Id
	if !old.Gone {
		tx.SaveExecution(old)
		history.Archive(tx, old)
	}
	reopen(tx, old, tree)
	// The job may have moved to another scope since old ran, so the secrets are filtered again.
	x.Parents = ParentsFor(tx, tx.Job(x.Uid), x.Parents)
	x.Inherited = Inherit(tx, tx.Job(x.Uid), x.Inherited)
	refreshValues(tx, tx.MustLoadTree(x.Root), x)
}

// WithdrawValues keeps the values of a repair that nobody has approved from reaching later repairs and the jobs that
// follow. Those get the values of the execution that x was to repair. Call it when x closes.
func WithdrawValues(tx *txn.Tx, x *txn.Execution) {
	isRefused := x.Approval.GetRejected() || x.Reason == string(execution.ReasonUnapproved)
	if !isRefused || x.SharedGiven != nil {
		return
	}
	if old := tx.Execution(x.Repairs); old != nil && !proto.Equal(old.Given, x.Given) {
		x.SharedGiven = cmp.Or(old.SharedGiven, old.Given, &orrerypb.Values{})
	}
}

// ReopenTree makes the tree of old wait for one more end, which will come from a repair or from old itself if it
// resumes. old no longer counts among the tree's executions that need a repair. If the tree has no record, for example
// because the job has no children, ReopenTree creates one.
func ReopenTree(tx *txn.Tx, old *txn.Execution) { reopen(tx, old, load.Tree(tx.KV, old.Root)) }

// reopen is [ReopenTree] for a tree that the caller has loaded, and that may be nil.
func reopen(tx *txn.Tx, old *txn.Execution, tree *orrerypb.TreeRecord) {
	if tree == nil || (tx.Knob("repair-forgets-tree") && tree.Open == 0) {
		tree = &orrerypb.TreeRecord{Root: old.Root}
	}
	tree.Open++
	tree.Repaired = true
	noteStarter(tx, tree, old)
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == old.Id })
	tree.Forgotten = slices.DeleteFunc(tree.Forgotten, func(x *orrerypb.ExecutionRecord) bool { return x.Id == old.Id })
	tx.SaveTree(tree)
}

// ContinueInterrupted lets x, the new execution of the booking b, take the place of the booking's earlier execution,
// which a restore has interrupted. x then leaves out the items or members that have succeeded already. If there is no
// interrupted execution, or it has left the history, x runs in full. It clears b.Continues; the caller saves the
// booking.
func ContinueInterrupted(tx *txn.Tx, x *txn.Execution, b *orrerypb.Booking) {
	if b.Continues == 0 {
		return
	}
	old := tx.Execution(b.Continues)
	b.Continues = 0
	if old == nil || !old.Closed() || old.Uid != x.Uid {
		return
	}
	bookings.Supersede(tx, old, x.Id)
	switch {
	case hasDoneParts(old.ExecutionRecord), len(old.Others) > 0:
		rerunFailed(tx, x, old.ExecutionRecord)
	case !facts.HasSlots(old.ExecutionRecord) && len(old.Rerun) > 0: // old is a repair that never started
		x.Members = old.Members
		x.Rerun = old.Rerun
		x.Carried = old.Carried
		x.Total = old.Total
	default:
		return
	}
	x.Outputs = old.Outputs
	x.ByMember = old.ByMember
	x.ByIndex = old.ByIndex
}

// rerunFailed limits the repair x to the members or items that have not succeeded in old, and copies the results of the
// successful ones to x.
func rerunFailed(tx *txn.Tx, x *txn.Execution, old *orrerypb.ExecutionRecord) {
	if items.HasRows(old) {
		RerunRows(x, old, RowsToRetry(x, old))
		return
	}
	// Without item rows, the slots of old tell what is left to run.
	x.Carried = values.ResultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	again := map[string]bool{}
	for i, slot := range old.Slots {
		key := values.ResultKey(old, slot)
		if slot.Outcome == uint32(execution.OutcomeSucceeded) || again[key] {
			continue
		}
		again[key] = true
		delete(x.Carried, key)
		if !old.Progress.GetItems() {
			x.Members = append(x.Members, slot.Member)
		}
		index, total := values.PositionOf(old, i, slot.Item)
		withLate := old.Total
		if slot.Item == nil {
			withLate = uint32(facts.CountSlots(old))
		}
		if withLate > 1 || slot.Item != nil {
			item := &orrerypb.Item{Index: index, Text: slot.Item.GetText()}
			if total != withLate {
				item.Total = total
			}
			x.Rerun = append(x.Rerun, item)
			x.Total = withLate
		}
	}
}

// RowsToRetry returns the item rows of old that its repair runs unless a user chooses items: the rows that failed, were
// lost or cancelled, or never started. A repair that completes a successful roll also gets the members that were away.
func RowsToRetry(repair *txn.Execution, old *orrerypb.ExecutionRecord) []*orrerypb.ItemRow {
	return items.Filter(items.CurrentRows(old), func(s items.State) bool {
		return s.Left() || (s == items.Away && repair.Completes)
	})
}

// RerunRows copies all item rows of old to the repair x, and selects the rows in again to be run. x takes over the
// results of all other rows. again may be empty.
func RerunRows(x *txn.Execution, old *orrerypb.ExecutionRecord, again []*orrerypb.ItemRow) {
	x.Others = items.CurrentRows(old)
	x.OfMembers = items.IsRoll(old)
	x.Total = old.Total
	x.Carried = values.ResultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	for _, row := range again {
		item := &orrerypb.Item{Index: row.Index, Text: row.Text}
		if x.OfMembers {
			x.Members = append(x.Members, row.Text)
			item.Text = ""
		}
		x.Rerun = append(x.Rerun, item)
		x.Total = max(x.Total, row.Index+1) // members that were away have indices beyond old.Total
		delete(x.Carried, items.Key(old, row))
	}
}

// RecallRows reconstructs the missing item rows of a repair that began under release 1.1.0, whose repairs recorded only
// the items that they ran themselves. It collects the successful items from the run's earlier executions, as far as the
// history still has them. All slots of x must have ended. Any other execution is left unchanged.
func RecallRows(tx *txn.Tx, x *txn.Execution) {
	lacksRows := func() bool { return len(x.Slots)+len(x.Others) < int(x.Total) }
	if x.Progress == nil || x.PartOfList || len(x.Others) > 0 || !lacksRows() {
		return
	}
	for repair := x; lacksRows(); {
		earlier := tx.Execution(repair.Repairs)
		if earlier == nil || earlier.RepairedBy != repair.Id {
			break
		}
		x.Others = append(x.Others, items.Filter(items.Rows(earlier.ExecutionRecord), items.Succeeded.Is)...)
		repair = earlier
	}
	items.Sort(x.Others)
	items.CountOthers(x.Progress, x.Others)
}

// hasDoneParts reports whether some items or members of a closed execution have already succeeded, either in x itself
// or in an earlier run that x continues. A run that continues x must not repeat them.
func hasDoneParts(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetSucceeded() > 0 || (facts.HasSlots(x) && len(x.Slots) < int(x.Total))
}
