package chains

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A root execution and all executions that ran after it, directly or indirectly, form a tree. A
// job with one need is decided when an execution of that need ends. A job with several needs is
// decided when nothing in the tree is open, so no further ends can come. Either way the
// decision is a row in the outbox that works as a token: removing it and creating the execution
// is one transaction.

// ContinueAfter adds the jobs that run after a closed execution to the outbox.
func ContinueAfter(tx *txn.Tx, x *txn.Execution, handed HandedOutput) {
	tree, dependents := tx.Tree(x)
	if tree == nil {
		return
	}
	if !facts.IsWithdrawn(x.ExecutionRecord) && !x.Completes {
		addEnd(tx, tree, x, handed, dependents)
	}
	tree.Open--
	if tree.Open == 0 && NextToFollowUp(tx, tree, x) == nil {
		decideJoins(tx, tree, x)
		history.PruneForgotten(tx, tree, 0)
	}
	tx.SaveTree(tree)
	if tree.Repaired {
		reviewHomes(tx, x)
	}
}

// addEnd notes the end of an execution in its tree, and decides the dependents that need nothing else.
func addEnd(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, handed HandedOutput, dependents []uint64) {
	noteStarter(tx, tree, x)
	replaces := x.Repairs != 0 || facts.IsReopened(x.ExecutionRecord)
	if replaces || (tree.Repaired && tx.Has(feature.ItemRows)) { // a job that was deleted may have had its name
		dropEnds(tree, x.JobName)
	}
	if len(dependents) > 0 {
		end := asParent(tx, x, handed)
		handOnItems(tx, tree, x, end)
		tree.Ended = append(tree.Ended, end)
		if tree.Inherited == nil && !tx.Knob("chain-forgets-params") {
			tree.Inherited = rootValues(x)
		}
	}
	if replaces {
		handDownAgain(tx, tree, x)
	}
	if x.Outcome != uint32(orrery.OutcomeSucceeded) && !x.Gone && tx.Has(feature.Values) {
		tree.Broken = append(tree.Broken, x.Id)
	}
	for _, uid := range dependents {
		child := tx.Job(uid)
		needs := child.Def.Job.Needs
		if tree.Repaired && slices.Contains(tree.Decided, uid) && !tx.Knob("repair-runs-twice") {
			continue
		}
		parents := tree.Ended[len(tree.Ended)-1:]
		if len(needs) == 1 && meets(&child.Def.Job, needs[0], parents) && !stats.SpoilsSuccess(tx, x, needs[0]) {
			queueChild(tx, tree, x, child, x.Id, parents)
		}
	}
}

// decideJoins decides the jobs with several needs, each once per root, when nothing in the tree
// is open. Its decisions reopen the tree; jobs that are not satisfied yet may be when it closes
// again.
func decideJoins(tx *txn.Tx, tree *orrerypb.TreeRecord, last *txn.Execution) {
	for _, ended := range tree.Ended {
		for _, uid := range load.ChildIDs(tx.KV, ended.Job) {
			child := tx.Job(uid)
			if len(child.Def.Job.Needs) < 2 || slices.Contains(tree.Decided, uid) {
				continue
			}
			if parents, ok := Joined(child.Def.Job, tree.Ended); ok {
				queueChild(tx, tree, last, child, tree.Root, parents)
			}
		}
	}
}

// Joined reports whether the ends in a tree satisfy the needs of a job, and returns those that
// do, in the order of the needs.
func Joined(job orrery.Job, ended []*orrerypb.Parent) (parents []*orrerypb.Parent, ok bool) {
	for _, p := range ended {
		if slices.ContainsFunc(job.Needs, func(n orrery.Need) bool { return n.Job == p.Job }) {
			parents = append(parents, p)
		}
	}
	satisfied := 0
	for _, need := range job.Needs {
		if meets(&job, need, parents) {
			satisfied++
		}
	}
	if job.Join == orrery.JoinAny {
		return parents, satisfied > 0
	}
	return parents, satisfied == len(job.Needs)
}

// queueChild adds a decision for a child to the outbox. It contains everything that the child needs
// from its parents, which may then be forgotten. last is the execution of the tree that just ended.
func queueChild(
	tx *txn.Tx, tree *orrerypb.TreeRecord, last *txn.Execution, child *txn.Job, parent uint64, parents []*orrerypb.Parent,
) {
	row := &orrerypb.OutboxRow{
		Key:        &orrerypb.OutboxKey{Parent: parent, Child: child.Uid},
		Root:       tree.Root,
		Parents:    parents,
		CreatedNs:  tx.At,
		Date:       last.Date,
		Backfill:   last.Backfill,
		Owed:       last.Owed,
		Subject:    last.Subject,
		OwnDate:    last.OwnDate,
		PartOfList: last.PartOfList,
		Inherited:  handedDown(tx, tree, child),
	}
	tx.UpdateBackfill(row.Backfill, func(b *orrerypb.BackfillRecord) {
		bookings.EnsureBackfillPart(tx, b, child).Total++
		b.Open++
	})
	tree.Open++
	tree.Decided = append(tree.Decided, child.Uid)
	child.Outbox++
	tx.SaveJob(child)
	if !tx.Knob("forget-outbox") {
		tx.KV.Put(records.ChainOutbox.Key(parent, child.Uid), records.Encode(row))
	}
	tx.EmitJob(child, &orrerypb.Event{Kind: event.OutboxAdded, Parent: parent, Root: tree.Root})
}

// TakeFromOutbox removes a row, and returns its child with a new execution, or nil if there is
// no such row.
func TakeFromOutbox(tx *txn.Tx, key *orrerypb.OutboxKey) (*txn.Job, *txn.Execution) {
	row := records.Load[orrerypb.OutboxRow](tx.KV, records.ChainOutbox.Key(key.GetParent(), key.GetChild()))
	if row == nil {
		return nil, nil
	}
	j := tx.Job(row.Key.Child)
	if tx.Knob("keep-outbox-row") {
		tree := tx.TreeOf(row.Root)
		tree.Open++
		tx.KV.Put(records.Trees.Key(row.Root), records.Encode(tree))
	} else {
		tx.KV.Del(records.ChainOutbox.Key(key.Parent, key.Child))
		j.Outbox--
		tx.SaveJob(j)
	}
	x := tx.NewExecution(j, orrery.CauseChain)
	x.Root = row.Root
	x.Parents = Receive(tx, j, row.Parents)
	x.Date = row.Date
	x.Inherited = Inherit(tx, j, row.Inherited)
	refreshValues(tx, tx.TreeOf(row.Root), x)
	if tx.Knob("chain-takes-today") {
		x.Date = int32(tx.Date())
	}
	bookings.JoinBackfill(x, row.Backfill, load.Backfill(tx.KV, row.Backfill).GetRequest().GetParallel())
	if !tx.Knob("chain-forgets-owed") {
		owed.InheritWork(x, row)
	}
	owed.Mark(tx, j, x)
	x.Parent = row.Parents[len(row.Parents)-1].Execution
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.OutboxSettled, Parent: row.Key.Parent, Root: row.Root})
	return j, x
}
