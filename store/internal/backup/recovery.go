package backup

import (
	"github.com/orrery-scheduler/orrery/internal/gap"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AdaptRecovered is [Adapt] for a state that has the mark of [history.MarkRecovered], and is older than that of the
// lost servers. It is settled like a backup in a new cluster, but keeps its archive, and loses the mark. As it replaces
// no other state, as must have nothing of one.
func AdaptRecovered(s *txn.State, as Raised) Restoration {
	r := newRestorer(s, as)
	lastExecution := s.Meta.LastExecution
	SkipIDs(s, restore.LastIDIn(r.evidence))
	raiseCounters(s, as)
	r.step(func(c backupTransaction) { history.FinishRecovery(c.Tx) })
	own, raisedID := s.Meta.Archive, s.Meta.LastExecution
	r.step(func(c backupTransaction) {
		c.Meta.Archive = nil // see backup_archive.go
		c.noteRestore()
		c.settleAccess()
	})
	r.settleWork()
	r.step(func(c backupTransaction) {
		c.supersedeRuns(lastExecution)
		c.nameLostRuns()
		c.nameLostCalls()
		c.Meta.Archive = own
		if own.Copy != nil && c.droppedSince < c.At { // history was pushed out that may have had no row yet
			lost := &orrerypb.ArchiveGap{Cause: string(gap.Lost), CreatedNs: c.droppedSince, FromNs: c.At, ToNs: c.At}
			c.ArchiveOutbox().AddGap(lost)
		}
		c.archiveAbove(raisedID)
	})
	return Restoration{Pauses: PausesOf(s.Meta), Missed: r.missedByJob(), Plan: r.plan}
}
