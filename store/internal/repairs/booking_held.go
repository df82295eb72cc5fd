package repairs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// succeededUnseen reports whether a restore has cancelled an execution of which only its booking knows the success.
func succeededUnseen(tx *txn.Tx, x *txn.Execution) bool {
	if x.Reason != string(orrery.ReasonRestored) || !tx.Has(feature.Restores) {
		return false
	}
	_, b := bookings.OfRun(tx, x)
	return b.GetOutcome() == uint32(orrery.OutcomeSucceeded)
}
