package edits

import (
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// renameInWaivers keeps the runs of a job released from a pause that gets another name.
func renameInWaivers(tx *txn.Tx, j *txn.Job, from, to string) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Waiver != nil {
			replaceName(x.Waiver.Pauses, from, to)
			tx.Save(x)
		}
	}
}
