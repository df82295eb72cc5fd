package backup

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Runs that began after a backup leave the history, unless work still depends on them. A failed booking, or other owed
// work, needs its run, which knows the items that have succeeded. A chain that was under way, or has stopped, needs its
// tree. The restore repeats their ends, as it does those of the backup's own executions.

// replayChains repeats the chains that began after the backup and are not finished. A lone run is a chain too.
func (c backupTransaction) replayChains() {
	for _, ends := range restore.ChainsIn(c.evidence) {
		root := ends[0]
		j := c.Job(root.Uid)
		if j == nil || j.Deleted || !c.isFree(root.Id) || slices.ContainsFunc(ends, restore.LacksValues) {
			continue
		}
		if !c.isUnfinished(ends) {
			continue
		}
		x := c.withID(root.Id, func() *txn.Execution { return c.NewExecution(j, orrery.CauseKind(root.Cause)) })
		x.CreatedNs = root.CreatedNs
		x.FirstCreatedNs = root.FirstCreatedNs
		for _, seen := range ends {
			if j := c.Job(seen.Uid); j != nil {
				j.Failures = 0 // the successes in between are not repeated, so these are not in a row
			}
			c.replayEnd(seen)
		}
	}
}

// isUnfinished reports whether a chain with these ends has a run to repair, or one that has not ended. It is false if
// an end is known to be missing, as that job would be offered again.
func (c backupTransaction) isUnfinished(ends []*orrerypb.ExecutionRecord) bool {
	last := map[uint64]*orrerypb.ExecutionRecord{} // by uid: a repair replaces its original
	for _, x := range ends {
		last[x.Uid] = x
	}
	if tree := c.as.Work.trees[ends[0].Id]; tree != nil && c.plan.Own {
		return !slices.ContainsFunc(tree.forgotten, func(uid uint64) bool { return last[uid] == nil })
	}
	var ended []*orrerypb.Parent
	for _, x := range ends {
		j := c.Job(x.Uid)
		if last[x.Uid] != x || j == nil || j.Deleted {
			continue
		}
		if x.Outcome != uint32(orrery.OutcomeSucceeded) {
			return true
		}
		ended = append(ended, &orrerypb.Parent{Job: j.Name, Outcome: x.Outcome})
	}
	if c.sawAll() {
		return false // it would have the tree
	}
	for _, parent := range ended {
		for _, uid := range load.ChildIDs(c.KV, parent.Job) {
			child := c.Job(uid).Def.Job
			if _, follows := chains.MatchNeeds(child, ended); follows && last[uid] == nil && child.History != orrery.NoHistory {
				return true
			}
		}
	}
	return false
}

// readmit lets a run of a chain, or a repair, wait again that waits in the backup's own cluster. It reports whether the
// restored state has a place for it.
func (c backupTransaction) readmit(run openRun) bool {
	if !c.plan.Own || !c.isFree(run.Id) {
		return false
	}
	x := c.standIn(run.ExecutionRecord)
	if x == nil {
		return false
	}
	x.CarriedOver = true
	x.CreatedNs = run.CreatedNs
	x.FirstCreatedNs = run.FirstCreatedNs
	x.Given = chains.ValuesFromScope(c.Tx, c.Job(x.Uid), run.Given, run.Scope)
	x.Author = run.Author
	x.Forced = run.Forced
	x.Waiver = run.Waiver
	c.carryChoice(run, x)
	c.carryBooking(run, x)
	c.nameExecution(restore.Continue, run.ExecutionRecord, "")
	life.Admit(c.Tx, c.Job(x.Uid), x, nil)
	return true
}
