package life

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// ReviewBackfill ends a backfill in which nothing is left to run. If all its open executions wait for other jobs, they
// are skipped first: only an end within the same backfill could release them, and none can come. An id of 0 is ignored.
func ReviewBackfill(tx *txn.Tx, id uint64) {
	b := load.Backfill(tx.KV, id)
	if b == nil || b.Open > b.Awaiting || b.ClosedNs != 0 || tx.StoppingBackfill == id {
		return
	}
	if b.Open > 0 {
		stopBackfill(tx, b, func(x *txn.Execution) { Skip(tx, x, execution.ReasonUnmet, 0) })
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

// CancelBackfill cancels the executions of an open backfill in the given scopes, or in all scopes if within is empty.
// Executions that have slots may finish, unless running is true. The backfill stores the cancellation, so that it also
// applies to child executions that are created later. The answer says whether anything has changed.
func CancelBackfill(tx *txn.Tx, b *orrerypb.BackfillRecord, within txn.Reach, running bool) *orrerypb.Answer {
	return cancelBackfill(tx, b, within, running, 0)
}

// cancelBackfill is [CancelBackfill]. failure is the execution that stops the backfill, or 0 if a user does. The
// cancelled executions name it as their blocker.
func cancelBackfill(
	tx *txn.Tx, b *orrerypb.BackfillRecord, within txn.Reach, running bool, failure uint64,
) *orrerypb.Answer {
	cancelled := &orrerypb.CancelBackfill{Id: b.Id, Running: running, Reach: within}
	// The record holds one cancellation. A repeat adds its scopes to the stored ones, except that the first request to
	// stop running executions replaces them.
	if former := b.Cancelled; former != nil && (former.Running || !running) {
		cancelled.Running, cancelled.Reach = former.Running, unionOfScopes(within, former.Reach)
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
		x.Blocker = failure
		if StopAttempts(tx, x, execution.ReasonUser) {
			answer.Changed = true
			tx.NoteAffected(x)
		}
	})
	return answer
}

// stopBackfillOnFailure cancels the backfill of an execution that has failed or was lost, if the backfill was requested
// to stop on a failure. It acts with the rights of the backfill's author: executions in other scopes neither stop the
// backfill nor are stopped.
func stopBackfillOnFailure(tx *txn.Tx, x *txn.Execution) {
	if !facts.IsFailure(x.Outcome) {
		return
	}
	b := load.Backfill(tx.KV, x.Backfill)
	if len(b.GetRequest().GetRepairs()) > 0 && items.OnlyAwaits(x.Progress) {
		return // x only lacks items of its parent job, whose repair may still succeed
	}
	if b.GetRequest().GetStopOnFailure() && b.Cancelled == nil && b.Open > 0 && txn.Reach(b.Reach).Has(x.Scope) {
		b.Stopped = true
		cancelBackfill(tx, b, b.Reach, false, x.Id)
	}
}

// stopBackfill calls stop for each open execution of a backfill, and then ends the backfill if nothing is left to run.
func stopBackfill(tx *txn.Tx, b *orrerypb.BackfillRecord, stop func(*txn.Execution)) {
	// Each execution that closes would pass its turn to the backfill's next execution. Stopping prevents that. The
	// outer value is restored, because this call may be nested in the stopping of another backfill.
	outer := tx.StoppingBackfill
	tx.StoppingBackfill = b.Id
	for _, part := range b.Jobs {
		for _, id := range load.OpenIDs(tx.KV, part.Uid) {
			if x := tx.Execution(id); x != nil && x.Backfill == b.Id && !x.Closed() {
				stop(x)
			}
		}
	}
	tx.StoppingBackfill = outer
	for _, part := range b.Jobs {
		if j := tx.Job(part.Uid); j != nil {
			StartQueued(tx, j) // another backfill may be next
		}
	}
	ReviewBackfill(tx, b.Id)
}

// unionOfScopes returns the union of two sets of scopes. An empty set stands for all scopes.
func unionOfScopes(a, b txn.Reach) txn.Reach {
	if len(a) == 0 || len(b) == 0 {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
