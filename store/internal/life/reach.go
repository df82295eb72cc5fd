package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// with returns the union of two sets.
func with(r txn.Reach, other txn.Reach) txn.Reach {
	if len(r) == 0 || len(other) == 0 {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(r, other))))
}
