package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The policies wait_for and overlap, and pauses, may drop one run of a job in favour of another, on the assumption
// that any run does the job's work. That is wrong for an owed run in a chain: if three files each start extract →
// load, all three runs of load are needed. Such a run keeps its turn, which means that it waits instead of being
// dropped.

// KeepsTurn reports whether an execution must wait rather than be dropped in favour of a run for other work. That
// holds for owed runs that a parent job has started, except in backfills, which have their own rules. It does not
// hold for a run that is owed only because a command reads its date.
func KeepsTurn(tx *txn.Tx, x *txn.Execution) bool {
	return x.Owed && !x.Yields && gate.SourceOf(x.ExecutionRecord) == gate.Chain && !tx.Knob("drop-owed")
}

// AreRivals reports whether one of two executions of a job may be dropped in favour of the other: either both are for
// the same work, or [KeepsTurn] protects neither.
func AreRivals(tx *txn.Tx, a, b *txn.Execution) bool {
	return (!KeepsTurn(tx, a) && !KeepsTurn(tx, b)) || facts.SameWork(a.ExecutionRecord, b.ExecutionRecord)
}

// RivalsIn returns the ids of the executions under an index prefix that may replace x or be replaced by x (see
// [AreRivals]), in the order of the index.
func RivalsIn(tx *txn.Tx, prefix string, x *txn.Execution) []uint64 {
	return slices.DeleteFunc(records.AllIDs(tx.KV, prefix), func(id uint64) bool {
		return !AreRivals(tx, x, tx.Execution(id))
	})
}

// OpenDuplicate returns the id of another open execution that is for the same work as x and has passed the
// overlap policy, or 0. Runs of backfills do not count.
func OpenDuplicate(tx *txn.Tx, j *txn.Job, x *txn.Execution) uint64 {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		other := tx.Execution(id).ExecutionRecord
		if id != x.Id && other.Backfill == 0 && !facts.WaitsAside(other) && facts.SameWork(x.ExecutionRecord, other) {
			return id
		}
	}
	return 0
}

// BacklogIsFull reports whether the new execution x would wait for its turn (see [KeepsTurn]), but the job already has
// the maximum number of such runs waiting. The maximum is [gate.MaxOwed] or the job's queue limit, whichever is
// greater.
func BacklogIsFull(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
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
