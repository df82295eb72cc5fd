package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// isAwayFromHome reports whether a place was chosen for a chained execution before its parent's member changed.
func isAwayFromHome(x *txn.Execution, place *orrerypb.Place) bool {
	return len(x.Parents) > 0 && len(x.SeenBy) > 0 && !slices.Contains(x.SeenBy, place.Member)
}
