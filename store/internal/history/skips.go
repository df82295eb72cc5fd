package history

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// SkipsKept is the most records of recent skips that a job keeps. One record covers a single skip or a range of due
// times. Skips have their own limit because a job that is due every second would otherwise lose all its history to the
// skips during one long run.
const SkipsKept = 20

// AddSkip counts a skipped execution, and adds it to the history and the archive. Consecutive skips that differ only
// in their due times share one record, unless another job depends on this job. If x is merged into the previous
// record, x is marked as Gone, and j.LastSkip is the id of the shared record.
func AddSkip(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	j.SkipCount++
	j.LastSkipNs = tx.At
	isNew := x.Counts == index.Counts{} // never saved: the current command both creates and skips x
	_, hasDependents := records.FirstID(tx.KV, records.Edges.Of(j.Name))
	last := tx.Execution(j.LastSkip)
	if isNew && !hasDependents && last != nil && extendsSkip(last.ExecutionRecord, x.ExecutionRecord) {
		last.SkippedToNs = max(x.DueNs, x.SkippedToNs)
		last.Skips++
		last.ClosedNs = x.ClosedNs
		last.ClosedIndex = x.ClosedIndex
		x.Gone = true
		tx.SaveExecution(last)
		Archive(tx, last)
		tx.SaveJob(j)
		return
	}
	x.Skips = 1
	tx.SaveExecution(x)
	Archive(tx, x)
	if isNew {
		j.LastSkip = x.Id
	}
	tx.SaveJob(j)
}

// extendsSkip reports whether the skip x may be merged into the record last: both are scheduled, x is due later, and
// both were skipped for the same reason under the same version of the job. An owed skip must also be for the same date
// and values. The caller ensures, by JobState.LastSkip, that no other execution came in between.
func extendsSkip(last, x *orrerypb.ExecutionRecord) bool {
	return x.DueNs > last.DueNs && x.Cause == last.Cause && execution.CauseKind(x.Cause) == execution.CauseScheduled &&
		x.Reason == last.Reason && x.Blocker == last.Blocker && x.Pause == last.Pause &&
		x.JobVersion == last.JobVersion && (!x.Owed || facts.SameWork(last, x))
}
