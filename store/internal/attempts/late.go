package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run on all members starts at once on the members that are present. A member that has only just lost touch gets a
// late slot, which the leader places like a retry. If the member stays away, or the wait would cost the job anything
// but time, the slot is removed, and the member is listed as absent like any other.
//
// The id of an attempt contains the index of its slot, so only the last slots can be removed. The late slots that
// still wait are therefore kept at the end.

// addLateSlots adds a slot for each member that the first place of a run expects back. It returns the members that are
// away and have got no slot.
func addLateSlots(tx *txn.Tx, x *txn.Execution, first *orrerypb.Place) (absent []string) {
	if len(first.Expected) == 0 || !tx.Has(feature.LateSlots) || !takesLateMembers(tx, &x.Def.Job) {
		return first.Away
	}
	for _, member := range first.Away {
		if !slices.Contains(first.Expected, member) {
			absent = append(absent, member)
			continue
		}
		x.Slots = append(x.Slots, &orrerypb.SlotRecord{
			State: uint32(orrery.StateBackoff), Member: member, Late: true,
			BackoffSetNs: tx.At, BackoffTerm: tx.State.Term,
		})
	}
	return absent
}

// takesLateMembers reports whether a member may join a run of a job after its start. A job that names ORRERY_INDEX or
// ORRERY_TOTAL has by then divided its work among the others. An ephemeral job is removed by its success, which must
// not happen while the run makes way for another.
func takesLateMembers(tx *txn.Tx, job *orrery.Job) bool {
	return !job.Ephemeral && job.Placement(tx.State.Config()).Needs&placement.IndexVariables == 0
}

// moveLateSlotForward puts a late slot that is about to start ahead of those that still wait, and returns its index.
func moveLateSlotForward(x *txn.Execution, i int) int {
	first := min(i, items.FirstAwaited(x.ExecutionRecord))
	x.Slots[first], x.Slots[i] = x.Slots[i], x.Slots[first]
	return first
}

// DropLateSlots removes the late slots that still wait, and lists their members as absent. The caller must then call
// [life.CloseIfDone].
func DropLateSlots(x *txn.Execution) {
	first := items.FirstAwaited(x.ExecutionRecord)
	for _, slot := range x.Slots[first:] {
		x.Absent = append(x.Absent, slot.Member)
		x.AbsentCount++
		slices.Sort(x.Absent)
		x.Absent = x.Absent[:min(len(x.Absent), MaxAbsent)]
	}
	x.Slots = x.Slots[:first]
}

// GiveUpLate handles the leader's report that the members of the late slots have stayed away. It reports whether it has
// removed the slots. The caller must then call [life.CloseIfDone].
func GiveUpLate(x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	s := slots[0]
	if s.Place != nil || s.N != 1 || int(s.Slot) < items.FirstAwaited(x.ExecutionRecord) || int(s.Slot) >= len(x.Slots) {
		return false
	}
	DropLateSlots(x)
	return true
}

// AwaitsOnlyLate reports whether late slots of an execution wait, and all its other slots have closed.
func AwaitsOnlyLate(x *txn.Execution) bool {
	first := items.FirstAwaited(x.ExecutionRecord)
	isOpen := func(slot *orrerypb.SlotRecord) bool { return slot.State != uint32(orrery.StateClosed) }
	return first < len(x.Slots) && !slices.ContainsFunc(x.Slots[:first], isOpen)
}
