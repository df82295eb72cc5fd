package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// wait_for, overlap and pauses drop one run of a job in favour of another, as if any run did the job's work. That is
// not so for a chained run that is owed: like a booking it waits for its turn, unless another run does the same work.

// KeepsTurn reports whether an execution is a chained run that is owed. Backfills have rules of their own.
func KeepsTurn(tx *txn.Tx, x *txn.Execution) bool {
	return x.Owed && SourceOf(x.ExecutionRecord) == gate.Chain && tx.Has(feature.OwedWaits) && !tx.Knob("drop-owed")
}

// AreRivals reports whether one of two executions of a job may be dropped in favour of the other.
func AreRivals(tx *txn.Tx, a, b *txn.Execution) bool {
	return (!KeepsTurn(tx, a) && !KeepsTurn(tx, b)) || facts.SameWork(a.ExecutionRecord, b.ExecutionRecord)
}

// RivalsIn returns the rivals of an execution in a part of an index.
func RivalsIn(tx *txn.Tx, prefix string, x *txn.Execution) []uint64 {
	return slices.DeleteFunc(records.AllIDs(tx.KV, prefix), func(id uint64) bool {
		return !AreRivals(tx, x, tx.Execution(id))
	})
}

// DoneInstead returns another execution that does the work of x and has passed the overlap policy, or 0.
func DoneInstead(tx *txn.Tx, j *txn.Job, x *txn.Execution) uint64 {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		other := tx.Execution(id).ExecutionRecord
		if id != x.Id && other.Backfill == 0 && !facts.WaitsAside(other) && facts.SameWork(x.ExecutionRecord, other) {
			return id
		}
	}
	return 0
}

// OwesTooMany reports whether a new execution would keep its turn, and as many as may already wait for theirs.
func OwesTooMany(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	limit := max(gate.MaxOwed, j.Def.Job.QueueLimit)
	if !KeepsTurn(tx, x) || j.Waiting < uint64(limit) {
		return false
	}
	waiting := slices.DeleteFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		other := tx.Execution(id)
		return !KeepsTurn(tx, other) || !facts.WaitsInLane(other.ExecutionRecord)
	})
	return len(waiting) >= limit
}
