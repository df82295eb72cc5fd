package history

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// This file connects the state and its executions to package archive.

func ArchiveWriter(tx *txn.Tx) archive.Writer {
	return archive.Writer{
		Outbox: tx.ArchiveOutbox(), CopyExecution: func(id uint64, lacks func(row uint64) bool) { copyToArchive(tx, id, lacks) }, CanCopy: func(id uint64) bool { return canCopy(tx, id) }, Forgotten: func() (gaps []*orrerypb.ArchiveGap) { return forgotten(tx) },
		AuditAsCluster: func(entry *orrerypb.AuditRecord) { auditAsCluster(tx, entry) },
	}
}

// Archive puts a saved execution into the outbox if it is closed: as a gap, if its job keeps no history.
func Archive(tx *txn.Tx, x *txn.Execution) {
	outbox := tx.ArchiveOutbox()
	switch {
	case tx.Meta.Archive == nil || !x.Closed():
	case outbox.IsOn() && !hasNoHistory(tx, x):
		x.ArchiveRow = outbox.AddExecution(ArchivedOf(x))
	case !tx.Has(feature.ArchiveGaps):
	case outbox.IsOn():
		x.ArchiveRow = outbox.AddGap(gap.OfExecution(gap.NoHistory, x.ExecutionRecord))
	default:
		x.ArchiveRow = 0 // a row that it has is outdated
	}
}

// IsEndedByRestore reports whether a restore has stopped an execution. It is never copied: the archive may have its
// real end.
func IsEndedByRestore(x *orrerypb.ExecutionRecord) bool {
	return x.Cancelling == string(orrery.ReasonRestored)
}

// canCopy is [archive.Writer.CanCopy].
func canCopy(tx *txn.Tx, id uint64) bool {
	x := tx.Execution(id)
	return x != nil && !IsEndedByRestore(x.ExecutionRecord)
}

// copyToArchive is [archive.Writer.CopyExecution].
func copyToArchive(tx *txn.Tx, id uint64, lacks func(row uint64) bool) {
	if x := tx.Execution(id); lacks(x.ArchiveRow) && canCopy(tx, id) {
		tx.Save(x)
		Archive(tx, x)
	}
}

// ArchivedOf returns an execution as clients see it: with its values, but without secret ones, and without what its
// parents have handed to it.
func ArchivedOf(x *txn.Execution) *orrerypb.ExecutionRecord {
	isPlain := x.Given == nil && x.Inherited == nil && len(x.Parents)+len(x.Carried)+len(x.SealedResults) == 0 &&
		len(x.Outputs) == 0 && !slices.ContainsFunc(x.Slots, func(s *orrerypb.SlotRecord) bool { return s.Handed != nil })
	values := values.ForLists(x.Def, x.ExecutionRecord)
	if isPlain && len(values) == 0 {
		return x.ExecutionRecord
	}
	r := codec.Clone(x.ExecutionRecord)
	r.Values = values
	r.SealedResults = nil
	r.Outputs = nil
	keepNames(r.Given)
	keepNames(r.SharedGiven)
	keepNames(r.Inherited)
	for _, carried := range r.Carried {
		keepNames(carried)
	}
	for _, p := range r.Parents {
		p.Output = nil
		p.Stdout = nil
		p.Sealed = nil
	}
	for _, slot := range r.Slots {
		slot.Handed = nil
		keepNames(slot.Item.GetSource().GetResults())
	}
	return r
}

// keepNames removes the sealed values, but not their names.
func keepNames(values *orrerypb.Values) {
	for name := range values.GetSealed() {
		values.Sealed[name] = nil
	}
}

// ArchiveSpansRestore reports whether a snapshot was restored since an archive was first set. The archive may then have
// executions that the state has never heard of.
func ArchiveSpansRestore(a *orrerypb.ArchiveState) bool { return a.GetLastRow() >= facts.RestoreGap }
