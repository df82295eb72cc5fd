package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run on all members starts at once on the members that are present, with one slot for each. A member that has only
// just lost touch gets a late slot, which waits for the member's return, and which the leader places like a retry.
//
// A late slot that still waits is removed, and its member is listed as absent, if the member stays away or the run is
// stopped. The slot is also removed if it would hold up the job's next execution: for example, the run has ended on all
// other members, and the overlap policy keeps the next execution from starting while this one is open.
//
// The id of an attempt contains the index of its slot, so only the last slots can be removed. The late slots that
// still wait are therefore kept at the end.

// addLateSlots adds a late slot to x for each member that is away but expected back. first is the placement of the
// run's first slot, in which the leader lists these members. The result names the members that are away and got no late
// slot.
func addLateSlots(tx *txn.Tx, x *txn.Execution, first *orrerypb.Place) (absent []string) {
	if len(first.Expected) == 0 || !takesLateMembers(&x.Def.Job) {
		return first.Away
	}
	for _, member := range first.Away {
		if !slices.Contains(first.Expected, member) {
			absent = append(absent, member)
			continue
		}
		x.Slots = append(x.Slots, &orrerypb.SlotRecord{
			State: uint32(execution.StateBackoff), Member: member, Late: true,
			BackoffSetNs: tx.At, BackoffTerm: tx.State.Term,
		})
	}
	return absent
}

// takesLateMembers reports whether a member may join a run of the job after the run has started. That is ruled out for
// a job that uses ORRERY_INDEX or ORRERY_TOTAL, because the run has already divided its work among the members that
// were present. It is also ruled out for an ephemeral job, which is removed when a run succeeds: dropping late slots to
// let the next execution start could close the run as a success, and so remove the job at that moment.
func takesLateMembers(j *job.Job) bool { return !j.Ephemeral && !job.NamesIndex(j) }

// moveLateSlotForward swaps the late slot i, which is about to start, with the first late slot that waits, so that the
// waiting slots stay at the end. It returns the new index of the slot that was at i.
func moveLateSlotForward(x *txn.Execution, i int) int {
	first := min(i, items.FirstAwaited(x.ExecutionRecord))
	x.Slots[first], x.Slots[i] = x.Slots[i], x.Slots[first]
	return first
}

// DropLateSlots removes the late slots that still wait, and lists their members as absent. The caller must then call
// [life.CloseIfDone].
func DropLateSlots(x *txn.Execution) {
	first := items.FirstAwaited(x.ExecutionRecord)
	if first == len(x.Slots) {
		return
	}
	for _, slot := range x.Slots[first:] {
		x.Absent = append(x.Absent, slot.Member)
		x.AbsentCount++
		slices.Sort(x.Absent)
		x.Absent = x.Absent[:min(len(x.Absent), MaxAbsent)]
	}
	x.Slots = x.Slots[:first]
	chains.ReviewByMember(x)
}

// GiveUpLate handles the leader's report that the members of x's late slots have stayed away. If the first of slots
// names a late slot that still waits, and assigns no member to it, GiveUpLate removes all waiting late slots and
// returns true. The caller must then call [life.CloseIfDone].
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
	isOpen := func(slot *orrerypb.SlotRecord) bool { return slot.State != uint32(execution.StateClosed) }
	return first < len(x.Slots) && !slices.ContainsFunc(x.Slots[:first], isOpen)
}
