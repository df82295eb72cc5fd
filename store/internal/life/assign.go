package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// pinSlots creates the slots of an execution whose members are given. Each slot begins with an
// expired back-off, so it is placed like a retry: when its member is present and has capacity.
func pinSlots(tx *txn.Tx, x *txn.Execution) {
	x.HandOver = chains.HandOver(tx, x)
	if x.FansOut() {
		attempts.LineUp(tx, x, x.Members, nil)
	} else {
		for i, member := range x.Members {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{
				State:        uint32(orrery.StateBackoff),
				Member:       member,
				BackoffSetNs: tx.At,
				BackoffTerm:  tx.State.Term,
				Item:         attempts.RerunAt(x, i),
			})
		}
		x.Rerun = nil
	}
	MarkReleased(tx, x)
	attempts.AdvanceSlots(tx, x)
	tx.Save(x)
}
