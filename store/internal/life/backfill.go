package life

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// stopOnFailure cancels the backfill of a closed execution, if that has failed and the request says so. It acts for the
// backfill's author: the runs of other scopes neither stop it nor are stopped.
func stopOnFailure(tx *txn.Tx, x *txn.Execution) {
	if !facts.IsFailure(x.Outcome) || !tx.Has(feature.Holds) {
		return
	}
	b := load.Backfill(tx.KV, x.Backfill)
	if len(b.GetRequest().GetRepairs()) > 0 && items.OnlyAwaits(x.Progress) {
		return // the repair of the job that it follows may still succeed
	}
	if b.GetRequest().GetStopOnFailure() && b.Cancelled == nil && b.Open > 0 && txn.Reach(b.Reach).Has(x.Scope) {
		CancelWithin(tx, b, b.Reach, false)
	}
}

// ReviewBackfill ends a backfill in which nothing is left to run. Executions that still wait for
// other jobs are skipped, as no further end can come.
func ReviewBackfill(tx *txn.Tx, id uint64) {
	b := load.Backfill(tx.KV, id)
	if b == nil || b.Open > b.Awaiting || b.ClosedNs != 0 || tx.Stopping == id {
		return
	}
	if b.Open > 0 {
		stopBackfill(tx, b, func(x *txn.Execution) { Skip(tx, x, orrery.ReasonUnmet, 0) })
		return
	}
	b.ClosedNs = tx.At
	for _, part := range b.Jobs {
		part.Ends = nil
	}
	tx.KV.Put(records.Backfills.Key(id), records.Encode(b))
	tx.Emit(&orrerypb.Event{
		Kind:     event.BackfillEnded,
		Job:      b.Jobs[0].Name,
		Uid:      b.Jobs[0].Uid,
		Scope:    tx.ScopeOf(b.Jobs[0].Uid),
		Backfill: id,
	})
}

// stopBackfill calls stop for each open execution of a backfill. None of them starts meanwhile.
func stopBackfill(tx *txn.Tx, b *orrerypb.BackfillRecord, stop func(*txn.Execution)) {
	outer := tx.Stopping
	tx.Stopping = b.Id
	for _, part := range b.Jobs {
		for _, id := range load.OpenIDs(tx.KV, part.Uid) {
			if x := tx.Execution(id); x != nil && x.Backfill == b.Id && !x.Closed() {
				stop(x)
			}
		}
	}
	tx.Stopping = outer
	for _, part := range b.Jobs {
		if j := tx.Job(part.Uid); j != nil {
			StartQueued(tx, j) // another backfill may be next
		}
	}
	ReviewBackfill(tx, b.Id)
}

// CancelWithin cancels the part of an open backfill that is in some scopes.
func CancelWithin(tx *txn.Tx, b *orrerypb.BackfillRecord, within txn.Reach, running bool) *orrerypb.Answer {
	cancelled := &orrerypb.CancelBackfill{Id: b.Id, Running: running, Reach: within}
	if former := b.Cancelled; former != nil && (former.Running || !running) {
		cancelled.Running, cancelled.Reach = former.Running, with(within, former.Reach)
	}
	answer := &orrerypb.Answer{Execution: b.Id, Changed: !proto.Equal(cancelled, b.Cancelled)}
	if answer.Changed {
		b.Cancelled = cancelled
		tx.KV.Put(records.Backfills.Key(b.Id), records.Encode(b))
		tx.Emit(&orrerypb.Event{
			Kind:     event.BackfillCancelled,
			Job:      b.Jobs[0].Name,
			Uid:      b.Jobs[0].Uid,
			Scope:    tx.ScopeOf(b.Jobs[0].Uid),
			Backfill: b.Id,
		})
	}
	stopBackfill(tx, b, func(x *txn.Execution) {
		spared := facts.HasSlots(x.ExecutionRecord) && !running
		if spared || !within.Has(x.Scope) || tx.Knob("cancel-strands-backfill") {
			return
		}
		if StopAttempts(tx, x, orrery.ReasonUser) {
			answer.Changed = true
			tx.NoteAffected(x)
		}
	})
	return answer
}
