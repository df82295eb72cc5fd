package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution is stranded if its remaining attempts can only run on absent members: slots of a
// job that runs on all members, and @reboot runs. It waits for its members but blocks nothing: it
// ends when the job is due to run again, or after the job's maximum back-off unless a member is
// only paused.

// strand handles the leader's report that the members of all remaining slots are absent. The
// slots are given with their next attempt and no member.
func strand(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment, paused bool) bool {
	if !tx.Has(feature.Stranding) || !namesOpenSlots(x, slots) {
		return false
	}
	j := tx.Job(x.Uid)
	if j.Waiting > life.BeforeOverlap(j) ||
		(!paused && tx.At >= facts.AddCapped(facts.BackoffEnd(x.ExecutionRecord), int64(x.Def.Job.Retry.Patience()))) {
		life.GiveUp(tx, x)
		return true
	}
	if attempts.IsStranded(x) {
		return false
	}
	x.Reason = string(orrery.ReasonUnplaced)
	tx.Save(x)
	return true
}

// namesOpenSlots reports whether an assignment without members names exactly the open slots of an
// execution, and each waits for the given attempt.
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
		if slot.State == uint32(orrery.StateClosed) {
			continue
		}
		if slot.State != uint32(orrery.StateBackoff) || left[uint32(i)] != slot.N+1 {
			return false
		}
		open++
	}
	return open > 0 && open == len(left)
}
