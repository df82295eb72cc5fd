package edits

import (
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Disable disables a job as a user would, with a new version.
func Disable(tx *txn.Tx, j *txn.Job) {
	addVersion(tx, j, derivedRecord(tx, j, true), 0)
	life.FollowEdit(tx, j)
	life.ReviewWaitersOf(tx, j, 0)
}
