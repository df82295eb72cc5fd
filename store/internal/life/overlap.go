package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The overlap policies. An execution occupies its job from the moment it may start until it
// closes: while it waits for a member, runs or is in back-off, and while its member is silent.

// enter starts, queues or skips an execution, as the current overlap policy says.
func enter(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	lane := index.LaneOf(x.ExecutionRecord)
	if lane == index.LaneBackfill {
		tx.Save(x)
		StartQueued(tx, j)
		return false
	}
	makeWay(tx, j, lane)
	if blocker := UnplacedBlocker(tx, j, x); blocker != nil {
		miss(tx, j, x, blocker.Id)
		return false
	}
	switch policy := defs.OverlapOf(j.Def, tx.Has(feature.JobEnds)); {
	case mayStartAnother(tx, j, lane), bypassesOverlap(j, x): // if it may start, nothing waits ahead of it: see release
		return start(tx, x, members)
	case lane == index.LaneSerial, x.Booking != "" && x.WasHeld: // no policy drops a booking
		tx.Save(x)
	case IsApproved(x) && policy != orrery.OverlapReplace: // nor what a person has agreed to
		tx.Save(x)
	case policy == orrery.OverlapSkip && onlyBackfillsAhead(j) && !tx.Knob("backfill-before-tonight"):
		tx.Save(x)
	case policy == orrery.OverlapSkip && owed.KeepsTurn(tx, x):
		if other := owed.OpenDuplicate(tx, j, x); other != 0 {
			Skip(tx, x, orrery.ReasonOverlap, other)
		} else {
			tx.Save(x)
		}
	case policy == orrery.OverlapSkip:
		Skip(tx, x, orrery.ReasonOverlap, oldestOpen(tx, j))
	case policy == orrery.OverlapReplace:
		return replace(tx, j, x, members)
	default: // queue, and allow beyond max_parallel
		enqueue(tx, j, x)
	}
	return false
}

// makeWay removes the executions that would block a new one although they do not run. Stranded executions
// end, and a backfill's execution that has no member yet returns to its lane.
func makeWay(tx *txn.Tx, j *txn.Job, lane string) {
	endStranded(tx, j, lane)
	if j.Backfills == j.BackfillsWaiting ||
		mayStartAnother(tx, j, index.LaneCurrent) ||
		(lane == index.LaneSerial && j.Serial > j.SerialWaiting) {
		return
	}
	for _, id := range slices.Backward(load.OpenIDs(tx.KV, j.Uid)) {
		if x := tx.Execution(id); x.Backfill != 0 && x.Ready {
			holdBack(tx, x)
			return
		}
	}
}

// holdBack returns an execution that has no member yet to its lane.
func holdBack(tx *txn.Tx, x *txn.Execution) {
	tx.LeaveLine(x)
	x.Ready = false
	x.Reason = ""
	tx.Save(x)
}

// BeforeOverlap returns how many executions of a job have not reached the overlap policy.
func BeforeOverlap(j *txn.Job) uint64 { return j.Awaiting + j.Unapproved + j.Held }

// onlyBackfillsAhead reports whether all executions that occupy a job, or wait for their turn, belong to backfills.
func onlyBackfillsAhead(j *txn.Job) bool { return j.Open == BeforeOverlap(j)+j.Backfills }

// mayStartAnother reports whether another execution in a lane may start now.
func mayStartAnother(tx *txn.Tx, j *txn.Job, lane string) bool {
	return txn.OverlapAllows(j.JobState, j.Def, defs.OverlapOf(j.Def, tx.Has(feature.JobEnds)), lane) || tx.Knob("no-overlap-check")
}

// start lets an execution run on the chosen members, or once some are found.
func start(tx *txn.Tx, x *txn.Execution, members []*orrerypb.Place) bool {
	followEach(x)
	chains.FindHomes(tx, x)
	if len(x.Members) > 0 {
		pinSlots(tx, x)
		return false
	}
	x.Ready = true
	if x.UnderQuota {
		members = nil // it must wait in line for its quota
	}
	if len(members) > 0 && attempts.EndsUnstarted(tx, x) {
		// A later Assign ends it, so that its consequences do not interrupt this decision.
		members = nil
	}
	if tx.Job(x.Uid).NoMember && orrery.CauseKind(x.Cause) == orrery.CauseCatchUp {
		x.Reason = string(orrery.ReasonUnplaced) // it waits for the same reason as the previous one
	}
	if len(members) > 0 {
		attempts.CreateSlots(tx, x, members)
	}
	tx.Save(x)
	if len(members) == 0 {
		tx.EmitReady(x)
	}
	return len(members) > 0
}

// Skip closes a new or waiting execution in favour of another.
func Skip(tx *txn.Tx, x *txn.Execution, reason orrery.Reason, blocker uint64) {
	x.Blocker = blocker
	Close(tx, x, orrery.OutcomeSkipped, reason)
}

// enqueue makes an execution wait for its turn, if the queue has room or it displaces the oldest there.
func enqueue(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	for oldest := headOfFullQueue(tx, j, x); oldest != 0; oldest = headOfFullQueue(tx, j, x) {
		isOldest := x.Id < oldest && tx.Has(feature.Rechecks) // it was held, or has waited for other jobs
		if j.Def.Job.QueueKeep == orrery.QueueKeepFirst || isOldest {
			skipForQueue(tx, j, x, oldestOpen(tx, j))
			return
		}
		if other := tx.Execution(oldest); owed.AreRivals(tx, x, other) {
			Skip(tx, other, orrery.ReasonQueueFull, x.Id)
		} else {
			skipForQueue(tx, j, other, x.Id)
		}
	}
	tx.Save(x)
}

// headOfFullQueue returns the oldest execution in the queue that x is to join, or 0 if that has room. The limit only
// counts the current lane: catch-ups and backfills are limited where they are requested. The default limit assumes that
// one waiting run does the work of all, so it only counts rivals.
func headOfFullQueue(tx *txn.Tx, j *txn.Job, x *txn.Execution) uint64 {
	if j.Waiting-j.SerialWaiting-j.BackfillsWaiting-BeforeOverlap(j) < uint64(max(1, j.Def.Job.QueueLimit)) {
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

// skipForQueue skips an execution that a full queue has no room for. It is missed if that leaves owed work undone.
func skipForQueue(tx *txn.Tx, j *txn.Job, x *txn.Execution, blocker uint64) {
	if owed.KeepsTurn(tx, x) && owed.OpenDuplicate(tx, j, x) == 0 {
		alerts.ReportMissed(tx, j, x, orrery.ReasonQueueFull)
	}
	Skip(tx, x, orrery.ReasonQueueFull, blocker)
}

// replace cancels the rivals that occupy the job, and makes the new one wait for them to end.
// Waiting rivals are skipped. Waiting catch-ups keep their turn, and backfills finish.
func replace(tx *txn.Tx, j *txn.Job, x *txn.Execution, members []*orrerypb.Place) bool {
	for _, id := range owed.RivalsIn(tx, records.Queued.Of(j.Uid, index.LaneCurrent), x) {
		Skip(tx, tx.Execution(id), orrery.ReasonReplaced, x.Id)
	}
	// While blocked, the end of one execution does not start the next, which would be cancelled too.
	j.Blocked = tx.Has(feature.KeptWaiters)
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if other := tx.Execution(id); !facts.WaitsInLane(other.ExecutionRecord) && other.Backfill == 0 && owed.AreRivals(tx, x, other) {
			StopAttempts(tx, other, orrery.ReasonReplaced)
		}
	}
	if j.Blocked {
		j.Blocked = false
		if next := nextWaiting(tx, j); next == nil || next.Backfill == 0 || !tx.Has(feature.ReplacerFirst) {
			StartQueued(tx, j) // not for a backfill, which would pass its turn to a booking
		}
	}
	makeWay(tx, j, index.LaneCurrent) // a backfill may have taken the place
	if mayStartAnother(tx, j, index.LaneCurrent) {
		return start(tx, x, members)
	}
	x.Replacing = oldestOpen(tx, j)
	if blocker := tx.Execution(x.Replacing); blocker != nil && !owed.AreRivals(tx, x, blocker) {
		x.Replacing = 0
	}
	tx.Save(x)
	return false
}

// StartQueued starts waiting executions, oldest first, as far as the current policy permits.
func StartQueued(tx *txn.Tx, j *txn.Job) {
	for !j.Deleted && !j.Blocked && j.Waiting > 0 {
		x := nextWaiting(tx, j)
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

// nextWaiting returns the oldest waiting execution that may start, or nil. Each lane is served in
// order, and does not block the others; the lane of backfills comes last.
func nextWaiting(tx *txn.Tx, j *txn.Job) *txn.Execution {
	var next uint64
	for _, lane := range []string{index.LaneCurrent, index.LaneSerial} {
		id, ok := records.FirstID(tx.KV, records.Queued.Of(j.Uid, lane))
		if ok && (next == 0 || id < next) && mayStartAnother(tx, j, lane) {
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
	if x.Backfill == tx.Stopping ||
		(j.Backfills-j.BackfillsWaiting >= uint64(x.Parallel) && !tx.Knob("backfill-all-at-once")) {
		return nil
	}
	return x
}

// oldestOpen returns the execution to report as the blocker, or 0.
func oldestOpen(tx *txn.Tx, j *txn.Job) (id uint64) {
	tx.KV.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		id = records.LastNumber(key)
		return BeforeOverlap(j)+j.BackfillsWaiting > 0 && facts.WaitsAside(tx.Execution(id).ExecutionRecord)
	})
	return id
}
