package edits

import (
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// predatesRestore reports whether a job was created before the latest restore. Its stamps cannot tell: the time may
// have stepped back since.
func predatesRestore(tx *txn.Tx, j *txn.Job) bool {
	return facts.RestoresBefore(j.Uid) < facts.RestoresBefore(tx.Meta.LastUid)
}
