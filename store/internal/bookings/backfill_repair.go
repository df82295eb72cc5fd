package bookings

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AddRun counts another run of an execution's job in a backfill.
func AddRun(tx *txn.Tx, b *orrerypb.BackfillRecord, x *txn.Execution) {
	AddPart(tx, b, tx.Job(x.Uid)).Total++
	b.Open++
}

// FollowInBackfill makes a new follow-up part of the backfill of the execution whose end has caused it, if that is a
// backfill with repairs. If old, which it continues, is in the same backfill, the two count as one run.
func FollowInBackfill(tx *txn.Tx, followUp, old, ended *txn.Execution) {
	request := load.Backfill(tx.KV, ended.Backfill).GetRequest()
	if len(request.GetRepairs()) == 0 {
		return
	}
	JoinBackfill(followUp, ended.Backfill, request.Parallel)
	if old.Backfill == ended.Backfill {
		ReopenBackfill(tx, old)
		return
	}
	tx.UpdateBackfill(ended.Backfill, func(b *orrerypb.BackfillRecord) {
		AddRun(tx, b, followUp)
		b.ClosedNs = 0 // the same end may have stopped it
	})
}

// continuesInBackfill reports whether a follow-up has taken the place of an execution in its backfill.
func continuesInBackfill(tx *txn.Tx, x *txn.Execution) bool {
	next := tx.Execution(x.RepairedBy)
	return next != nil && next.FollowUp && next.Backfill == x.Backfill
}
