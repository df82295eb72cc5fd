package history

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A state can fall behind its own archive, when a snapshot is restored or a cluster is recovered from a server that
// lacks the end of the log. The archive then has ids that the state must not issue again.

// MarkRecovered records that log entries after the state's last entry may have been lost. [FinishRecovery] then skips
// the ids that the lost entries may have issued. A state that never had an archive is not marked. Marking is
// idempotent, so servers stay equal even if one of them is marked twice.
func MarkRecovered(s *txn.State) {
	if s.Meta.Archive == nil || !s.Has(feature.ArchiveGaps) {
		return
	}
	s.Meta = proto.CloneOf(s.Meta)
	s.Meta.Archive.Recovered = true
	s.KV.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(s.Meta)) })
}

// FinishRecovery runs before each command. If [MarkRecovered] has marked the state, it skips the ids that lost log
// entries may have issued. A command without a timestamp issues no ids, and leaves the mark for the next command.
func FinishRecovery(tx *txn.Tx) {
	if tx.Meta.Archive.GetRecovered() && tx.At != 0 {
		ArchiveWriter(tx).FinishRecovery()
	}
}

// ArchiveSpansRestore reports whether a snapshot has been restored since an archive was first configured. The archive
// may then have executions that the state does not know. a may be nil.
func ArchiveSpansRestore(a *orrerypb.ArchiveState) bool { return a.GetLastRow() >= facts.RestoreGap }
