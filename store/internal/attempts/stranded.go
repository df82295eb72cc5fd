package attempts

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// IsStranded reports whether the members of all remaining slots of an open execution are absent.
func IsStranded(x *txn.Execution) bool {
	return facts.HasSlots(x.ExecutionRecord) && x.Reason == string(orrery.ReasonUnplaced)
}

func GiveUpSlot(tx *txn.Tx, x *txn.Execution, i int) {
	CloseSlot(tx, x, i, cmp.Or(orrery.Outcome(facts.LastAttempt(tx.Slot(x, i)).GetOutcome()), orrery.OutcomeLost))
}
