package txn

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// SaveTree writes a tree, or deletes one that has nothing left to run or to repair. A closed tree
// counts toward the size of the history.
func (tx *Tx) SaveTree(tree *orrerypb.TreeRecord) {
	key := records.Trees.Key(tree.Root)
	if was, _ := tx.KV.Get(key); peek.Number(was, field.TreeOpen) == 0 {
		tx.Meta.HistoryBytes -= int64(len(was))
	}
	if tree.Open == 0 && len(tree.Broken)+len(tree.Forgotten) == 0 {
		tx.KV.Del(key)
		return
	}
	value := records.Encode(tree)
	tx.KV.Put(key, value)
	if tree.Open == 0 {
		tx.Meta.HistoryBytes += int64(len(value))
	}
}

// Tree returns the tree of an execution, and the jobs that run after it. A root without such
// jobs has no tree.
func (tx *Tx) Tree(x *Execution) (*orrerypb.TreeRecord, []uint64) {
	dependents := load.DependentIDs(tx.KV, x.JobName)
	if tx.Has(feature.OwnChildren) && tx.Job(x.Uid).Deleted {
		dependents = nil // the dependents belong to the job that has the name now
	}
	if tx.CancelledWithBackfill(x) {
		dependents = nil
	}
	if !CountsInTree(x.ExecutionRecord) {
		if len(dependents) == 0 {
			return nil, nil
		}
		return &orrerypb.TreeRecord{Root: x.Id, Open: 1}, dependents
	}
	return tx.TreeOf(x.Root), dependents
}

// CountsInTree reports whether an execution's tree exists, and counts it, while it is open. That of a root begins with
// its first end.
func CountsInTree(x *orrerypb.ExecutionRecord) bool { return x.Root != x.Id || facts.IsReopened(x) }

// TreeOf returns the tree of a root that has open executions.
func (tx *Tx) TreeOf(root uint64) *orrerypb.TreeRecord {
	tree := load.Tree(tx.KV, root)
	if tree == nil {
		panic("store: chained execution has no tree")
	}
	return tree
}
