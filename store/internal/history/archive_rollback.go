package history

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MarkRecovered records that the log may have lost entries after the state's last one. If there is or was an archive,
// the next command first skips the ids that those may have issued. Equal states stay equal, even if only one of them
// is marked twice.
func MarkRecovered(s *txn.State) {
	if s.Meta.Archive == nil || !s.Has(feature.ArchiveGaps) {
		return
	}
	s.Meta = proto.CloneOf(s.Meta)
	s.Meta.Archive.Recovered = true
	s.KV.Update(func(t *kv.Tx) { t.Put(records.Meta.Key(), records.Encode(s.Meta)) })
}

// IsBehindArchive reports whether a file in the storage of an archive that is on was sealed by a later state, which is
// lost. The file must have been listed before the state was read.
func IsBehindArchive(a *orrerypb.ArchiveState, file string) bool { return archive.IsBehind(a, file) }

// FinishRecovery acts on [MarkRecovered] before a command. One without a time issues no ids.
func FinishRecovery(tx *txn.Tx) {
	if tx.Meta.Archive.GetRecovered() && tx.At != 0 {
		ArchiveWriter(tx).FinishRecovery()
	}
}

// auditAsCluster is [archive.Writer.AuditAsCluster].
func auditAsCluster(tx *txn.Tx, entry *orrerypb.AuditRecord) {
	author := tx.Author
	tx.Author = &orrerypb.Author{Who: "orrery"}
	tx.AuditLog().Add(entry)
	tx.Author = author
}
