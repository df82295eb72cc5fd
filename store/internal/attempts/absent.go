package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run on all members is complete without those that get no slot: it only records them. A roll has rows for them
// instead, and owes them their turn.

// MaxAbsent is how many of them a record names: about two kilobytes, in each run of a job's history.
const MaxAbsent = 100

// recordAbsent records the matching members that a run has left out.
func recordAbsent(tx *txn.Tx, x *txn.Execution, away []string) {
	if tx.Has(feature.LeftOut) {
		x.Absent = slices.Clone(away[:min(len(away), MaxAbsent)])
		x.AbsentCount = uint32(len(away))
	}
}
