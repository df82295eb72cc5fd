package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A ready execution is unplaced if the leader has found no member for it in time. An unplaced due time counts as missed
// and follows the job's misfire policy, unless the job has a start_deadline, which then ends the wait. All other
// executions keep waiting, with the reason unplaced in their record.

// handleUnplaced applies the leader's report that no member could take a ready execution, and reports whether the
// execution has changed. A repeated report only matters once a due time has become too old to catch up.
func handleUnplaced(tx *txn.Tx, x *txn.Execution) bool {
	if !x.Ready || facts.HasSlots(x.ExecutionRecord) {
		return false
	}
	j, reported := tx.Job(x.Uid), isUnplaced(x)
	if work.IsForDueTime(x.ExecutionRecord) && x.Def.Job.StartDeadline == 0 {
		if reported && !tooOld(tx, x, unplacedPolicy(tx, j)) {
			return false
		}
		applyMisfire(tx, j, x, 0)
		return true
	}
	if !reported {
		alerts.ReportMissed(tx, j, x, execution.ReasonUnplaced)
	}
	x.Reason = string(execution.ReasonUnplaced)
	tx.SaveExecution(x)
	return !reported
}

// unplacedPolicy returns the misfire policy for a job's due times that find no member.
func unplacedPolicy(tx *txn.Tx, j *txn.Job) schedule.MisfirePolicy {
	return j.Def.Job.UnplacedPolicy(tx.State.Config())
}

// isUnplaced reports whether an open execution without slots is marked as having found no member in time.
func isUnplaced(x *txn.Execution) bool {
	return !facts.HasSlots(x.ExecutionRecord) && x.Reason == string(execution.ReasonUnplaced)
}

// tooOld reports whether the due time of an execution lies further back than a misfire policy catches up.
func tooOld(tx *txn.Tx, x *txn.Execution, p schedule.MisfirePolicy) bool {
	return tx.At-x.DueNs > int64(p.Window)
}

// applyMisfire applies the job's current misfire policy to a due time that has found no member: x is skipped, or waits
// as a catch-up. Only the newest catch-ups stay, as many as the policy allows. They start one at a time, so a returning
// member is not flooded. blocker is the id of the unplaced execution that x was stuck behind, or 0.
func applyMisfire(tx *txn.Tx, j *txn.Job, x *txn.Execution, blocker uint64) {
	alerts.ReportMissed(tx, j, x, execution.ReasonUnplaced)
	p := unplacedPolicy(tx, j)
	skipped, kept := splitMissed(tx, pendingCatchUps(tx, j, x), p)
	j.QueueBlocked = true // skipping one catch-up must not start another that is about to be skipped
	for _, other := range slices.Backward(skipped) {
		switch {
		case other == x && len(kept) == 0:
			Skip(tx, x, execution.ReasonUnplaced, blocker)
		case len(kept) == 0 || tooOld(tx, other, p):
			Skip(tx, other, execution.ReasonUnplaced, 0)
		default:
			Skip(tx, other, execution.ReasonUnplaced, kept[len(kept)-1].Id)
		}
	}
	if slices.Contains(kept, x) {
		x.Cause = uint32(execution.CauseCatchUp)
		returnToLane(tx, x)
	}
	j.QueueBlocked = false
	j.FoundNoMember = true // a catch-up that gets its turn now is marked as unplaced at once
	StartQueued(tx, j)
	j.FoundNoMember = false
}

// splitMissed divides missed due times, given oldest first, by a misfire policy. It keeps the newest that are within
// the policy's window, up to the policy's limit.
func splitMissed(tx *txn.Tx, missed []*txn.Execution, p schedule.MisfirePolicy) (skipped, kept []*txn.Execution) {
	first := max(0, len(missed)-p.Waiting())
	for first < len(missed) && tooOld(tx, missed[first], p) {
		first++
	}
	return missed[:first], missed[first:]
}

// pendingCatchUps returns the executions that compete to stay as a job's catch-ups, sorted by id: x, the queued
// catch-ups, and the catch-up that has its turn if it is unplaced.
func pendingCatchUps(tx *txn.Tx, j *txn.Job, x *txn.Execution) []*txn.Execution {
	all := []*txn.Execution{x}
	for _, id := range records.AllIDs(tx.KV, records.Queued.Of(j.Uid, index.LaneSerial)) {
		if other := tx.Execution(id); other != x && execution.CauseKind(other.Cause) == execution.CauseCatchUp {
			all = append(all, other)
		}
	}
	other := activeSerial(tx, j)
	if other != nil && other != x && isUnplaced(other) && execution.CauseKind(other.Cause) == execution.CauseCatchUp {
		all = append(all, other)
	}
	slices.SortFunc(all, func(a, b *txn.Execution) int { return cmp.Compare(a.Id, b.Id) })
	return all
}

// activeSerial returns the execution of a job's serial lane that has its turn, or nil. That lane runs catch-ups and
// repairs, one at a time.
func activeSerial(tx *txn.Tx, j *txn.Job) (found *txn.Execution) {
	if j.Serial == j.SerialWaiting {
		return nil
	}
	tx.KV.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		x := tx.Execution(records.LastNumber(key))
		if index.LaneOf(x.ExecutionRecord) == index.LaneSerial && !facts.WaitsInLane(x.ExecutionRecord) {
			found = x
		}
		return found == nil
	})
	return found
}

// UnplacedBlocker returns the oldest execution that keeps a new due time from starting, provided that all executions
// that occupy the job are unplaced. The new due time then follows the misfire policy too. Otherwise the overlap policy
// would skip it in favor of an execution that does not even run.
//
// In all other cases it returns nil, and also with overlap: replace, which cancels the blockers.
func UnplacedBlocker(tx *txn.Tx, j *txn.Job, due *txn.Execution) (oldest *txn.Execution) {
	if !work.IsForDueTime(due.ExecutionRecord) || j.Def.Job.Overlap == job.OverlapReplace ||
		mayStartAnother(tx, j, index.LaneOf(due.ExecutionRecord)) {
		return nil
	}
	// The scan stops at the last execution that occupies the job, so a long queue behind it costs nothing.
	left := j.Open - j.Waiting
	tx.KV.Scan(records.Open.Of(j.Uid), "", func(key, _ string) bool {
		x := tx.Execution(records.LastNumber(key))
		switch {
		case facts.WaitsInLane(x.ExecutionRecord):
			return true
		case !isUnplaced(x):
			oldest = nil
			return false
		case oldest == nil:
			oldest = x
		}
		left--
		return left > 0
	})
	return oldest
}
