package history

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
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
	if tx.State.NoHistory {
		return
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
	if cut != nil {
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

// endOfCut returns the creation time from which a history is complete for all kinds of executions, or 0 for a nil cut.
func endOfCut(cut *orrerypb.HistoryCut) int64 {
	return max(cut.GetNotableNs(), cut.GetRunsNs(), cut.GetSkipsNs())
}
