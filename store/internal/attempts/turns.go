package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// PassTurns handles the leader's report that due items cannot start, because the member to which member_of binds them
// is away. The report lists all members of the execution that are away. Each such item waits again, and the first
// waiting item of a member that is not listed becomes due instead. If there is none, the item stays due.
// An item whose retry is due passes its turn in the same way, and keeps its attempts.
//
// PassTurns reports whether a turn has passed, and in that case saves the execution.
func PassTurns(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	if !x.Progress.GetItems() || x.Progress.Held != "" {
		return false
	}
	for _, s := range slots {
		away := s.Place.GetAway()
		if s.Place.GetMember() != "" || len(away) == 0 || !awaitsAttempt(tx, x, s) {
			continue
		}
		if s.N > 1 && x.Progress.Canary {
			continue // no other item may start in the place of a canary that has failed
		}
		for i := int(x.Progress.Next); i < int(x.Progress.Slots); i++ {
			other := tx.Slot(x, i)
			if other.State == uint32(execution.StateQueued) && !slices.Contains(away, other.Item.GetHome()) {
				tx.Slot(x, int(s.Slot)).PassedTurn = s.N > 1
				deferSlot(tx, x, int(s.Slot))
				makeDue(tx, x, i)
				changed = true
				break
			}
		}
	}
	if changed {
		tx.SaveExecution(x)
	}
	return changed
}

// hasUnusedTurn reports whether a slot of a fan-out is due, and has had no attempt since it got its turn.
func hasUnusedTurn(slot *orrerypb.SlotRecord) bool {
	return slot.State == uint32(execution.StateBackoff) && (slot.N == 0 || slot.PassedTurn)
}
