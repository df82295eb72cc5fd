package owed

import (
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// IsRequested reports whether the chained execution x does work that somebody has requested apart from the schedule:
// x is owed for its own values or a chosen date, or a person has started its chain.
func IsRequested(tx *txn.Tx, x *txn.Execution) bool {
	isOwn := KeepsTurn(tx, x) && (x.Subject != 0 || x.OwnDate)
	return isOwn || isAskedFor(tx, x)
}
