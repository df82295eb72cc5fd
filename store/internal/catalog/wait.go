package catalog

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// byHand reports whether a user asked for this very execution.
func byHand(x *txn.Execution) bool {
	return orrery.CauseKind(x.Cause) == orrery.CauseManual || orrery.CauseKind(x.Cause) == orrery.CauseRepair
}
