package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Archive queues a copy of a closed execution in the archive's outbox, and stores the row's number in the execution.
// For a job that keeps no history it queues a gap instead. It does nothing if the execution is open, or the cluster
// never had an archive. The caller must have saved the execution.
func Archive(tx *txn.Tx, x *txn.Execution) {
	outbox := tx.ArchiveOutbox()
	switch {
	case tx.Meta.Archive == nil || !x.Closed() || mayBeWithdrawn(tx, x):
	case tx.FormerRow != nil && tx.FormerRow(x.ExecutionRecord) != 0:
		x.ArchiveRow = tx.FormerRow(x.ExecutionRecord)
	case outbox.IsOn() && !hasNoHistory(tx, x):
		x.ArchiveRow = outbox.AddExecution(ArchivedOf(x))
		if endsAcceptedWork(x) {
			tx.Meta.Archive.Prompt = max(tx.Meta.Archive.Prompt, x.ArchiveRow)
		}
	case outbox.IsOn():
		x.ArchiveRow = outbox.AddGap(gap.OfExecution(gap.NoHistory, x.ExecutionRecord))
	default:
		x.ArchiveRow = 0 // the archive is off, so any earlier copy of x is now out of date
	}
}

// ArchivedOf returns an execution in the form that is archived, which is what clients see: with its parameter values,
// but without secret values and without the output that jobs hand to one another. The result may be x's own record,
// and must not be modified.
func ArchivedOf(x *txn.Execution) *orrerypb.ExecutionRecord {
	isPlain := x.Given == nil && x.Inherited == nil && len(x.Parents)+len(x.Carried)+len(x.SealedResults) == 0 &&
		len(x.Outputs) == 0 &&
		!slices.ContainsFunc(x.Slots, func(s *orrerypb.SlotRecord) bool { return s.Handed != nil })
	listed := values.ForLists(x.Def, x.ExecutionRecord)
	if isPlain && len(listed) == 0 {
		return x.ExecutionRecord
	}
	r := codec.Clone(x.ExecutionRecord)
	r.Values = listed
	r.SealedResults = nil
	r.Outputs = nil
	redactSealed(r.Given)
	redactSealed(r.SharedGiven)
	redactSealed(r.Inherited)
	for _, carried := range r.Carried {
		redactSealed(carried)
	}
	for _, p := range r.Parents {
		p.Output = nil
		p.Stdout = nil
		p.Sealed = nil
	}
	for _, slot := range r.Slots {
		slot.Handed = nil
		redactSealed(slot.Item.GetSource().GetResults())
	}
	return r
}

// redactSealed erases the encrypted values in place, and keeps their names. values may be nil.
func redactSealed(values *orrerypb.Values) {
	for name := range values.GetSealed() {
		values.Sealed[name] = nil
	}
}

// IsEndedByRestore reports whether an execution was stopped by a restore from a snapshot. Such an execution is left
// out when existing history is copied to the archive, because the archive may already have the outcome that the
// execution really had.
func IsEndedByRestore(x *orrerypb.ExecutionRecord) bool {
	return x.Cancelling == string(execution.ReasonRestored)
}

// ArchiveWriter returns the writer that applies the archive's commands in tx. Its callbacks give package archive
// access to executions and the audit log.
func ArchiveWriter(tx *txn.Tx) archive.Writer {
	return archive.Writer{
		Outbox:         tx.ArchiveOutbox(),
		CopyExecution:  func(id uint64, lacks func(row uint64) bool) { copyToArchive(tx, id, lacks) },
		CanCopy:        func(id uint64) bool { return canCopy(tx, id) },
		Forgotten:      func() []*orrerypb.ArchiveGap { return gapsBeforeArchive(tx) },
		AuditAsCluster: func(entry *orrerypb.AuditRecord) { auditAsCluster(tx, entry) },
	}
}

// copyToArchive queues an execution from the history for the archive, if lacks reports that the archive does not have
// the execution's latest row. It implements [archive.Writer.CopyExecution].
func copyToArchive(tx *txn.Tx, id uint64, lacks func(row uint64) bool) {
	if x := tx.Execution(id); lacks(x.ArchiveRow) && canCopy(tx, id) {
		tx.SaveExecution(x)
		Archive(tx, x)
	}
}

// canCopy reports whether an execution is still in the state and may be copied to the archive. It implements
// [archive.Writer.CanCopy].
func canCopy(tx *txn.Tx, id uint64) bool {
	x := tx.Execution(id)
	return x != nil && !IsEndedByRestore(x.ExecutionRecord)
}

// auditAsCluster adds an audit entry whose author is "orrery" instead of the sender of the current command. It
// implements [archive.Writer.AuditAsCluster].
func auditAsCluster(tx *txn.Tx, entry *orrerypb.AuditRecord) {
	author := tx.Author
	tx.Author = &orrerypb.Author{Who: "orrery"}
	tx.AuditLog().Add(entry)
	tx.Author = author
}
