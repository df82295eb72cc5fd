package history

import (
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A cluster that is rebuilt has only a snapshot and the archive. Its schedules say what was due since the snapshot, but
// nothing would say what people, calls, files and messages have asked for. So the archive gets that within seconds.

// ArchiveAccepted queues a row for a new execution if it [restore.IsAccepted]. Unlike the row for its end, this row has
// the secret values that the execution was given, encrypted.
func ArchiveAccepted(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if !archivesAccepted(tx, j) || !restore.IsAccepted(x.ExecutionRecord) {
		return
	}
	record := codec.Clone(ArchivedOf(x))
	record.Given = x.Given
	addAccepted(tx, j, &orrerypb.Accepted{Execution: record})
}

// ArchiveBooking queues a row for a booking that was made, changed or discarded. b is nil if it was cancelled, and its
// key is free again.
func ArchiveBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	if archivesAccepted(tx, j) {
		addAccepted(tx, j, &orrerypb.Accepted{Key: key, Booking: b})
	}
}

// ArchiveDismissal queues a row for the undone work of an execution and a date that a person has let go.
func ArchiveDismissal(tx *txn.Tx, j *txn.Job, execution uint64, date int32) {
	if archivesAccepted(tx, j) {
		record := &orrerypb.ExecutionRecord{Id: execution, Date: date, Dismissed: true}
		addAccepted(tx, j, &orrerypb.Accepted{Execution: record})
	}
}

// archivesAccepted reports whether a job's accepted work gets rows. They also wait for an archive that a restore has left
// off, because no copy of the history would add them later.
func archivesAccepted(tx *txn.Tx, j *txn.Job) bool {
	if a := tx.Meta.Archive; (a.GetLocation() == nil && !a.GetUndecided()) || tx.Restoring {
		return false
	}
	return j.Def != nil && j.Def.Job.History != job.NoHistory
}

func addAccepted(tx *txn.Tx, j *txn.Job, work *orrerypb.Accepted) {
	work.Uid = j.Uid
	work.Job = j.Name
	work.Scope = j.Scope
	tx.ArchiveOutbox().AddAccepted(work)
}

// endsAcceptedWork reports whether the end of x is archived as promptly as its work was, so that a restore need not
// doubt it.
func endsAcceptedWork(x *txn.Execution) bool {
	return x.Subject != 0 || x.OwnDate || restore.IsAccepted(x.ExecutionRecord)
}

// mayBeWithdrawn reports whether x is a restore's guess that an unread archive may still correct. It gets no row, because
// a row cannot be taken back. The restore has recorded a gap for that time. No gap covers what is held
// afterwards, or a run of this cluster that a later restore stops.
func mayBeWithdrawn(tx *txn.Tx, x *txn.Execution) bool {
	unread := tx.Meta.Restored.GetUnread()
	if unread == nil || x.Reason != string(execution.ReasonRestored) || x.ClosedNs > tx.Meta.Restored.AtNs {
		return false
	}
	return x.Outcome == uint32(execution.OutcomeSkipped) || x.Id <= unread.LastExecution
}
