package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Reopen is the inverse of [life.Close], for an execution that has failed or was lost. The caller must make one
// of its slots run, and save it.
func Reopen(tx *txn.Tx, x *txn.Execution) {
	stats.UncountEnd(tx, tx.Job(x.Uid), x)
	stats.UncountDay(tx, x.ClosedNs)
	tx.State.EndCounts.TakeBack(x.ClosedNs, cache.EndKind{Scope: x.Scope, Outcome: orrery.Outcome(x.Outcome)})
	bookings.ReopenBackfill(tx, x)
	chains.ReopenTree(tx, x)
	if key, b := bookings.OfRun(tx, x); b != nil {
		bookings.Reopen(tx, key, b, x)
	}
	tx.Meta.HistoryBytes -= x.Counted
	tx.State.Unsuccessful.Delete(x.Id)
	x.Counted = 0
	x.FormerOutcome = x.Outcome
	x.Outcome = 0
	x.ClosedNs = 0
	x.ClosedIndex = 0
	x.TookNs = 0
	x.Aside = false
	x.UnderQuota = tx.IsUnderQuota(x)
	x.HandOver = chains.HandOver(tx, x)
	if x.Progress != nil {
		tx.Scatter(x)
	}
}
