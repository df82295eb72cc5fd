package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution is stranded if all its remaining attempts need members that are absent. That can happen where slots are
// bound to members, as in a job for all members or an @reboot job. A stranded execution waits for its members, but does
// not block its job: it closes when another execution needs the turn. It also closes after the job's maximum back-off,
// unless a member is only paused.

// strand handles the leader's report that the members of all open slots are absent: it marks the execution as stranded,
// or gives it up. paused says that a member is only paused. strand ignores an outdated report, and reports whether the
// execution has changed.
func strand(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment, paused bool) bool {
	if !namesOpenSlots(x, slots) {
		return false
	}
	giveUpAt := facts.AddCapped(facts.BackoffEnd(x.ExecutionRecord), int64(x.Def.Job.Retry.Patience()))
	if hasQueued(tx.Job(x.Uid)) || (!paused && tx.At >= giveUpAt) {
		giveUp(tx, x)
		return true
	}
	if isStranded(x) {
		return false
	}
	x.Reason = string(execution.ReasonUnplaced)
	tx.SaveExecution(x)
	return true
}

// hasQueued reports whether executions of a job wait for the turn that the overlap policy gives.
func hasQueued(j *txn.Job) bool { return j.Waiting > countBeforeOverlap(j) }

// namesOpenSlots reports whether a report of absent members is still current: it names no member, lists exactly the
// open slots of the execution, and each of these slots waits for the listed attempt.
func namesOpenSlots(x *txn.Execution, slots []*orrerypb.SlotAssignment) bool {
	left := make(map[uint32]uint32, len(slots))
	for _, s := range slots {
		if s.Place.GetMember() != "" {
			return false
		}
		left[s.Slot] = s.N
	}
	open := 0
	for i, slot := range x.Slots {
		if slot.State == uint32(execution.StateClosed) {
			continue
		}
		if slot.State != uint32(execution.StateBackoff) || left[uint32(i)] != slot.N+1 {
			return false
		}
		open++
	}
	return open > 0 && open == len(left)
}

// isStranded reports whether an open execution is marked as waiting only for absent members.
func isStranded(x *txn.Execution) bool {
	return facts.HasSlots(x.ExecutionRecord) && x.Reason == string(execution.ReasonUnplaced)
}

// endStranded closes the stranded executions of a job, if the overlap policy would otherwise keep a new execution in
// the given lane from starting. It also closes those that wait only for late slots.
func endStranded(tx *txn.Tx, j *txn.Job, lane string) {
	if mayStartAnother(tx, j, lane) {
		return
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() && (isStranded(x) || attempts.AwaitsOnlyLate(x)) {
			giveUp(tx, x)
		}
	}
}

// giveUp ends an execution's wait for further attempts. Each slot in back-off closes with the outcome of its last
// attempt, and the execution closes unless an attempt is running.
func giveUp(tx *txn.Tx, x *txn.Execution) {
	attempts.GiveUpWaiting(tx, x)
	CloseIfDone(tx, x)
}
