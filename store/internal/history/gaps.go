package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// This file describes, as gaps, the history that never reaches the archive. Package backup adds the gaps for the
// history that a restore loses.

// addGapIfUnarchived records a gap for an execution that is about to leave the history without having been queued for
// the archive.
func addGapIfUnarchived(tx *txn.Tx, x *txn.Execution) {
	if tx.Meta.Archive == nil || IsEndedByRestore(x.ExecutionRecord) {
		return
	}
	outbox := tx.ArchiveOutbox()
	if cause, awaits := outbox.Awaits(x.ArchiveRow); awaits {
		outbox.AddGap(gap.OfExecution(pick.If(hasNoHistory(tx, x), gap.NoHistory, cause), x.ExecutionRecord))
	}
}

// hasNoHistory reports whether an execution stays out of the archive because its job sets history: 0. The job's
// current definition decides or, if that is gone, the version that the execution ran under.
func hasNoHistory(tx *txn.Tx, x *txn.Execution) bool {
	def := cmp.Or(tx.Job(x.Uid).Def, x.Def)
	return def != nil && def.Job.History == job.NoHistory
}

// gapsBeforeArchive returns gaps for all executions and audit entries that have already left the state, and that a new
// archive will therefore never get. It scans every job and every key of the audit log. It implements
// [archive.Writer.Forgotten].
func gapsBeforeArchive(tx *txn.Tx) (gaps []*orrerypb.ArchiveGap) {
	if until := max(endOfCut(tx.Meta.UnownedCut), tx.Meta.Restored.GetAtNs()); until != 0 {
		gaps = append(gaps, &orrerypb.ArchiveGap{Cause: string(gap.Before), ToNs: until - 1})
	}
	if until := max(auditCut(tx), tx.Meta.Restored.GetTakenOverNs()); until != 0 {
		gaps = append(gaps, &orrerypb.ArchiveGap{Cause: string(gap.AuditBefore), ToNs: until})
	}
	eachCutJob(tx, func(j *orrerypb.JobState) { gaps = archive.Collect(gaps, gapOfCut(gap.Before, j)) })
	return gaps
}

// eachCutJob calls fn for each job that has lost some of its history. fn runs during a scan, and must not write to the
// state.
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

// gapOfCut returns a gap that covers every execution that has left the job's history.
func gapOfCut(cause gap.Cause, j *orrerypb.JobState) *orrerypb.ArchiveGap {
	return &orrerypb.ArchiveGap{
		Cause: string(cause), Scope: cmp.Or(j.Scope, gap.Unscoped), Job: j.Name, Uid: j.Uid, ToNs: endOfCut(j.Cut) - 1,
	}
}

// auditCut returns the time up to which entries may have been dropped from the audit log, or 0 if the log is complete.
// Ids are consecutive, so a missing id means a dropped entry. The exception is a jump of at least [facts.RestoreGap]
// between two entries, which a restore makes on purpose.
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
