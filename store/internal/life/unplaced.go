package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// If the leader finds no member in time, a due time counts as missed and follows the misfire
// policy; all other executions keep waiting. The record's reason says why an execution waits.

// HandleUnplaced handles the leader's report that no member could take an execution that may start.
// Its start deadline applies separately, whatever the misfire policy.
func HandleUnplaced(tx *txn.Tx, x *txn.Execution) bool {
	if !tx.Has(feature.Unplaced) || !x.Ready || facts.HasSlots(x.ExecutionRecord) {
		return false
	}
	j, reported := tx.Job(x.Uid), isUnplaced(x)
	if txn.HasDueTime(x) && x.Def.Job.StartDeadline == 0 {
		if reported && !tooOld(tx, x, unplacedPolicy(tx, j)) {
			return false
		}
		miss(tx, j, x, 0)
		return true
	}
	if !reported {
		alerts.ReportMissed(tx, j, x, orrery.ReasonUnplaced)
	}
	x.Reason = string(orrery.ReasonUnplaced)
	tx.Save(x)
	return !reported
}

// unplacedPolicy returns a job's policy for due times without a member. Before version 6, the job's
// start deadline and executor do not affect that policy.
func unplacedPolicy(tx *txn.Tx, j *txn.Job) orrery.MisfirePolicy {
	job := j.Def.Job
	if !tx.State.Has(feature.Ungated) {
		job.StartDeadline = 0
		job.Executor = ""
	}
	return job.UnplacedPolicy(tx.State.Config())
}

// isUnplaced reports whether an open execution has not found a member in time.
func isUnplaced(x *txn.Execution) bool {
	return !facts.HasSlots(x.ExecutionRecord) && x.Reason == string(orrery.ReasonUnplaced)
}

// tooOld reports whether a missed due time is too old to catch up.
func tooOld(tx *txn.Tx, x *txn.Execution, p orrery.MisfirePolicy) bool {
	return tx.At-x.DueNs > int64(p.Window)
}

// miss applies the current misfire policy to a due time without a member: it is skipped, or waits as a catch-up. Only
// the latest catch-ups stay, as many as the policy allows. Catch-ups start
// one at a time, so a returning member is not flooded.
func miss(tx *txn.Tx, j *txn.Job, x *txn.Execution, blocker uint64) {
	alerts.ReportMissed(tx, j, x, orrery.ReasonUnplaced)
	p := unplacedPolicy(tx, j)
	leave, stay := splitMissed(tx, pendingCatchUps(tx, j, x), p)
	j.Blocked = true // until it is known which ones stay
	for _, other := range slices.Backward(leave) {
		switch {
		case other == x && len(stay) == 0:
			Skip(tx, x, orrery.ReasonUnplaced, blocker)
		case len(stay) == 0 || tooOld(tx, other, p):
			Skip(tx, other, orrery.ReasonUnplaced, 0)
		default:
			Skip(tx, other, orrery.ReasonUnplaced, stay[len(stay)-1].Id)
		}
	}
	if slices.Contains(stay, x) {
		x.Cause = uint32(orrery.CauseCatchUp)
		holdBack(tx, x)
	}
	j.Blocked = false
	j.NoMember = true
	StartQueued(tx, j)
	j.NoMember = false
}

// splitMissed splits missed due times, oldest first, into those to skip and those to keep.
func splitMissed(tx *txn.Tx, missed []*txn.Execution, p orrery.MisfirePolicy) (leave, stay []*txn.Execution) {
	first := max(0, len(missed)-p.Waiting())
	for first < len(missed) && tooOld(tx, missed[first], p) {
		first++
	}
	return missed[:first], missed[first:]
}

// pendingCatchUps returns x, which is about to become a catch-up, and the job's catch-ups that have not started, by id.
func pendingCatchUps(tx *txn.Tx, j *txn.Job, x *txn.Execution) []*txn.Execution {
	all := []*txn.Execution{x}
	for _, id := range records.AllIDs(tx.KV, records.Queued.Of(j.Uid, index.LaneSerial)) {
		if other := tx.Execution(id); other != x && orrery.CauseKind(other.Cause) == orrery.CauseCatchUp {
			all = append(all, other)
		}
	}
	other := activeSerial(tx, j)
	if other != nil && other != x && isUnplaced(other) && orrery.CauseKind(other.Cause) == orrery.CauseCatchUp {
		all = append(all, other)
	}
	slices.SortFunc(all, func(a, b *txn.Execution) int { return cmp.Compare(a.Id, b.Id) })
	return all
}

// activeSerial returns the job's active catch-up or backfill, or nil.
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

// UnplacedBlocker returns the oldest execution that blocks a new one, if none of the blocking
// executions has found a member in time; otherwise nil. It also returns nil with overlap: replace,
// which needs no member to make way. Its cost does not depend on the number of waiting executions.
//
// A due time behind such an execution is missed as well: otherwise the overlap policy would skip
// it because of something that does not even run.
func UnplacedBlocker(tx *txn.Tx, j *txn.Job, due *txn.Execution) (oldest *txn.Execution) {
	if !tx.Has(feature.Unplaced) || !txn.HasDueTime(due) || j.Def.Job.Overlap == orrery.OverlapReplace ||
		mayStartAnother(tx, j, index.LaneOf(due.ExecutionRecord)) {
		return nil
	}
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
