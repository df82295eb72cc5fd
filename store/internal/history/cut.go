package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Each job, and the cluster, records how far its history has been cut, so that a list can say since when
// it is complete.

// IsNotable reports whether a closed execution is a failure, a miss or a repair.
func IsNotable(outcome uint32, missed bool, cause uint32) bool {
	return facts.IsFailure(outcome) || missed || orrery.CauseKind(cause) == orrery.CauseRepair
}

func notable(x *txn.Execution) bool { return IsNotable(x.Outcome, x.Missed, x.Cause) }

// noteCut records that an execution is about to leave the history.
func noteCut(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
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

// Disown keeps the cut of a job that is deleted or leaves its scope, for the lists of its former team. It may be nil.
func Disown(tx *txn.Tx, cut *orrerypb.HistoryCut) {
	if cut != nil && tx.Has(feature.ArchiveGaps) {
		tx.Meta.UnownedCut = LaterCut(tx.Meta.UnownedCut, cut)
	}
}

// LaterCut combines two cuts, which may be nil.
func LaterCut(a, b *orrerypb.HistoryCut) *orrerypb.HistoryCut {
	return &orrerypb.HistoryCut{
		NotableNs: max(a.GetNotableNs(), b.GetNotableNs()),
		RunsNs:    max(a.GetRunsNs(), b.GetRunsNs()),
		SkipsNs:   max(a.GetSkipsNs(), b.GetSkipsNs()),
	}
}

func cutAt(ns int64) *orrerypb.HistoryCut {
	return &orrerypb.HistoryCut{NotableNs: ns, RunsNs: ns, SkipsNs: ns}
}

// PresumedCut infers the cut of a job from before version 7 from its counters: if they count more than the history
// has, it is complete since its oldest record. def may be nil.
func PresumedCut(
	t *kv.Tx, j *orrerypb.JobState, def *defs.Definition, record func(id uint64) *orrerypb.ExecutionRecord,
) *orrerypb.HistoryCut {
	cut := new(orrerypb.HistoryCut)
	if def != nil && j.CountsSinceNs > def.Record.CreatedNs { // it was cleared
		cut = cutAt(j.CountsSinceNs)
	}
	if j.SuccessCount+j.ErrorCount > j.Kept-j.SkipsKept {
		cut.RunsNs = max(j.LastSuccessNs, j.LastErrorNs)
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

// PresumedClusterCut is the cut of all jobs before version 7, which only knows whether an id is missing.
func PresumedClusterCut(s *txn.State) *orrerypb.HistoryCut {
	if s.Meta.LastExecution == uint64(s.KV.Count(records.Executions.Prefix)) {
		return nil
	}
	return cutAt(s.Meta.LastAtNs)
}

// MigrateCut starts the cluster's cut.
func MigrateCut(tx *txn.Tx) {
	tx.Flush()
	if !tx.State.NoHistory {
		tx.Meta.Cut, tx.Meta.UnownedCut = PresumedClusterCut(tx.State), PresumedClusterCut(tx.State)
	}
}
