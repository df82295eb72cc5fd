package backup

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// replayChains recreates the unfinished chains that began after the backup, and replays their outcomes. A single
// execution counts as a chain here.
//
// Executions from after the backup normally vanish from the history. These are kept because work still depends on them:
// the repair of a failed booking must know which items have succeeded, and a chain can only continue if it knows which
// jobs have run.
func (r *restorer) replayChains(tx *txn.Tx) {
	for _, ends := range restore.ChainsIn(r.witnesses.evidence) {
		root := ends[0]
		j := tx.Job(root.Uid)
		if j == nil || j.Deleted || !isFreeID(tx, root.Id) || slices.ContainsFunc(ends, restore.LacksValues) {
			continue
		}
		if !r.witnesses.isUnfinished(tx, ends) {
			continue
		}
		create := func() *txn.Execution { return tx.NewExecution(j, orrery.CauseKind(root.Cause)) }
		x := createWithID(tx, root.Id, create)
		x.CreatedNs = root.CreatedNs
		x.FirstCreatedNs = root.FirstCreatedNs
		for _, seen := range ends {
			if j := tx.Job(seen.Uid); j != nil {
				// Successful chains in between are not replayed, so these failures must not count as consecutive.
				j.Failures = 0
			}
			r.replayEnd(tx, seen)
		}
	}
}

// isUnfinished reports whether a chain has an execution to repair, or a job that has yet to end. ends are the chain's
// closed executions, the root first. The result is false if one of the chain's executions is known to be missing from
// ends, because the replayed chain would offer to run that job again.
func (w *witnesses) isUnfinished(tx *txn.Tx, ends []*orrerypb.ExecutionRecord) bool {
	last := map[uint64]*orrerypb.ExecutionRecord{} // each job's latest execution, by uid
	for _, x := range ends {
		last[x.Uid] = x
	}
	if tree := w.replaced.trees[ends[0].Id]; tree != nil && w.ownBackup {
		return !slices.ContainsFunc(tree.forgotten, func(uid uint64) bool { return last[uid] == nil })
	}
	var ended []*orrerypb.Parent
	for _, x := range ends {
		j := tx.Job(x.Uid)
		if last[x.Uid] != x || j == nil || j.Deleted {
			continue
		}
		if x.Outcome != uint32(orrery.OutcomeSucceeded) {
			return true
		}
		ended = append(ended, &orrerypb.Parent{Job: j.Name, Outcome: x.Outcome})
	}
	if w.sawAll {
		return false // the replaced state would have a tree for an unfinished chain
	}
	for _, parent := range ended {
		for _, uid := range load.ChildIDs(tx.KV, parent.Job) {
			child := tx.Job(uid).Def.Job
			_, follows := chains.MatchNeeds(child, ended)
			if follows && last[uid] == nil && child.History != orrery.NoHistory {
				return true
			}
		}
	}
	return false
}

// settleChainOutbox settles the jobs that are about to run after their parents. backupRows are the rows that the chain
// outbox had in the backup. Such a job still runs, unless SkipMissed is set or the cluster has already run the job in
// that chain. All other rows stem from executions that the restore has closed, and their jobs are skipped.
func (r *restorer) settleChainOutbox(tx *txn.Tx, backupRows map[string]*orrerypb.OutboxRow) {
	mayRun := map[string]bool{}
	for key, row := range loadChainOutbox(tx) {
		if backupRows[key] == nil {
			continue
		}
		m := r.report.missedOf(tx.Job(row.Key.Child).Name)
		m.Open++
		if !r.witnesses.ownBackup || !r.witnesses.replaced.chained[chainLink{row.Root, row.Key.Child}] {
			m.Runs++
			mayRun[key] = !r.as.SkipMissed
		}
	}
	// Skipping a job can add rows for its own dependents, so repeat until only the rows that may run are left.
	for {
		rows := loadChainOutbox(tx)
		maps.DeleteFunc(rows, func(key string, _ *orrerypb.OutboxRow) bool { return mayRun[key] })
		if len(rows) == 0 {
			return
		}
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			_, x := chains.TakeFromOutbox(tx, rows[key].Key)
			entry := &orrerypb.ExecutionRecord{Id: x.Parent, JobName: x.JobName}
			r.report.addExecution(restore.Drop, entry, restore.Follows)
			life.Skip(tx, x, orrery.ReasonRestored, 0)
		}
	}
}

// loadChainOutbox returns the rows of the chain outbox by their storage keys. Each row stands for a job that is about
// to run because its parents have ended.
func loadChainOutbox(tx *txn.Tx) map[string]*orrerypb.OutboxRow {
	rows := map[string]*orrerypb.OutboxRow{}
	tx.KV.Scan(records.ChainOutbox.Prefix, "", func(key, value string) bool {
		row := new(orrerypb.OutboxRow)
		records.Decode(value, row)
		rows[key] = row
		return true
	})
	return rows
}
