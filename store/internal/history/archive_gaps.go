package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// This file finds the history that has no rows in the archive. What a restore loses is in backup_archive.go.

// hasNoHistory reports whether the job of an execution stays out of the archive.
func hasNoHistory(tx *txn.Tx, x *txn.Execution) bool {
	def := cmp.Or(tx.Job(x.Uid).Def, x.Def)
	return def != nil && def.Job.History == orrery.NoHistory
}

// noteUnarchived records a gap if an execution is about to leave the history before the archive has got it.
func noteUnarchived(tx *txn.Tx, x *txn.Execution) {
	if tx.Meta.Archive == nil || IsEndedByRestore(x.ExecutionRecord) {
		return
	}
	outbox := tx.ArchiveOutbox()
	if cause, awaits := outbox.Awaits(x.ArchiveRow); awaits {
		outbox.AddGap(gap.OfExecution(pick.If(hasNoHistory(tx, x), gap.NoHistory, cause), x.ExecutionRecord))
	}
}

// forgotten is [archive.Writer.Forgotten]. It examines each job and each key of the audit log.
func forgotten(tx *txn.Tx) (gaps []*orrerypb.ArchiveGap) {
	if until := max(endOfCut(tx.Meta.UnownedCut), tx.Meta.Restored.GetAtNs()); until != 0 {
		gaps = append(gaps, &orrerypb.ArchiveGap{Cause: string(gap.Before), ToNs: until - 1})
	}
	if until := max(auditCut(tx), tx.Meta.Restored.GetTakenOverNs()); until != 0 {
		gaps = append(gaps, &orrerypb.ArchiveGap{Cause: string(gap.AuditBefore), ToNs: until})
	}
	eachCutJob(tx, func(j *orrerypb.JobState) { gaps = archive.Collect(gaps, gapOfCut(gap.Before, j)) })
	return gaps
}

// eachCutJob calls fn for the jobs that have lost some of their history. It must not write.
func eachCutJob(tx *txn.Tx, fn func(*orrerypb.JobState)) {
	tx.Flush()
	tx.KV.Scan(records.Jobs.Prefix, "", func(_, value string) bool {
		if peek.Bytes(value, field.StateCut) != "" {
			j := new(orrerypb.JobState)
			records.Decode(value, j)
			fn(j)
		}
		return true
	})
}

// gapOfCut returns the gap for all that has left the history of a job.
func gapOfCut(cause gap.Cause, j *orrerypb.JobState) *orrerypb.ArchiveGap {
	return &orrerypb.ArchiveGap{
		Cause: string(cause), Scope: cmp.Or(j.Scope, gap.Unscoped), Job: j.Name, Uid: j.Uid, ToNs: endOfCut(j.Cut) - 1,
	}
}

// endOfCut returns the creation time from which a history is complete; 0 for a nil cut.
func endOfCut(cut *orrerypb.HistoryCut) int64 {
	return max(cut.GetNotableNs(), cut.GetRunsNs(), cut.GetSkipsNs())
}

// auditCut returns the time up to which entries may have left the audit log, or 0. Only a restore skips ids.
func auditCut(tx *txn.Tx) (until int64) {
	times := map[uint64]int64{tx.Meta.LastAudit + 1: tx.At}
	tx.KV.Scan(records.Audit.Prefix, "", func(key, _ string) bool {
		times[records.LastNumber(key)] = records.Audit.Time(key)
		return true
	})
	var previous uint64
	for _, id := range slices.Sorted(maps.Keys(times)) {
		if missing := id - previous - 1; missing > 0 && (missing < facts.RestoreGap || previous == 0) {
			until = max(until, times[id])
		}
		previous = id
	}
	return until
}

// MigrateGaps records what the jobs with history: 0 have kept out of the archive so far.
func MigrateGaps(tx *txn.Tx) {
	if !tx.ArchiveOutbox().IsOn() {
		return
	}
	var gaps []*orrerypb.ArchiveGap
	eachCutJob(tx, func(j *orrerypb.JobState) {
		if load.Definition(tx.KV, j.Uid, j.Version).GetJob().GetHistory() == orrery.NoHistory {
			g := gapOfCut(gap.NoHistory, j)
			g.ToNs = max(g.ToNs, j.LastErrorNs) // the latest failure is only in the state
			gaps = archive.Collect(gaps, g)
		}
	})
	for _, g := range gaps {
		tx.ArchiveOutbox().AddGap(g)
	}
}
