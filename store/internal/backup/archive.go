package backup

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// settleArchive brings the archive up to date at the end of a restore. Each execution that the archive would otherwise
// miss gets a row or a gap, which is a note that history is missing. The executions with ids above lastID are those
// that the restore has created.
//
// Until this step, the restore archives nothing. An execution that it cancels may really have succeeded after the
// backup was taken, and a new row would replace the true outcome in the archive.
func (r *restorer) settleArchive(tx *txn.Tx, backup backupArchive, lastID uint64) {
	if tx.Meta.Archive == nil && r.as.With.Archived != nil { // the backup is older than the archive
		tx.Meta.Archive = &orrerypb.ArchiveState{LastRow: facts.RestoreGap + restore.LastIDIn(r.witnesses.evidence)}
	}
	if tx.Meta.Archive == nil {
		return
	}
	hadArchive := r.witnesses.replaced.meta.GetArchive() != nil
	if hadArchive {
		adoptQueuedRows(tx, r.witnesses)
		accountForClosed(tx, r.witnesses)
		accountForOpen(tx, r.witnesses)
	}
	if !hadArchive || !r.witnesses.ownBackup {
		inheritArchive(tx, r.witnesses, backup, r.droppedSince)
	}
	archiveAbove(tx, lastID)
}

// backupArchive is what a backup knew about its archive before the restore changed anything.
type backupArchive struct {
	archive.Kept
	meta      *orrerypb.StateMeta
	openSince int64 // Unix nanoseconds; all executions that were created before this time had closed
}

func archiveOfBackup(s *txn.State) backupArchive {
	b := backupArchive{meta: s.Meta}
	s.KV.View(func(t *kv.Tx) {
		b.Kept = archive.Keep(t, s.Meta.Archive)
		b.openSince = archive.OpenSince(t, s.Meta.LastAtNs)
	})
	return b
}

// archiveAbove queues an archive row for each closed execution with an id above lastID that has no row yet. It then
// asks for all queued rows to be written without delay.
func archiveAbove(tx *txn.Tx, lastID uint64) {
	for id := lastID + 1; id <= tx.Meta.LastExecution; id++ {
		if x := tx.Execution(id); x != nil && x.ArchiveRow == 0 {
			tx.SaveExecution(x)
			history.Archive(tx, x)
		}
	}
	tx.Meta.Archive.Flush = tx.Meta.Archive.LastRow
}

// survivorOf returns the restored state's record of an execution of the replaced state, or nil if it has none.
func survivorOf(tx *txn.Tx, replaced *orrerypb.ExecutionRecord) *txn.Execution {
	x := tx.Execution(replaced.Id)
	if x == nil || !restore.IsSameRun(x.ExecutionRecord, replaced) {
		return nil
	}
	return x
}

// adoptQueuedRows points executions to the newer rows that are already queued for them in the replaced state's archive
// outbox, as happens when the same backup is restored twice. A copy of the history to the archive would otherwise queue
// these executions again.
func adoptQueuedRows(tx *txn.Tx, w *witnesses) {
	if a := tx.Meta.Archive; a.Location != nil && a.Copy == nil {
		return
	}
	for _, row := range w.replaced.archive.Rows() {
		if row.GetExecution() == nil {
			continue
		}
		if x := survivorOf(tx, row.GetExecution()); x != nil && x.ArchiveRow != 0 && x.ArchiveRow < row.Number {
			x.ArchiveRow = row.Number
			tx.SaveExecution(x)
		}
	}
}

// accountForClosed records a gap in the archive for each closed execution of the replaced state that was not archived
// yet, and whose outcome the restored state does not have.
func accountForClosed(tx *txn.Tx, w *witnesses) {
	outbox := tx.ArchiveOutbox()
	for _, value := range w.replaced.closed {
		cause, awaits := outbox.Awaits(peek.Number(value, executionRow))
		if !awaits {
			continue
		}
		replaced := new(orrerypb.ExecutionRecord)
		records.Decode(value, replaced)
		if x := survivorOf(tx, replaced); x == nil || history.IsEndedByRestore(x.ExecutionRecord) {
			outbox.AddGap(gap.OfExecution(cause, replaced))
		}
	}
}

// These fields can be read without decoding the whole execution.
var (
	executionID  = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "id")
	executionRow = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "archive_row")
)

// formerRow implements [txn.Tx.FormerRow]. A restore that replays a change, such as the creation of a repair, arrives at a
// record that the replaced state has archived already.
func (r *restorer) formerRow(x *orrerypb.ExecutionRecord) uint64 {
	if r.closedByID == nil {
		r.closedByID = map[uint64]string{}
		for _, value := range r.witnesses.replaced.closed {
			r.closedByID[peek.Number(value, executionID)] = value
		}
	}
	value, found := r.closedByID[x.Id]
	if !found {
		return 0
	}
	former := new(orrerypb.ExecutionRecord)
	records.Decode(value, former)
	row := former.ArchiveRow
	former.ArchiveRow = x.ArchiveRow
	if !proto.Equal(former, x) {
		return 0
	}
	return row
}

// accountForOpen adds an archive row or a gap for each open execution of the replaced state that the restore has ended
// or dropped. A row is safe here: the execution was still open, so the archive has no other outcome for it.
func accountForOpen(tx *txn.Tx, w *witnesses) {
	outbox := tx.ArchiveOutbox()
	for _, run := range w.replaced.open {
		switch x := survivorOf(tx, run.ExecutionRecord); {
		case x != nil && outbox.IsOn():
			tx.SaveExecution(x)
			history.Archive(tx, x)
		case x == nil || history.IsEndedByRestore(x.ExecutionRecord):
			g := gap.OfExecution(gap.Lost, run.ExecutionRecord)
			g.CreatedNs = run.CreatedNs
			g.FromNs = run.CreatedNs
			outbox.AddGap(g)
		}
	}
}

// inheritArchive continues the archive of the cluster that wrote the backup, and records a gap for the time between
// that cluster's last archived row and the restore. droppedSince is the creation time of the oldest execution that the
// restore has removed from the history.
func inheritArchive(tx *txn.Tx, w *witnesses, backup backupArchive, droppedSince int64) {
	written := restore.WrittenIn(w.evidence)
	lost := &orrerypb.ArchiveGap{
		Cause:     string(gap.Lost),
		CreatedNs: max(backup.openSince, written.SettledNs),
		FromNs:    max(backup.meta.LastAtNs, written.UntilNs),
	}
	lost.ToNs = max(tx.Meta.Restored.GetAtNs(), lost.CreatedNs, lost.FromNs)
	a := backup.meta.Archive
	// If the backup's history was not fully archived, the restore may have trimmed executions that had no row yet.
	if a.GetLocation() == nil || a.Copy != nil {
		lost.CreatedNs = min(lost.CreatedNs, droppedSince)
	}
	history.ArchiveWriter(tx).Inherit(backup.Kept, written.Row, lost)
}
