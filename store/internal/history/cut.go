package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A cut ([orrerypb.HistoryCut]) records from which creation time on a history is complete: executions that were created
// earlier may have been dropped. A cut has one time for each of three kinds of executions, because each kind has its
// own retention: notable executions (failures, misses and repairs), other skips, and other runs. A time of 0 means that
// no execution of that kind was dropped.
//
// Each job has a cut. The cluster has two: Meta.Cut covers all executions, and Meta.UnownedCut covers the executions of
// jobs that were deleted or have moved to another scope.

// IsNotable reports whether a closed execution is a failure, a miss or a repair. Such executions are kept longer than
// routine ones. The arguments are the fields of the same names in an ExecutionRecord.
func IsNotable(outcome uint32, missed bool, cause uint32) bool {
	return facts.IsFailure(outcome) || missed || execution.CauseKind(cause) == execution.CauseRepair
}

// notable is [IsNotable] for a decoded execution.
func notable(x *txn.Execution) bool { return IsNotable(x.Outcome, x.Missed, x.Cause) }

// advanceCuts records that x, an execution of the job j, is about to be dropped from the history. In the job's cut and
// in the cluster's, it raises the time for x's kind to just after x's creation. For example, dropping a successful run
// that was created at 09:00 records that successful runs are complete only after 09:00, and leaves the times for
// failures and skips unchanged.
//
// If j is deleted or is no longer in x's scope, Meta.UnownedCut is raised too. advanceCuts saves j.
func advanceCuts(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !tx.Has(feature.KeptByAge) || tx.State.NoHistory {
		return
	}
	if j.Cut == nil {
		j.Cut = PresumedCut(tx.KV, j.JobState, j.Def, func(id uint64) *orrerypb.ExecutionRecord {
			return tx.Execution(id).ExecutionRecord
		})
	}
	cut := new(orrerypb.HistoryCut)
	switch {
	case notable(x):
		cut.NotableNs = x.CreatedNs + 1
	case x.Skips > 0:
		cut.SkipsNs = x.CreatedNs + 1
	default:
		cut.RunsNs = x.CreatedNs + 1
	}
	j.Cut, tx.Meta.Cut = LaterCut(j.Cut, cut), LaterCut(tx.Meta.Cut, cut)
	if j.Deleted || x.Scope != j.Scope {
		tx.Meta.UnownedCut = LaterCut(tx.Meta.UnownedCut, cut)
	}
	tx.SaveJob(j)
}

// DisownCut merges the cut of a job into Meta.UnownedCut, when the job is deleted or leaves its scope. A list of the
// executions in the job's former scope can then still warn that executions are missing. A nil cut is ignored.
func DisownCut(tx *txn.Tx, cut *orrerypb.HistoryCut) {
	if cut != nil && tx.Has(feature.ArchiveGaps) {
		tx.Meta.UnownedCut = LaterCut(tx.Meta.UnownedCut, cut)
	}
}

// LaterCut returns a new cut that has, for each kind of execution, the later of the times in a and b. Either may be
// nil.
func LaterCut(a, b *orrerypb.HistoryCut) *orrerypb.HistoryCut {
	return &orrerypb.HistoryCut{
		NotableNs: max(a.GetNotableNs(), b.GetNotableNs()),
		RunsNs:    max(a.GetRunsNs(), b.GetRunsNs()),
		SkipsNs:   max(a.GetSkipsNs(), b.GetSkipsNs()),
	}
}

// cutAt returns a cut with the same time for all kinds of executions.
func cutAt(ns int64) *orrerypb.HistoryCut {
	return &orrerypb.HistoryCut{NotableNs: ns, RunsNs: ns, SkipsNs: ns}
}

// endOfCut returns the creation time from which a history is complete for all kinds of executions, or 0 for a nil cut.
func endOfCut(cut *orrerypb.HistoryCut) int64 {
	return max(cut.GetNotableNs(), cut.GetRunsNs(), cut.GetSkipsNs())
}

// PresumedCut estimates the cut of a job that was stored before version 7 of the state, when cuts were not recorded. If
// the job's counters show more runs than its history holds, some runs were dropped, and the history is assumed to be
// complete from the oldest remaining run on. Skips are treated in the same way.
//
// The function record loads an execution by id. def may be nil. The result is never nil.
func PresumedCut(
	t *kv.Tx, j *orrerypb.JobState, def *defs.Definition, record func(id uint64) *orrerypb.ExecutionRecord,
) *orrerypb.HistoryCut {
	cut := new(orrerypb.HistoryCut)
	if def != nil && j.CountsSinceNs > def.Record.CreatedNs { // a user has cleared the history
		cut = cutAt(j.CountsSinceNs)
	}
	if j.SuccessCount+j.ErrorCount > j.Kept-j.SkipsKept {
		cut.RunsNs = max(j.LastSuccessNs, j.LastErrorNs)
		// The latest failure is kept longer than the runs around it, so its creation time does not show where the
		// complete history begins.
		runs := slices.DeleteFunc(records.AllIDs(t, records.Runs.Of(j.Uid)), func(id uint64) bool {
			return id == j.LastFailure
		})
		if len(runs) > 0 {
			cut.RunsNs = record(runs[0]).CreatedNs
		}
		cut.NotableNs = cut.RunsNs
	}
	skips, since := uint64(0), j.LastSkipNs
	for _, id := range records.AllIDs(t, records.Skips.Of(j.Uid)) {
		x := record(id)
		skips, since = skips+x.Skips, min(since, x.CreatedNs)
	}
	if j.SkipCount > skips {
		cut.SkipsNs = since
	}
	return cut
}

// PresumedClusterCut infers the cluster's cut for a state from before version 7. It returns nil if the state still has
// every execution that was ever created. Otherwise nothing tells which executions are missing, so the cut is the time
// of the latest command.
func PresumedClusterCut(s *txn.State) *orrerypb.HistoryCut {
	if s.Meta.LastExecution == uint64(s.KV.Count(records.Executions.Prefix)) {
		return nil
	}
	return cutAt(s.Meta.LastAtNs)
}

// MigrateCut initializes the cluster's cuts when the state is raised to [feature.KeptByAge].
func MigrateCut(tx *txn.Tx) {
	tx.Flush() // PresumedClusterCut counts the stored records
	if !tx.State.NoHistory {
		tx.Meta.Cut, tx.Meta.UnownedCut = PresumedClusterCut(tx.State), PresumedClusterCut(tx.State)
	}
}
