package edits

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func joinShown(tx *txn.Tx, names []string, separator string) string {
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = tx.ShownName(name)
	}
	return strings.Join(names, separator)
}
