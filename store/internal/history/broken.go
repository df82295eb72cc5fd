package history

import (
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A tree ([orrerypb.TreeRecord]) is the record of one run of a chain of jobs: a first execution, called the root, and
// the executions of the jobs that depend on the root's job. An execution is broken if it has ended without success, and
// no retry has repaired it. The tree's list Broken has the ids of the broken executions that are still in the history.
//
// Each job trims its own history. In the chain extract → load, the failed run of load may thus be dropped while the run
// of extract stays, and a retry of extract's run must still repair load. So the tree keeps a reduced copy of load's
// failed run in the list Forgotten, as long as the history has any run of the tree that a user could retry.

// BrokenIn returns the broken executions of a tree, which are those that need a repair. An execution that has left the
// history is rebuilt from its reduced copy in tree.Forgotten and marked as Gone, or omitted if the record of its job no
// longer exists. tree may be nil.
func BrokenIn(tx *txn.Tx, tree *orrerypb.TreeRecord) (broken []*txn.Execution) {
	for _, record := range tree.GetForgotten() {
		record = proto.CloneOf(record) // the caller may save the tree, whose copy must stay reduced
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

// ForgetBroken removes x from the list Broken of its tree, which names the unsuccessful executions of one run of a
// chain, and saves the tree. Call it when x is dropped from the history, or when another execution has taken over x's
// work.
//
// If x was on that list, has not been repaired and has parent executions (in the chain extract → load, a run of load
// has one), a reduced copy of x is added to the list Forgotten, so that a retry of the parent can still repair x.
// Whether or not x was broken, ForgetBroken drops all the reduced copies if x was the last execution of the tree that a
// user could retry: see [PruneForgotten].
func ForgetBroken(tx *txn.Tx, x *txn.Execution) {
	tree := load.Tree(tx.KV, x.Root)
	isBroken := slices.Contains(tree.GetBroken(), x.Id)
	if !isBroken && len(tree.GetForgotten()) == 0 {
		return
	}
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return id == x.Id })
	if isBroken && x.RepairedBy == 0 && len(x.Parents) > 0 && !tx.Knob("tree-forgets-failures") {
		tree.Forgotten = append(tree.Forgotten, reducedCopy(tree, x.ExecutionRecord))
	}
	PruneForgotten(tx, tree, x.Id)
	tx.SaveTree(tree)
}

// PruneForgotten empties tree.Forgotten, the reduced copies of dropped failures, once no retry can reach them: the
// chain has ended, and none of the chain's executions is left in the history. leaving is the id of an execution to
// treat as already dropped, or 0. The caller saves the tree.
func PruneForgotten(tx *txn.Tx, tree *orrerypb.TreeRecord, leaving uint64) {
	isKept := func(p *orrerypb.Parent) bool {
		x := tx.Execution(p.Execution)
		// After a restore, the id may belong to an execution of another tree.
		return x != nil && x.Id != leaving && x.Root == tree.Root
	}
	if len(tree.Forgotten) > 0 && tree.Open == 0 && !slices.ContainsFunc(tree.Ended, isKept) {
		tree.Forgotten = nil
	}
}

// reducedCopy returns a copy of an execution with only what a repair needs. Each slot keeps the results and the exit
// code of its last attempt, but no output. A parent that has succeeded is reduced to its id: the tree never loses a
// success, so [BrokenIn] can look the parent up there.
func reducedCopy(tree *orrerypb.TreeRecord, x *orrerypb.ExecutionRecord) *orrerypb.ExecutionRecord {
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

// successIn returns the tree's record of how the execution id ended, or nil unless that execution has succeeded.
func successIn(tree *orrerypb.TreeRecord, id uint64) *orrerypb.Parent {
	for _, p := range tree.Ended {
		if p.Execution == id && p.Outcome == uint32(execution.OutcomeSucceeded) {
			return p
		}
	}
	return nil
}

// LatestInChain returns the closed execution of the job uid whose end counts in the tree of root, or nil if the history
// has none.
func LatestInChain(tx *txn.Tx, uid, root uint64) *txn.Execution {
	for x := range InChain(tx, uid, root) {
		if facts.CountsInChain(x.ExecutionRecord) {
			return x
		}
	}
	return nil
}

// InChain returns the closed executions that the history has of the job uid in the chain of root, the latest first.
func InChain(tx *txn.Tx, uid, root uint64) iter.Seq[*txn.Execution] {
	return func(yield func(*txn.Execution) bool) {
		sinceRoot := slices.DeleteFunc(load.AllClosedIDs(tx.KV, uid), func(id uint64) bool { return id < root })
		slices.Sort(sinceRoot)
		for _, id := range slices.Backward(sinceRoot) {
			if x := tx.Execution(id); x.Root == root && !yield(x) {
				return
			}
		}
	}
}
