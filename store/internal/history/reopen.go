package history

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// noteDropped keeps what [stats.newerOutcome] needs of a run that leaves the history. Cancelled runs may displace
// it, while an older one that was lost stays.
func noteDropped(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if tx.Has(feature.Resume) && stats.HasVerdict(x) && x.Id > j.DroppedRun {
		j.DroppedRun = x.Id
		j.DroppedOutcome = x.Outcome
		tx.SaveJob(j)
	}
}
