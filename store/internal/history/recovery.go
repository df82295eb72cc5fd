package history

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The archive can be ahead of the state: after a snapshot is restored, or after a cluster is recovered from a server
// that lacks the end of the log. The archive then contains ids that the state's counters have not reached yet. For
// example, the state's last execution is 100, but the archive has executions up to 120. The state must not issue the
// ids 101 to 120 a second time.

// MarkRecovered sets the flag Recovered in the state, which says that log entries after the state's last entry may have
// been lost. [FinishRecovery] later raises the id counters past any id that the lost entries may have issued.
// MarkRecovered does nothing if the state never had an archive. Setting the flag is idempotent, so the servers' states
// stay equal even if one server sets the flag twice.
func MarkRecovered(s *txn.State) {
	if s.Meta.Archive == nil {
		return
	}
	s.Meta = proto.CloneOf(s.Meta)
	s.Meta.Archive.Recovered = true
	s.KV.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(s.Meta)) })
}

// FinishRecovery runs before each command, and does nothing unless [MarkRecovered] has set the flag Recovered. If the
// flag is set, FinishRecovery clears it, and raises the counters for job uids, execution ids, audit entries and archive
// rows far above any value that the lost log entries may have issued. It also records a gap in the archive, which is a
// period for which the archive may be incomplete, and adds an audit entry about the recovery.
//
// A command without a timestamp issues no ids, so the flag then stays set for the next command.
func FinishRecovery(tx *txn.Tx) {
	if tx.Meta.Archive.GetRecovered() && tx.At != 0 {
		ArchiveWriter(tx).FinishRecovery()
	}
}

// ArchiveSpansRestore reports whether a snapshot has been restored since an archive was first configured. The archive
// may then have executions that the state does not know. a may be nil.
func ArchiveSpansRestore(a *orrerypb.ArchiveState) bool { return a.GetLastRow() >= facts.RestoreGap }
