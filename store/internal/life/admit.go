package life

import (
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Admit announces a new execution, and takes it through the conditions for starting until one makes it wait or skips
// it. The execution may be closed when Admit returns.
//
// members are the places that the leader has chosen in advance, or nil. Admit reports whether the execution has started
// on them.
func Admit(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	tx.EmitCreated(x)
	history.ArchiveAccepted(tx, j, x)
	defer KeepDatesOpen(tx, j)()
	hasStarted := admitNew(tx, j, x, members)
	if !x.Closed() {
		takeOverRetries(tx, x)
	}
	return hasStarted
}

// admitNew takes a new execution through all conditions for starting, and reports whether it has started on members.
func admitNew(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	if admitElsewhere(tx, j, x) {
		return false
	}
	if limitPileUp(tx, j, x) {
		return false
	}
	if awaitJobs(tx, j, x) {
		return false
	}
	return admitAfterWaitFor(tx, j, x, members)
}

// admitAfterWaitFor takes an execution whose wait_for is met through the remaining conditions: approval, holds and the
// overlap policy. It reports whether the execution has started on members.
func admitAfterWaitFor(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	if admitToApproval(tx, j, x) {
		return false
	}
	if holdIfNeeded(tx, j, x) {
		return false
	}
	return applyOverlap(tx, j, x, members)
}

// limitPileUp bounds how many chained executions of a job wait, and how many of its due times wait for resources. It
// reports whether it has skipped the new execution x.
func limitPileUp(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	switch source := gate.SourceOf(x.ExecutionRecord); {
	case source == gate.Chain:
		return limitChained(tx, j, x)
	case source != gate.DueTime, !x.UsesResources(), tx.Knob("pile-up"):
		return false
	}
	limit := resourceQueueLimit(tx, j)
	// The job's counters give an upper bound, which usually saves loading its open executions.
	if j.Open-j.Waiting < uint64(limit) {
		return false
	}
	inLine := slices.DeleteFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		other := tx.Execution(id)
		return !other.Ready || gate.SourceOf(other.ExecutionRecord) != gate.DueTime
	})
	if len(inLine) < limit {
		return false
	}
	alerts.ReportMissed(tx, j, x, execution.ReasonPiledUp)
	Skip(tx, x, execution.ReasonPiledUp, inLine[0])
	return true
}

// resourceQueueLimit returns how many due times of a job may wait for resources at once. Unless the job sets a limit,
// there is none if a start_deadline ends the waits anyway.
func resourceQueueLimit(tx *txn.Tx, j *txn.Job) int {
	const none = math.MaxInt
	switch job := &j.Def.Job; {
	case job.ResourceQueue > 0:
		return job.ResourceQueue
	case job.StartDeadline > 0:
		return none
	}
	return gate.MaxInLine
}

// limitChained bounds the waiting executions of a job that runs after other jobs, and reports whether it has skipped
// the new execution x. It skips x if too many owed executions wait already.
//
// During a pause, the pause's setting missed decides: skip drops x, once drops the held rivals of x, and otherwise only
// the newest [gate.MaxHeld] rivals stay, counting x.
func limitChained(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if owed.BacklogIsFull(tx, j, x) {
		alerts.ReportMissed(tx, j, x, execution.ReasonPiledUp)
		Skip(tx, x, execution.ReasonPiledUp, oldestOpen(tx, j))
		return true
	}
	h := pauseOf(tx, j, x)
	if h == nil {
		return false
	}
	held := slices.DeleteFunc(owed.RivalsIn(tx, records.Queued.Of(j.Uid, index.LaneHeld), x), func(id uint64) bool {
		return gate.SourceOf(tx.Execution(id).ExecutionRecord) != gate.Chain
	})
	switch pause.Missed(h.Missed) {
	case pause.MissedSkip:
		// Whoever set the pause agreed to lose scheduled dates. The loss of other work is reported.
		if owed.IsRequested(tx, x) {
			x.Pause = h.Pause
			alerts.ReportMissed(tx, j, x, execution.ReasonPaused)
		}
		skipPaused(tx, x, h)
		return true
	case pause.MissedOnce:
		for _, id := range held {
			skipPaused(tx, tx.Execution(id), h)
		}
	default:
		for _, id := range held[:max(0, len(held)+1-gate.MaxHeld)] {
			alerts.ReportMissed(tx, j, tx.Execution(id), execution.ReasonPiledUp)
			Skip(tx, tx.Execution(id), execution.ReasonPiledUp, 0)
		}
	}
	return false
}

// skipPaused skips an execution, and records which pause is the cause.
func skipPaused(tx *txn.Tx, x *txn.Execution, h *orrerypb.Hold) {
	x.Pause = h.Pause
	Skip(tx, x, execution.ReasonPaused, 0)
}

// revokeTurn saves an execution without slots as waiting, after the caller has recorded what it waits for. The
// execution no longer occupies its job, and its new revision invalidates the leader's timers for it.
func revokeTurn(tx *txn.Tx, x *txn.Execution) {
	x.Ready = false
	x.Reason = ""
	x.Replacing = 0
	x.Revision++
	tx.SaveExecution(x)
}

// MarkReleased records that an execution's deadline counts from now, because a wait has ended that does not count
// against the deadline, such as the wait for other jobs. The caller must save the execution.
func MarkReleased(tx *txn.Tx, x *txn.Execution) {
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Released, DueNs: x.DueNs, Date: x.Date})
}
