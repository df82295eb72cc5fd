package backup

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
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

// A restore adds no rows while it settles work: what it cancels may have ended otherwise, and be archived so. At its
// end, it gives a row or a gap to all that has neither.

// backupArchive is what a backup knew of its archive before it was adapted.
type backupArchive struct {
	archive.Kept
	meta      *orrerypb.StateMeta
	openSince int64 // all that was created before had ended
}

func archiveOfBackup(s *txn.State) backupArchive {
	b := backupArchive{meta: s.Meta}
	s.KV.View(func(t *kv.Tx) {
		b.Kept = archive.Keep(t, s.Meta.Archive)
		b.openSince = archive.OpenSince(t, s.Meta.LastAtNs)
	})
	return b
}

// settleArchive adds those rows and gaps. The executions above lastID are those that the restore has made.
func (c backupTransaction) settleArchive(backup backupArchive, lastID uint64) {
	if !c.Has(feature.ArchiveGaps) {
		return
	}
	if c.Meta.Archive == nil && c.as.With.Archived != nil { // the backup is older than the archive
		c.Meta.Archive = &orrerypb.ArchiveState{LastRow: facts.RestoreGap + restore.LastIDIn(c.evidence)}
	}
	if c.Meta.Archive == nil {
		return
	}
	hadArchive := c.as.Work.meta.GetArchive() != nil
	if hadArchive {
		c.noteWaitingRows()
		c.accountForClosed()
		c.accountForOpen()
	}
	if !hadArchive || !c.plan.Own {
		c.inheritArchive(backup)
	}
	c.archiveAbove(lastID)
}

// archiveAbove adds the rows of the executions above an id, and has all rows written.
func (c backupTransaction) archiveAbove(lastID uint64) {
	for id := lastID + 1; id <= c.Meta.LastExecution; id++ {
		if x := c.Execution(id); x != nil && x.ArchiveRow == 0 {
			c.Save(x)
			history.Archive(c.Tx, x)
		}
	}
	c.Meta.Archive.Flush = c.Meta.Archive.LastRow
}

// survivorOf returns what an execution of the replaced state has become, or nil.
func (c backupTransaction) survivorOf(replaced *orrerypb.ExecutionRecord) *txn.Execution {
	x := c.Execution(replaced.Id)
	if x == nil || !restore.IsSameRun(x.ExecutionRecord, replaced) {
		return nil
	}
	return x
}

// noteWaitingRows keeps a copy of the history from adding the executions again that wait in the outbox under another
// number, as they do after an earlier restore of the same backup.
func (c backupTransaction) noteWaitingRows() {
	if a := c.Meta.Archive; a.Location != nil && a.Copy == nil {
		return
	}
	for _, row := range c.as.Work.archive.Rows() {
		if row.GetExecution() == nil {
			continue
		}
		if x := c.survivorOf(row.GetExecution()); x != nil && x.ArchiveRow != 0 && x.ArchiveRow < row.Number {
			x.ArchiveRow = row.Number
			c.Save(x)
		}
	}
}

// accountForClosed records the gaps for the history that only the replaced state had.
func (c backupTransaction) accountForClosed() {
	outbox := c.ArchiveOutbox()
	for _, value := range c.as.Work.closed {
		cause, awaits := outbox.Awaits(peek.Number(value, executionRow))
		if !awaits {
			continue
		}
		replaced := new(orrerypb.ExecutionRecord)
		records.Decode(value, replaced)
		if x := c.survivorOf(replaced); x == nil || history.IsEndedByRestore(x.ExecutionRecord) {
			outbox.AddGap(gap.OfExecution(cause, replaced))
		}
	}
}

var executionRow = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "archive_row")

// accountForOpen gives a row or a gap to each open execution of the replaced state that does not continue. No other
// cluster can have archived another end of those.
func (c backupTransaction) accountForOpen() {
	outbox := c.ArchiveOutbox()
	for _, run := range c.as.Work.open {
		switch x := c.survivorOf(run.ExecutionRecord); {
		case x != nil && outbox.IsOn():
			c.Save(x)
			history.Archive(c.Tx, x)
		case x == nil || history.IsEndedByRestore(x.ExecutionRecord):
			g := gap.OfExecution(gap.Lost, run.ExecutionRecord)
			g.CreatedNs = run.CreatedNs
			g.FromNs = run.CreatedNs
			outbox.AddGap(g)
		}
	}
}

// inheritArchive continues the history of another cluster. What that has done since its last file is lost.
func (c backupTransaction) inheritArchive(backup backupArchive) {
	written := restore.WrittenIn(c.evidence)
	lost := &orrerypb.ArchiveGap{
		Cause:     string(gap.Lost),
		CreatedNs: max(backup.openSince, written.SettledNs),
		FromNs:    max(backup.meta.LastAtNs, written.UntilNs),
	}
	lost.ToNs = max(c.Meta.Restored.GetAtNs(), lost.CreatedNs, lost.FromNs)
	a := backup.meta.Archive
	if a.GetLocation() == nil || a.Copy != nil { // the restore may have pushed out history that had no row yet
		lost.CreatedNs = min(lost.CreatedNs, c.droppedSince)
	}
	history.ArchiveWriter(c.Tx).Inherit(backup.Kept, written.Row, lost)
}
