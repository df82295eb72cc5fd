package owed

import (
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// chosenWork describes the items that a person has chosen for a new run, for its subject. It is nil without a choice.
func chosenWork(x *txn.Execution) []byte {
	if !x.PartOfList {
		return nil
	}
	names := slices.Clone(x.Members)
	for _, item := range x.Rerun {
		names = append(names, item.Text)
	}
	return fmt.Appendf(nil, "%x;", DistinctNames(names))
}
