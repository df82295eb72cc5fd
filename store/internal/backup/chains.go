package backup

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// replayChains recreates the chains that began after the backup and still matter, and replays their outcomes. A single
// execution counts as a chain here.
//
// Executions from after the backup normally vanish from the history. These are kept because work still depends on them:
// a failure must stay listed, its repair must know which items have succeeded, and a chain can only continue if it knows
// which jobs have run.
func (r *restorer) replayChains(tx *txn.Tx) {
	for _, ends := range restore.ChainsIn(r.witnesses.evidence) {
		first := ends[0]
		switch guess := r.guessFor(tx, first); {
		case guess == nil, first.Id != first.Root:
		case isSettled(guess):
			r.replayAfterGuess(tx, guess, ends)
			continue
		case restore.IsInDoubt(first), guess.Outcome != uint32(execution.OutcomeSkipped):
			continue
		default:
			withdraw(tx, guess)
		}
		if r.matters(tx, ends) {
			r.replayChain(tx, ends)
		}
	}
}

// replayAfterGuess replays the later jobs of a chain into the chain of the guess that stands for its first execution. A
// person has settled that guess, which stays. Marking it as done has put the jobs after it in doubt.
func (r *restorer) replayAfterGuess(tx *txn.Tx, guess *txn.Execution, ends []*orrerypb.ExecutionRecord) {
	for _, seen := range ends {
		if seen.Uid != guess.Uid && hasRun(seen) {
			r.replayEnd(tx, withRoot(seen, guess.Root))
		}
	}
}

// matters reports whether a chain is replayed. That is so if it is unfinished, or if its successes end undone work or a
// wait for a date.
func (r *restorer) matters(tx *txn.Tx, ends []*orrerypb.ExecutionRecord) bool {
	first := ends[0]
	j := tx.Job(first.Uid)
	switch {
	case j == nil || j.Deleted:
		return false
	case first.Booking != "" && slices.ContainsFunc(ends, restore.LacksValues): // the booking keeps the backup's values
		return false
	case r.witnesses.ownBackup:
		// The replaced state has the job's undone work, and says which chains that needs.
		isWanted := first.Booking != "" || restore.IsFollowed(r.witnesses.evidence, first.Root)
		return isWanted && first.Id == first.Root && r.witnesses.isUnfinished(tx, ends)
	case tx.Knob("restore-forgets-failures"):
		return false
	}
	settles := func(x *orrerypb.ExecutionRecord) bool {
		j := tx.Job(x.Uid)
		return j != nil && first.Booking == "" && (j.Undone > 0 || (x.Subject == 0 && owed.IsDated(tx, j)))
	}
	return slices.ContainsFunc(ends, settles) || r.witnesses.isUnfinished(tx, ends)
}

// replayChain replays the executions of one chain. An execution whose parent is unknown begins a chain of its own, so that
// its work is listed all the same.
func (r *restorer) replayChain(tx *txn.Tx, ends []*orrerypb.ExecutionRecord) {
	roots := map[uint64]uint64{} // by id, the root that each replayed execution has got
	for _, seen := range ends {
		j := tx.Job(seen.Uid)
		if j == nil || j.Deleted || r.isNoNews(tx, seen) {
			continue
		}
		if !hasRunSince(j, seen) {
			j.Failures = 0 // successful chains in between are not replayed, so failures must not count as consecutive
		}
		seen = withRoot(seen, cmp.Or(roots[seen.Repairs], roots[seen.Parent], seen.Root))
		if r.replayEnd(tx, seen) {
			roots[seen.Id] = seen.Root
			continue
		}
		if r.mayBeginChain(tx, j, seen) {
			x := createWithID(tx, seen.Id, func() *txn.Execution { return tx.NewExecution(j, execution.CauseKind(seen.Cause)) })
			x.CreatedNs = seen.CreatedNs
			x.FirstCreatedNs = seen.FirstCreatedNs
			seen = withRoot(seen, seen.Id)
			r.replayEnd(tx, seen)
			roots[seen.Id] = seen.Id
		}
	}
}

// mayBeginChain reports whether an execution that has no place in a chain of the restored state is replayed as the first
// of a chain.
func (r *restorer) mayBeginChain(tx *txn.Tx, j *txn.Job, seen *orrerypb.ExecutionRecord) bool {
	switch {
	case !isFreeID(tx, seen.Id), seen.SkippedToNs != 0, r.guessFor(tx, seen) != nil:
		return false
	case r.witnesses.ownBackup:
		return seen.Id == seen.Root && seen.Outcome != 0
	case seen.Booking != "": // the key may have run again, or have been discarded, since the restore
		b := load.Booking(tx.KV, j.Uid, seen.Booking)
		return !r.isLate() || b == nil || bookings.IsWaiting(b)
	}
	return seen.Owed || !hasRunSince(j, seen)
}

// withRoot returns seen as a member of the chain of root. The first of a chain repairs nothing.
func withRoot(seen *orrerypb.ExecutionRecord, root uint64) *orrerypb.ExecutionRecord {
	if seen.Root == root {
		return seen
	}
	seen = proto.CloneOf(seen)
	seen.Root = root
	if seen.Id == root {
		seen.Repairs = 0
	}
	return seen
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
		if x.Outcome != uint32(execution.OutcomeSucceeded) {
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
			if follows && last[uid] == nil && child.History != job.NoHistory {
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
	r.skipUnknownChildren(tx, func(key string) bool { return mayRun[key] })
}

// skipUnknownChildren skips the jobs in the chain outbox, which may have run unseen, except the rows that may run. Their
// work is listed as undone, unless it is not owed and the job has run since.
func (r *restorer) skipUnknownChildren(tx *txn.Tx, mayRun func(key string) bool) {
	// Skipping a job can add rows for joins, so repeat until only the rows that may run are left.
	for {
		rows := loadChainOutbox(tx)
		maps.DeleteFunc(rows, func(key string, _ *orrerypb.OutboxRow) bool { return mayRun(key) })
		if len(rows) == 0 {
			return
		}
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			j, x := chains.TakeFromOutbox(tx, rows[key].Key)
			entry := &orrerypb.ExecutionRecord{Id: x.Parent, JobName: x.JobName}
			r.report.addExecution(restore.Drop, entry, restore.Follows)
			seen := restore.JobsIn(r.witnesses.evidence)[j.Uid]
			isMadeUp := (seen != nil && seen.LastID > x.Parent) || max(j.LastSuccessNs, j.LastErrorNs) > rows[key].CreatedNs
			if x.Owed || !isMadeUp {
				life.SkipInDoubt(tx, j, x)
			} else {
				life.Skip(tx, x, execution.ReasonRestored, 0)
			}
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
