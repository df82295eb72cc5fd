package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

var assignCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Assign]{
	Since:     feature.Basics,
	AdminOnly: true,
	Basis:     func(*orrerypb.Assign) apply.Basis { return apply.MemberDefinitions },
	Apply:     assign,
	NoAudit:   apply.Internal,
})

// assign assigns slots to members: all slots of an execution that may start, or single ones after
// their back-off. An item without slots reports that no member was found in time. An item whose
// slots name no members reports that the members of all remaining slots are absent.
func assign(tx *txn.Tx, command *orrerypb.Assign) *orrerypb.Answer {
	answer := apply.Unchanged()
	for _, item := range command.Items {
		x := tx.Execution(item.Execution)
		if x == nil || x.Closed() {
			continue
		}
		if item.JobVersion != 0 && item.JobVersion != x.JobVersion {
			answer.Stale = true
			continue
		}
		if assignItem(tx, x, item) {
			answer.Changed = true
		}
	}
	return answer
}

// assignItem applies one item, and reports whether that has changed the execution.
func assignItem(tx *txn.Tx, x *txn.Execution, item *orrerypb.AssignItem) bool {
	if len(item.Slots) == 0 {
		return life.HandleUnplaced(tx, x)
	}
	if !facts.HasSlots(x.ExecutionRecord) {
		return assignFirst(tx, x, item.Slots)
	}
	if attempts.TooLate(tx, x, attempts.WhenAssigned) {
		life.SkipLate(tx, x)
		return true
	}
	if assignNext(tx, x, item.Slots) {
		return true
	}
	if passOver(tx, x, item.Slots) {
		return true
	}
	return strand(tx, x, item.Slots, item.Paused)
}

// assignFirst gives an execution its members, makes it wait again, or ends it if it can no longer start.
// It reports whether it did any of these.
func assignFirst(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) bool {
	places, whole := firstPlaces(slots)
	if !whole || facts.WaitsInLane(x.ExecutionRecord) {
		return false
	}
	if life.AwaitAgain(tx, tx.Job(x.Uid), x) {
		return true
	}
	if life.AskAgain(tx, tx.Job(x.Uid), x) {
		return true
	}
	moved := chains.FindHomes(tx, x)
	switch {
	case attempts.TooLate(tx, x, attempts.WhenAssigned):
		life.SkipLate(tx, x)
	case attempts.EndsUnstarted(tx, x):
		endUnstarted(tx, x)
	case moved, isAwayFromHome(x, places[0]):
		chains.PlaceAgain(tx, x)
	case !fits(tx, x):
		return false
	default:
		attempts.CreateSlots(tx, x, places)
		tx.Save(x)
	}
	return true
}

// assignNext starts the next attempts of single slots, and reports whether there was one.
func assignNext(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	started := facts.HasStarted(x.ExecutionRecord)
	for _, s := range slots {
		if s.Place.GetMember() == "" || !awaitsAttempt(tx, x, s) || !fits(tx, x) {
			continue
		}
		if p := x.Progress; p != nil && !p.Items && s.Place.Member != tx.Slot(x, int(s.Slot)).Member {
			continue // a repeated first assignment, which may have chosen other members
		}
		if home := tx.Slot(x, int(s.Slot)).Item.GetHome(); home != "" && home != s.Place.Member {
			continue // likewise
		}
		attempts.BeginAttempt(tx, x, int(s.Slot), s.Place)
		changed = true
		if x.Progress != nil {
			tx.Save(x) // updates the resources in use, for the next item
		}
	}
	if !changed {
		return false
	}
	if !started {
		attempts.MarkStarted(tx, x)
	}
	attempts.AdvanceSlots(tx, x)
	tx.Save(x)
	return true
}

// awaitsAttempt reports whether the slot in an assignment exists, and waits for that attempt.
func awaitsAttempt(tx *txn.Tx, x *txn.Execution, s *orrerypb.SlotAssignment) bool {
	if int(s.Slot) >= facts.CountSlots(x.ExecutionRecord) {
		return false
	}
	slot := tx.Slot(x, int(s.Slot))
	return slot.State == uint32(orrery.StateBackoff) && s.N == slot.N+1
}

// firstPlaces returns the places of first attempts on slots 0, 1, 2 …; whole is false if the
// assignment is empty or contains anything else.
func firstPlaces(slots []*orrerypb.SlotAssignment) (places []*orrerypb.Place, whole bool) {
	for i, s := range slots {
		if s.Slot != uint32(i) || s.N != 1 || s.Place.GetMember() == "" {
			return nil, false
		}
		places = append(places, s.Place)
	}
	return places, len(places) > 0
}
