package attempts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CloseWaiting ends the slots that wait for their first or their next attempt.
func CloseWaiting(tx *txn.Tx, x *txn.Execution, outcome orrery.Outcome) {
	for i, slot := range tx.Slots(x) {
		if slot.State == uint32(orrery.StateBackoff) || slot.State == uint32(orrery.StateQueued) {
			CloseSlot(tx, x, i, outcome)
		}
	}
}
