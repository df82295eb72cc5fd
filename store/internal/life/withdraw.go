package life

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Requeue makes an execution wait for members as before its first assignment. If it has been without
// one for too long, its due time counts as missed.
func Requeue(tx *txn.Tx, x *txn.Execution, since int64) {
	j := tx.Job(x.Uid)
	x.Slots = nil
	if tx.Has(feature.Holds) {
		moveToCurrentVersion(tx, j, x)
	}
	x.Ready = true
	if attempts.TooLate(tx, x, attempts.WhenQueued) {
		SkipLate(tx, x)
		return
	}
	if AskAgain(tx, j, x) {
		return
	}
	if holdRun(tx, j, x) {
		StartQueued(tx, j)
		return
	}
	tx.Save(x)
	if txn.HasDueTime(x) && x.Def.Job.StartDeadline == 0 && tx.At-since >= int64(tx.State.Config().MisfireAfter) {
		miss(tx, j, x, 0)
		return
	}
	tx.EmitReady(x)
}
