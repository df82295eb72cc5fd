package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// GiveUp ends the slots that wait for their next attempt, each with the outcome of its last
// one.
func GiveUp(tx *txn.Tx, x *txn.Execution) {
	for i, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			attempts.GiveUpSlot(tx, x, i)
		}
	}
	CloseIfDone(tx, x)
}

// endStranded ends stranded executions if they would block a new one.
func endStranded(tx *txn.Tx, j *txn.Job, lane string) {
	if !tx.Has(feature.Stranding) || mayStartAnother(tx, j, lane) {
		return
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() && attempts.IsStranded(x) {
			GiveUp(tx, x)
		}
	}
}
