package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// isCancelledAlone reports whether a slot was cancelled, although its execution was not.
func isCancelledAlone(x *txn.Execution, slot *orrerypb.SlotRecord) bool {
	wholly := x.Cancelling != "" && facts.StoppedOutcome(x.Cancelling) == orrery.OutcomeCancelled
	return slot.Cancelling && slot.Outcome == uint32(orrery.OutcomeCancelled) && !wholly
}

// cancelledAlone counts those slots of a closing execution.
func cancelledAlone(x *txn.Execution) (n uint32) {
	for _, slot := range x.Slots {
		if isCancelledAlone(x, slot) {
			n++
		}
	}
	return n
}
