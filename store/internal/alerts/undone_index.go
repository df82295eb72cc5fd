package alerts

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// HasUndoneRuns reports whether a job's own runs have left work undone.
func HasUndoneRuns(tx *txn.Tx, j *txn.Job) (has bool) {
	if j.Undone > 0 {
		load.ScanUndone(tx.KV, j.Uid, func(u *orrerypb.Undone) bool {
			has = u.Behind == 0
			return !has
		})
	}
	return has || j.UndoneDropped > 0
}
