package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StartQueued gives queued executions of a job their turn, as far as the current overlap policy allows. It must follow
// every change that may free a turn. It does nothing while j.Blocked is set, or if the job is deleted.
func StartQueued(tx *txn.Tx, j *txn.Job) {
	for !j.Deleted && !j.QueueBlocked && j.Waiting > 0 {
		x := nextQueued(tx, j)
		if x == nil {
			return
		}
		if x.Backfill != 0 {
			if startBookingFirst(tx, j) {
				continue
			}
			MarkReleased(tx, x)
		}
		start(tx, x, nil)
	}
}

// nextQueued returns the queued execution of a job that may start next, or nil. Each lane is served in order, and a
// lane that must wait does not block the others. Of the current and the serial lane, the older execution goes first.
// Backfills come last, and also keep to their own limit of parallel executions.
func nextQueued(tx *txn.Tx, j *txn.Job) *txn.Execution {
	var next uint64
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial} {
		if !mayStartAnother(tx, j, lane) {
			continue
		}
		if id := FirstInLane(tx, j.Uid, lane); id != 0 && (next == 0 || id < next) {
			next = id
		}
	}
	if next != 0 {
		return tx.Execution(next)
	}
	if j.BackfillsWaiting == 0 || !mayStartAnother(tx, j, index.LaneBackfill) {
		return nil
	}
	next, _ = records.FirstID(tx.KV, records.Queued.Of(j.Uid, index.LaneBackfill))
	if tx.Knob("backfill-any-order") {
		next, _ = records.LastID(tx.KV, records.Queued.Of(j.Uid, index.LaneBackfill))
	}
	x := tx.Execution(next)
	if x.Backfill == tx.StoppingBackfill ||
		(j.Backfills-j.BackfillsWaiting >= uint64(x.Parallel) && !tx.Knob("backfill-all-at-once")) {
		return nil
	}
	return x
}

// FirstInLane returns the id of the oldest execution in a lane of the job uid that waits only for the overlap policy, or
// 0 if there is none.
func FirstInLane(tx *txn.Tx, uid uint64, lane string) uint64 {
	prefix := records.Queued.Of(uid, lane)
	first, ok := records.FirstID(tx.KV, prefix)
	if !ok {
		return 0
	}
	if !chains.AwaitsOtherChain(tx, tx.Execution(first)) {
		return first
	}
	for _, id := range records.AllIDs(tx.KV, prefix)[1:] {
		if !chains.AwaitsOtherChain(tx, tx.Execution(id)) {
			return id
		}
	}
	return 0
}

// enqueue queues an execution behind those that occupy its job. If the queue is full, the oldest execution is skipped
// to make room, or x itself if the job keeps the first arrivals.
func enqueue(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	for oldest := headOfFullQueue(tx, j, x); oldest != 0; oldest = headOfFullQueue(tx, j, x) {
		// x can be older than the whole queue if it was held, or has waited for other jobs.
		isOldest := x.Id < oldest
		if j.Def.Job.QueueKeep == job.QueueKeepFirst || isOldest {
			reportLostWork(tx, x, x, execution.ReasonQueueFull)
			skipForQueue(tx, j, x, oldestOpen(tx, j))
			return
		}
		other := tx.Execution(oldest)
		reportLostWork(tx, other, x, execution.ReasonQueueFull)
		if owed.AreRivals(tx, x, other) {
			Skip(tx, other, execution.ReasonQueueFull, x.Id)
		} else {
			skipForQueue(tx, j, other, x.Id)
		}
	}
	tx.SaveExecution(x)
}

// headOfFullQueue returns the id of the oldest execution in the queue that x is about to join, or 0 if the queue has
// room. Only the current lane counts: catch-ups and backfills are limited where they are requested.
//
// The default limit assumes that one waiting execution does the work of all. So unless the job sets its own limit, only
// rivals of x count.
func headOfFullQueue(tx *txn.Tx, j *txn.Job, x *txn.Execution) uint64 {
	if j.Waiting-j.SerialWaiting-j.BackfillsWaiting-countBeforeOverlap(j) < uint64(max(1, j.Def.Job.QueueLimit)) {
		return 0
	}
	lane := records.Queued.Of(j.Uid, index.LaneCurrent)
	if j.Def.Record.Job.QueueLimit > 0 {
		oldest, _ := records.FirstID(tx.KV, lane)
		return oldest
	}
	if rivals := owed.RivalsIn(tx, lane, x); len(rivals) > 0 {
		return rivals[0]
	}
	return 0
}

// skipForQueue skips an execution for which a full queue has no room. If the execution is owed, and no other execution
// does its work, it is also reported as missed.
func skipForQueue(tx *txn.Tx, j *txn.Job, x *txn.Execution, blocker uint64) {
	if owed.KeepsTurn(tx, x) && owed.OpenDuplicate(tx, j, x) == 0 {
		alerts.ReportMissed(tx, j, x, execution.ReasonQueueFull)
	}
	Skip(tx, x, execution.ReasonQueueFull, blocker)
}

// returnToLane queues an execution without slots in its lane, and takes away its turn if it had one.
func returnToLane(tx *txn.Tx, x *txn.Execution) {
	tx.EmitLeftLine(x)
	x.Ready = false
	x.Reason = ""
	tx.SaveExecution(x)
}
