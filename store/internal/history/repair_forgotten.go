package history

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Each job has its own history, so a failure may leave it before the run that it has followed. The retry of that run
// must still repair it. So its tree keeps what a repair needs, at most once for each job, as long as the history has a
// run of the tree that can be retried.

// ForgetBroken updates the tree of an execution that leaves the history, or whose work another has taken over.
func ForgetBroken(tx *txn.Tx, x *txn.Execution) {
	if !tx.Has(feature.Values) {
		return
	}
	tree := load.Tree(tx.KV, x.Root)
	isBroken := slices.Contains(tree.GetBroken(), x.Id)
	if !isBroken && len(tree.GetForgotten()) == 0 {
		return
	}
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == x.Id })
	if isBroken && x.RepairedBy == 0 && len(x.Parents) > 0 &&
		tx.Has(feature.CurrentValues) && !tx.Knob("tree-forgets-failures") {
		tree.Forgotten = append(tree.Forgotten, remainsOf(tree, x.ExecutionRecord))
	}
	PruneForgotten(tx, tree, x.Id)
	tx.SaveTree(tree)
}

// PruneForgotten drops the forgotten failures of a tree once no retry can reach them. leaving is an execution that is
// about to leave the history, or 0.
func PruneForgotten(tx *txn.Tx, tree *orrerypb.TreeRecord, leaving uint64) {
	isKept := func(p *orrerypb.Parent) bool {
		x := tx.Execution(p.Execution)
		return x != nil && x.Id != leaving && x.Root == tree.Root // after a restore, its id may be another's
	}
	if len(tree.Forgotten) > 0 && tree.Open == 0 && !slices.ContainsFunc(tree.Ended, isKept) {
		tree.Forgotten = nil
	}
}

// remainsOf returns an execution without its output and its earlier attempts. Of a parent that has succeeded it keeps
// only the id, as no repair takes that end out of the tree.
func remainsOf(tree *orrerypb.TreeRecord, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
	x = proto.CloneOf(x)
	for _, slot := range x.Slots {
		last := facts.LastAttempt(slot).GetResult()
		result := &orrerypb.Result{Results: last.GetResults(), ExitCode: last.GetExitCode()}
		slot.Attempts = []*orrerypb.AttemptRecord{{Result: result}}
	}
	for i, p := range x.Parents {
		if successIn(tree, p.Execution) != nil {
			x.Parents[i] = &orrerypb.Parent{Execution: p.Execution}
		}
	}
	return x
}

// successIn returns the end of an execution in a tree if that is a success, or else nil.
func successIn(tree *orrerypb.TreeRecord, id uint64) *orrerypb.Parent {
	for _, p := range tree.Ended {
		if p.Execution == id && p.Outcome == uint32(orrery.OutcomeSucceeded) {
			return p
		}
	}
	return nil
}

// BrokenIn returns the executions of a tree that need a repair, with stand-ins for those that have left the history.
func BrokenIn(tx *txn.Tx, tree *orrerypb.TreeRecord) (broken []*txn.Execution) {
	for _, record := range tree.GetForgotten() {
		record = proto.CloneOf(record) // the caller may save the tree
		for i, p := range record.Parents {
			if whole := successIn(tree, p.Execution); whole != nil {
				record.Parents[i] = whole
			}
		}
		if j := tx.Job(record.Uid); j != nil {
			record.JobName = j.Name
			broken = append(broken, &txn.Execution{ExecutionRecord: record, Gone: true})
		}
	}
	for _, id := range tree.GetBroken() {
		broken = append(broken, tx.Execution(id))
	}
	return broken
}
