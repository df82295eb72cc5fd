package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A success can be wrong: load has read the right file with a faulty script. A redo is the repair of such a success. It
// gets the results of the same parents, and the jobs after it run again, including those that join other branches. The
// record of a tree is deleted once all has succeeded, so a redo first recalls it from the history.

// RecallTree returns the tree of the closed execution old, with the ends that old and the jobs after it need from other
// jobs. It changes nothing. The error has code Conflict if the chain is still running, if a job before old was redone
// since, or if the history may have lost one of these ends.
func RecallTree(tx *txn.Tx, old *txn.Execution) (*orrerypb.TreeRecord, error) {
	tree := cmp.Or(load.Tree(tx.KV, old.Root), &orrerypb.TreeRecord{Root: old.Root, Inherited: old.Inherited})
	if tree.Open > 0 {
		return nil, check.Errorf(check.Conflict,
			"the chain of execution %d has not ended; wait for it, or cancel its open executions first", old.Id)
	}
	if id := latestRedoBefore(tx, tx.Job(old.Uid), old.Root); id > old.Id {
		return nil, check.Errorf(check.Conflict,
			"execution %d has redone an earlier job, so the input of execution %d is outdated; continue from there",
			id, old.Id)
	}
	again := tx.Descendants(tx.Job(old.Uid), load.EdgeNeeds)
	for _, uid := range again {
		if uid == old.Uid && len(old.Parents) == 0 {
			continue
		}
		if err := recallParents(tx, tree, tx.Job(uid), again); err != nil {
			return nil, err
		}
	}
	if len(old.Parents) > 0 {
		markDecided(tree, old.Uid)
	}
	recallStarters(tx, tree, tx.Job(old.Uid))
	return tree, nil
}

// recallStarters adds to a tree the people who have started, retried or marked one of its executions, on any branch.
// Without that, they could approve the redo of j as a second person.
func recallStarters(tx *txn.Tx, tree *orrerypb.TreeRecord, j *txn.Job) {
	// The chain began with j or with a job before it. Beginning with the farthest covers most of the others in one walk.
	origins := append([]*txn.Job{j}, txn.Upstream(j.Def.Job.Needs, tx.NeededJob)...)
	seen := map[uint64]bool{}
	for _, origin := range slices.Backward(origins) {
		if seen[origin.Uid] {
			continue
		}
		for _, uid := range tx.Descendants(origin, load.EdgeNeeds) {
			if seen[uid] {
				continue
			}
			seen[uid] = true
			for x := range history.InChain(tx, uid, tree.Root) {
				noteStarter(tx, tree, x)
			}
		}
	}
}

// treeForRepair returns the tree in which x repairs old, or nil. A redo that was dropped before it started has let its
// tree go, so its retry recalls the tree again.
func treeForRepair(tx *txn.Tx, x, old *txn.Execution) *orrerypb.TreeRecord {
	if x.Redoes {
		if tree, err := RecallTree(tx, old); err == nil {
			return tree
		}
	}
	return load.Tree(tx.KV, old.Root)
}

// recallParents adds to a tree the missing ends of the jobs that j needs, except those in again. The jobs that have
// followed these ends count as decided, so that they do not run a second time.
func recallParents(tx *txn.Tx, tree *orrerypb.TreeRecord, j *txn.Job, again []uint64) error {
	for _, need := range j.Def.Job.Needs {
		parent := tx.JobNamed(need.Job)
		if parent == nil || slices.Contains(again, parent.Uid) || facts.ParentNamed(tree.Ended, need.Job) != nil {
			continue
		}
		child := history.LatestInChain(tx, j.Uid, tree.Root)
		var end *orrerypb.Parent // as the child has got it, which includes the output
		if child != nil {
			end = facts.ParentNamed(ParentsByCurrentName(tx, j, child.Parents), need.Job)
		}
		latest := history.LatestInChain(tx, parent.Uid, tree.Root)
		switch {
		case latest != nil && latest.Id < latestRedoBefore(tx, parent, tree.Root):
			continue // that end has followed a success which was wrong
		case latest != nil && work.TakerOf(latest.ExecutionRecord) != 0:
			continue // no job follows that end
		case latest != nil && isNewerEnd(latest, end):
			end = endFromHistory(tx, tree, latest)
		case end == nil && child == nil && parent.DroppedRun >= tree.Root:
			return check.Errorf(check.Conflict,
				"the history no longer has a branch of this chain that a later job needs; run the chain from its first job")
		case end == nil:
			continue
		}
		tree.Ended = append(tree.Ended, end)
		markDecided(tree, load.ChildIDs(tx.KV, parent.Name)...)
	}
	return nil
}

// isNewerEnd reports whether x has replaced end, as a repair or by ending a second time. end may be nil.
func isNewerEnd(x *txn.Execution, end *orrerypb.Parent) bool {
	return x.Id > end.GetExecution() || (x.Id == end.Execution && x.Outcome != end.Outcome)
}

// latestRedoBefore returns the id of the latest redo that has run in the chain of root, among the jobs that j needs,
// directly or not. It returns 0 if the history has none.
func latestRedoBefore(tx *txn.Tx, j *txn.Job, root uint64) (id uint64) {
	for _, before := range txn.Upstream(j.Def.Job.Needs, tx.NeededJob) {
		for x := history.LatestInChain(tx, before.Uid, root); x != nil && x.Id > id; x = tx.Execution(x.Repairs) {
			if x.Redoes {
				id = x.Id
			}
		}
	}
	return id
}

// endFromHistory returns the end of an execution that closed earlier, and adds its item table to the tree. The output
// is not kept, so a job that takes it as a value fails.
func endFromHistory(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) *orrerypb.Parent {
	end := newEnd(tx, x, HandedOutput{Handed: &orrerypb.Handed{}})
	handOnItems(tx, tree, x, end)
	return end
}

// markDecided keeps the jobs with the given uids from being started in a tree.
func markDecided(tree *orrerypb.TreeRecord, uids ...uint64) {
	for _, uid := range uids {
		if !slices.Contains(tree.Decided, uid) {
			tree.Decided = append(tree.Decided, uid)
		}
	}
}

// NewRedo is [NewRepair] for a success. tree comes from [RecallTree]. The redo runs all items and members, unless a
// person has limited the chain to some.
func NewRedo(tx *txn.Tx, old *txn.Execution, tree *orrerypb.TreeRecord) *txn.Execution {
	x := inPlaceOf(tx, old)
	x.Redoes = true
	isChosen := old.PartOfList && len(old.Parents) == 0
	switch {
	case isChosen && items.HasRows(old.ExecutionRecord):
		x.ByIndex = old.ByIndex
		RerunRows(x, old.ExecutionRecord, items.Rows(old.ExecutionRecord))
		x.Others = nil
		x.OfMembers = false
	case isChosen, execution.CauseKind(old.Cause) == execution.CauseBoot:
		for _, slot := range old.Slots {
			x.Members = append(x.Members, slot.Member)
		}
	case facts.BookingKeyOf(old.ExecutionRecord) != "": // only that member has the file, if it is pinned to one
		x.Members = old.Members
	}
	replaceInTree(tx, x, old, tree)
	return x
}

// laterJobs returns the uids of the jobs that run after the job of x, directly or not, nearest first.
func laterJobs(tx *txn.Tx, x *txn.Execution) []uint64 {
	return tx.Descendants(tx.Job(x.Uid), load.EdgeNeeds)[1:]
}

// forgetLaterJobs removes from a tree what the jobs after the redo x have done, so that they follow it anew.
func forgetLaterJobs(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	later := laterJobs(tx, x)
	if tx.Knob("redo-runs-alone") {
		markDecided(tree, later...)
		return
	}
	for _, uid := range later {
		dropEnds(tree, tx.Job(uid).Name)
	}
	isLater := func(uid uint64) bool { return slices.Contains(later, uid) }
	tree.Decided = slices.DeleteFunc(tree.Decided, isLater)
	tree.Broken = slices.DeleteFunc(tree.Broken, func(id uint64) bool { return isLater(tx.Execution(id).Uid) })
	tree.Forgotten = slices.DeleteFunc(tree.Forgotten, func(old *orrerypb.ExecutionRecord) bool { return isLater(old.Uid) })
	tree.Corrections = slices.DeleteFunc(tree.Corrections, func(k *orrerypb.Correction) bool { return isLater(k.Uid) })
}

// AdoptLaterJobs is for the mark x as done, whose work the execution doer has done in a chain of its own. The later jobs
// that have run there count for the chain of x too, so only the others follow x.
func AdoptLaterJobs(tx *txn.Tx, x, doer *txn.Execution) {
	tree := tx.MustLoadTree(x.Root)
	for _, uid := range laterJobs(tx, x) {
		ran := history.LatestInChain(tx, uid, doer.Root)
		if ran == nil || slices.Contains(tree.Decided, uid) {
			continue
		}
		markDecided(tree, uid)
		tree.Ended = append(tree.Ended, endFromHistory(tx, tree, ran))
	}
	tx.SaveTree(tree)
}
