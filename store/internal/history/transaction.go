package history

import (
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Drop removes a closed execution from the history.
func Drop(tx *txn.Tx, x *txn.Execution) {
	j := tx.Job(x.Uid)
	noteCut(tx, j, x)
	noteUnarchived(tx, x)
	noteDropped(tx, j, x)
	if j.LastFailure == x.Id {
		j.LastFailure = 0
	}
	if j.LastSkip == x.Id {
		j.LastSkip = 0
	}
	ForgetBroken(tx, x)
	tx.Reindex(x, nil)
	tx.SetCounts(x, index.Counts{})
	tx.Meta.HistoryBytes -= x.Counted
	tx.KV.Del(records.Executions.Key(x.Id))
	tx.State.Unsuccessful.Delete(x.Id)
	x.Gone = true
	tx.DropJobIfUnused(j)
}

// DropVersionIfUnused drops a version of a job unless it is current or recent, or an open execution
// fired under it.
func DropVersionIfUnused(tx *txn.Tx, j *txn.Job, version uint64) {
	if !j.Deleted && (j.Version == version || (j.Oldest != 0 && j.Oldest <= version && version < j.Version)) {
		return
	}
	if _, used := records.FirstID(tx.KV, records.Open.OfVersion(j.Uid, version)); !used {
		keepValues(tx, j, version)
		tx.KV.Del(records.Definitions.Key(j.Uid, version))
		tx.State.Versions.Drop(j.Uid, version)
	}
}
