package history

import (
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Drop removes a closed execution from the state, with its index keys. It advances the cuts, and records a gap if the
// archive still lacks the execution. If the job is deleted and nothing else refers to it, the job's record is removed
// too.
func Drop(tx *txn.Tx, x *txn.Execution) {
	j := tx.Job(x.Uid)
	// The cut comes first: a job without a cut infers one from its counters and indices, which must still include x.
	advanceCuts(tx, j, x)
	addGapIfUnarchived(tx, x)
	rememberDroppedRun(tx, j, x)
	remove(tx, j, x)
}

// Withdraw removes a skip that has turned out to be wrong. Unlike [Drop], it leaves no sign that history is missing.
func Withdraw(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	j.SkipCount -= min(j.SkipCount, x.Skips)
	tx.SaveJob(j)
	remove(tx, j, x)
}

// remove deletes a closed execution with its index keys, and all references to it.
func remove(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if j.LastFailure == x.Id {
		j.LastFailure = 0
	}
	if j.LastSkip == x.Id {
		j.LastSkip = 0
	}
	ForgetBroken(tx, x)
	tx.Unindex(x)
	tx.Meta.HistoryBytes -= x.HistoryBytes
	tx.KV.Del(records.Executions.Key(x.Id))
	tx.State.Unsuccessful.Delete(x.Id)
	x.Gone = true
	tx.DropJobIfUnused(j)
}

// rememberDroppedRun stores the id and outcome of a run that leaves the history, if it is the newest dropped run that
// succeeded, failed or was lost. [stats.IsOutdated] needs them: cancelled runs can push a success out of the history,
// while an older lost run stays and is reopened later.
func rememberDroppedRun(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if stats.HasVerdict(x) && x.Id > j.DroppedRun {
		j.DroppedRun = x.Id
		j.DroppedOutcome = x.Outcome
		tx.SaveJob(j)
	}
}

// DropVersionIfUnused deletes a version of a job's definition, unless the version is current, is kept for a rollback,
// or is used by an open execution. A deleted job keeps only the versions of its open executions.
func DropVersionIfUnused(tx *txn.Tx, j *txn.Job, version uint64) {
	if !j.Deleted && (j.Version == version || (j.Oldest != 0 && j.Oldest <= version && version < j.Version)) {
		return
	}
	if _, used := records.FirstID(tx.KV, records.Open.OfVersion(j.Uid, version)); !used {
		preserveValues(tx, j, version)
		tx.KV.Del(records.Definitions.Key(j.Uid, version))
		tx.State.Versions.Drop(j.Uid, version)
	}
}

// preserveValues copies the effective parameter values into each closed execution of a job version that is about to be
// deleted. Without the definition, nobody could tell which defaults these executions ran with.
func preserveValues(tx *txn.Tx, j *txn.Job, version uint64) {
	def := tx.State.Definition(tx.KV, j.Uid, version)
	if def == nil || len(def.Job.Params) == 0 {
		return
	}
	for _, id := range load.AllClosedIDs(tx.KV, j.Uid) {
		if jobVersionOf(tx, id) == version {
			x := tx.Execution(id)
			x.Values = values.ForLists(def, x.ExecutionRecord)
			tx.SaveExecution(x)
		}
	}
}

// jobVersionOf returns the JobVersion of an execution. It avoids decoding the stored record.
func jobVersionOf(tx *txn.Tx, id uint64) uint64 {
	if x, isLoaded := tx.Executions[id]; isLoaded {
		return x.JobVersion
	}
	record, _ := tx.KV.Get(records.Executions.Key(id))
	return peek.Number(record, field.ExecutionVersion)
}
