package starts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// runAfter takes a decision from the outbox and carries it out: the child runs subject to its
// overlap policy, or a skipped execution records why it does not.
func runAfter(tx *txn.Tx, key *orrerypb.OutboxKey) *orrerypb.Answer {
	j, x := chains.TakeFromOutbox(tx, key)
	if x == nil {
		return apply.Unchanged() // already taken
	}
	switch {
	case j.Deleted:
		life.Skip(tx, x, orrery.ReasonDeleted, 0)
	case j.Disabled:
		life.Skip(tx, x, orrery.ReasonDisabled, 0)
	case life.IsOver(tx, j):
		life.Skip(tx, x, orrery.ReasonOver, 0)
	case tx.Has(feature.StartsAt) && j.Def.Record.Job.StartsAtNs > tx.At:
		life.Skip(tx, x, orrery.ReasonEarly, 0)
	case tx.CancellationOf(x).GetRunning():
		tx.EmitCreated(x)
		life.StopAttempts(tx, x, orrery.ReasonUser)
	default:
		life.Admit(tx, j, x, nil)
		life.ReviewBackfill(tx, x.Backfill)
	}
	return txn.CreatedExecution(j, x)
}
