package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job's overlap policy decides what happens to an execution while others occupy the job. An execution occupies its
// job from the moment it gets its turn until it closes: while it waits for a member, runs or is in back-off, and also
// while its member is silent.

// applyOverlap starts, queues or skips an execution that has passed all earlier conditions, as the job's current
// overlap policy says. It reports whether the execution has started on members.
func applyOverlap(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	lane := index.LaneOf(x.ExecutionRecord)
	// A backfill always goes through its lane, so that its executions start in order and after all others.
	if lane == index.LaneBackfill {
		tx.SaveExecution(x)
		StartQueued(tx, j)
		return false
	}
	makeWay(tx, j, lane)
	if blocker := UnplacedBlocker(tx, j, x); blocker != nil {
		applyMisfire(tx, j, x, blocker.Id)
		return false
	}
	// Saving an execution that is not ready queues it in its lane, without regard to the queue's limit.
	switch policy := defs.OverlapOf(j.Def); {
	case mayStartAnother(tx, j, lane), bypassesOverlap(j, x):
		// A free turn means that nobody waits for it: StartQueued hands out each turn as soon as it is free.
		return start(tx, x, members)
	case lane == index.LaneSerial, x.Booking != "" && x.WasHeld: // no policy drops a catch-up, a repair or a booking
		tx.SaveExecution(x)
	case IsApproved(x) && policy != job.OverlapReplace: // only replace drops approved work
		tx.SaveExecution(x)
	case policy == job.OverlapSkip && onlyBackfillsAhead(j) && !tx.Knob("backfill-before-tonight"):
		tx.SaveExecution(x)
	case policy == job.OverlapSkip && owed.KeepsTurn(tx, x):
		if other := owed.OpenDuplicate(tx, j, x); other != 0 {
			reportLostWork(tx, x, x, execution.ReasonOverlap) // the other may be stopping
			Skip(tx, x, execution.ReasonOverlap, other)
		} else {
			tx.SaveExecution(x)
		}
	case policy == job.OverlapSkip:
		reportLostWork(tx, x, x, execution.ReasonOverlap)
		Skip(tx, x, execution.ReasonOverlap, oldestOpen(tx, j))
	case policy == job.OverlapReplace:
		return replaceRivals(tx, j, x, members)
	default: // queue, and allow beyond max_parallel
		enqueue(tx, j, x)
	}
	return false
}

// reportLostWork reports x as missed if the overlap policy is about to skip or cancel it, and no other
// execution does its owed work. newcomer is the execution that the policy is applied to, which may be x.
func reportLostWork(tx *txn.Tx, x, newcomer *txn.Execution, reason execution.Reason) {
	if j := tx.Job(x.Uid); owed.LosesWork(tx, j, x, newcomer) {
		alerts.ReportMissed(tx, j, x, reason)
	}
}

// mayStartAnother reports whether the overlap policy of a job lets one more execution from the given lane start now.
func mayStartAnother(tx *txn.Tx, j *txn.Job, lane string) bool {
	return txn.OverlapAllows(j.JobState, j.Def, defs.OverlapOf(j.Def), lane) ||
		tx.Knob("no-overlap-check")
}

// bypassesOverlap reports whether an execution ignores the overlap policy. Manual executions do if their job follows
// Dkron's rules.
func bypassesOverlap(j *txn.Job, x *txn.Execution) bool {
	return defs.IsDkronCompatible(j.Def) && execution.CauseKind(x.Cause) == execution.CauseManual
}

// makeWay frees a job for a new execution in the given lane, if executions block it without running. Stranded
// executions close, and the newest backfill execution that still waits for a member gives its turn back.
func makeWay(tx *txn.Tx, j *txn.Job, lane string) {
	endStranded(tx, j, lane)
	if j.Backfills == j.BackfillsWaiting ||
		mayStartAnother(tx, j, index.LaneCurrent) ||
		(lane == index.LaneSerial && j.Serial > j.SerialWaiting) {
		return
	}
	for _, id := range slices.Backward(load.OpenIDs(tx.KV, j.Uid)) {
		if x := tx.Execution(id); x.Backfill != 0 && x.Ready {
			returnToLane(tx, x)
			return
		}
	}
}

// replaceRivals applies the overlap policy replace: it skips the queued rivals of x, and cancels the rivals that occupy
// the job. x starts once they have closed. Queued catch-ups keep their place, and running backfills finish. It reports
// whether x has started on members.
func replaceRivals(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	for _, id := range owed.RivalsIn(tx, records.Queued.Of(j.Uid, index.LaneCurrent), x) {
		reportLostWork(tx, tx.Execution(id), x, execution.ReasonReplaced)
		Skip(tx, tx.Execution(id), execution.ReasonReplaced, x.Id)
	}
	// Block the job, or each rival that closes would start a queued execution, which this loop would cancel too.
	j.QueueBlocked = true
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		other := tx.Execution(id)
		if !facts.WaitsInLane(other.ExecutionRecord) && other.Backfill == 0 && owed.AreRivals(tx, x, other) {
			x.StandsIn = x.StandsIn || owed.StandsInFor(tx, x, other)
			reportLostWork(tx, other, x, execution.ReasonReplaced)
			StopAttempts(tx, other, execution.ReasonReplaced)
		}
	}
	if j.QueueBlocked {
		j.QueueBlocked = false
		// Do not offer the turn to a backfill: a due booking would take it, ahead of x.
		if next := nextQueued(tx, j); next == nil || next.Backfill == 0 {
			StartQueued(tx, j)
		}
	}
	makeWay(tx, j, index.LaneCurrent) // a backfill may have taken the free turn
	if mayStartAnother(tx, j, index.LaneCurrent) {
		return start(tx, x, members)
	}
	x.Replacing = oldestOpen(tx, j)
	if blocker := tx.Execution(x.Replacing); blocker != nil && !owed.AreRivals(tx, x, blocker) {
		x.Replacing = 0
	}
	tx.SaveExecution(x)
	return false
}

// ReclaimTurn restores the limits of parallel and of the overlap policy after a lost attempt of x was resumed. The loss
// may have given other slots or executions their turn. Those that have no member yet wait again, newest first; those
// that have started continue.
func ReclaimTurn(tx *txn.Tx, x *txn.Execution) {
	if x.Progress != nil {
		attempts.DeferSurplus(tx, x)
		tx.SaveExecution(x)
	}
	j := tx.Job(x.Uid)
	for _, id := range slices.Backward(load.OpenIDs(tx.KV, j.Uid)) {
		if other := tx.Execution(id); other.Ready && !bypassesOverlap(j, other) && exceedsOverlap(tx, j, other) {
			tx.EmitExecution(other, &orrerypb.Event{Kind: event.LeftLine, Reason: string(execution.ReasonOverlap)})
			other.Ready = false // keeps returnToLane from emitting LeftLine a second time
			returnToLane(tx, other)
		}
	}
}

// exceedsOverlap reports whether an execution that has its turn would be refused that turn now, given the other
// executions that occupy its job.
func exceedsOverlap(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	lane := index.LaneOf(x.ExecutionRecord)
	others := &orrerypb.JobState{Open: j.Open - 1, Waiting: j.Waiting, Serial: j.Serial, SerialWaiting: j.SerialWaiting}
	if lane == index.LaneSerial {
		others.Serial--
	}
	return !txn.OverlapAllows(others, j.Def, defs.OverlapOf(j.Def), lane) ||
		(lane == index.LaneBackfill && j.Backfills-j.BackfillsWaiting > uint64(x.Parallel))
}

// countBeforeOverlap returns how many executions of a job have not reached the overlap policy, because they wait for
// other jobs or an approval, or are held.
func countBeforeOverlap(j *txn.Job) uint64 { return j.Awaiting + j.Unapproved + j.Held }

// onlyBackfillsAhead reports whether all executions that occupy a job or are queued for it belong to backfills. The
// policy skip then queues a new execution, so that a backfill does not cost the job its regular run.
func onlyBackfillsAhead(j *txn.Job) bool { return j.Open == countBeforeOverlap(j)+j.Backfills }

// oldestOpen returns the id of the execution to name as the cause of a skip or a wait: the job's first open execution
// that can block others. If all of them wait aside (see [facts.WaitsAside]), it returns the last. It returns 0 if the
// job has no open execution.
func oldestOpen(tx *txn.Tx, j *txn.Job) (id uint64) {
	tx.KV.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		id = records.LastNumber(key)
		return countBeforeOverlap(j)+j.BackfillsWaiting > 0 && facts.WaitsAside(tx.Execution(id).ExecutionRecord)
	})
	return id
}
