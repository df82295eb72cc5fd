package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// wait_for, overlap and pauses drop one run of a job in favour of another, as if any run did the job's work. That is
// not so for a chained run that is owed: like a booking it waits for its turn, unless another run does the same work.

// keepsTurn reports whether an execution is a chained run that is owed. Backfills have rules of their own.
func (c *transaction) keepsTurn(x *execution) bool {
	return x.Owed && sourceOf(x.ExecutionRecord) == gate.Chain && c.Has(feature.OwedWaits) && !c.Knob("drop-owed")
}

// areRivals reports whether one of two executions of a job may be dropped in favour of the other.
func (c *transaction) areRivals(a, b *execution) bool {
	return (!c.keepsTurn(a) && !c.keepsTurn(b)) || sameWork(a.ExecutionRecord, b.ExecutionRecord)
}

// rivalsIn returns the rivals of an execution in a part of an index.
func (c *transaction) rivalsIn(prefix string, x *execution) []uint64 {
	return slices.DeleteFunc(records.AllIDs(c.Tx, prefix), func(id uint64) bool {
		return !c.areRivals(x, c.execution(id))
	})
}

// doneInstead returns another execution that does the work of x and has passed the overlap policy, or 0.
func (c *transaction) doneInstead(j *job, x *execution) uint64 {
	for _, id := range openIDs(c.Tx, j.Uid) {
		other := c.execution(id).ExecutionRecord
		if id != x.Id && other.Backfill == 0 && !waitsAside(other) && sameWork(x.ExecutionRecord, other) {
			return id
		}
	}
	return 0
}

// owesTooMany reports whether a new execution would keep its turn, and as many as may already wait for theirs.
func (c *transaction) owesTooMany(j *job, x *execution) bool {
	limit := max(gate.MaxOwed, j.def.Job.QueueLimit)
	if !c.keepsTurn(x) || j.Waiting < uint64(limit) {
		return false
	}
	waiting := slices.DeleteFunc(openIDs(c.Tx, j.Uid), func(id uint64) bool {
		other := c.execution(id)
		return !c.keepsTurn(other) || !waitsInLane(other.ExecutionRecord)
	})
	return len(waiting) >= limit
}
