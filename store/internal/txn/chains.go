package txn

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A tree is the record of one run of a chain. It is stored under the id of its root, the execution that began the run,
// and collects the ends of the chain's jobs. Its field Open counts the open executions and the pending decisions about
// child jobs.

// TreeAndChildren returns the tree that a closing execution belongs to, and the uids of the jobs that run after the
// execution. For a root that ends for the first time, the tree is new and unsaved, or nil if no job runs after the
// root.
func (tx *Tx) TreeAndChildren(x *Execution) (*orrerypb.TreeRecord, []uint64) {
	dependents := load.ChildIDs(tx.KV, x.JobName)
	if tx.Job(x.Uid).Deleted {
		dependents = nil // the dependents belong to the job that has the name now
	}
	if tx.CancelledWithBackfill(x) {
		dependents = nil
	}
	if work.TakerOf(x.ExecutionRecord) != 0 {
		dependents = nil // they follow the execution that has taken over, and a clean-up must not run beside it
	}
	isGuess := x.Reason == string(execution.ReasonRestored) && (tx.Restoring || !facts.HasSlots(x.ExecutionRecord))
	if isGuess {
		dependents = nil // nobody knows the true outcome, so they follow the retry or the mark as done
	}
	if !CountsInTree(x.ExecutionRecord) {
		if len(dependents) == 0 {
			return nil, nil
		}
		return &orrerypb.TreeRecord{Root: x.Id, Open: 1}, dependents
	}
	return tx.MustLoadTree(x.Root), dependents
}

// MustLoadTree returns the stored tree of a root, and panics if there is none. Each call decodes a new copy, so save
// changes with [Tx.SaveTree] before anything else loads the tree.
func (tx *Tx) MustLoadTree(root uint64) *orrerypb.TreeRecord {
	tree := load.Tree(tx.KV, root)
	if tree == nil {
		panic("store: chained execution has no tree")
	}
	return tree
}

// CountsInTree reports whether an execution, while it is open, is included in the counter Open of a stored tree. That
// is true of every execution but the root. A tree is only created when its root ends, so a root only counts after it
// was reopened.
func CountsInTree(x *orrerypb.ExecutionRecord) bool { return x.Root != x.Id || facts.IsReopened(x) }

// SaveTree writes a tree at once, or deletes the tree if it has nothing left to run or to repair. A tree that is only
// kept for repairs counts toward the size of the history.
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

// Descendants returns the uid of j, followed by the uids of all jobs that depend on j in the given ways, directly or
// indirectly, nearest first.
func (tx *Tx) Descendants(j *Job, ways load.Edge) []uint64 {
	return load.Descendants(tx.KV, j.Uid, ways, func(uid uint64) string { return tx.Job(uid).Name })
}
