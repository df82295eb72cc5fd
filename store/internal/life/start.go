package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// start gives an execution its turn, once the overlap policy allows it. The execution begins on members if the leader
// has chosen some in advance; otherwise it waits for [Assign]. start reports whether it has used members. It
// queues an execution for which [chains.AwaitsOtherChain] is true instead, and closes a roll that has no member left.
func start(tx *txn.Tx, x *txn.Execution, members []*orrerypb.Place) bool {
	if chains.AwaitsOtherChain(tx, x) {
		tx.SaveExecution(x)
		return false
	}
	dropOutdatedItems(x)
	chains.UpdateHomes(tx, x)
	if len(x.Members) > 0 {
		startPinned(tx, x)
		return false
	}
	if chains.IsEmptiedRoll(x) {
		attempts.AdoptPlan(x, chains.PlanRows(x, x.Others), true)
		CloseWithoutSlots(tx, x)
		return false
	}
	x.Ready = true
	if x.UnderQuota {
		members = nil // the execution must wait in line for its scope's quota
	}
	if len(members) > 0 && attempts.EndsUnstarted(tx, x) {
		// Leave the closing to a later Assign, so that the consequences of that end do not interrupt the caller.
		members = nil
	}
	if tx.Job(x.Uid).FoundNoMember && execution.CauseKind(x.Cause) == execution.CauseCatchUp {
		x.Reason = string(execution.ReasonUnplaced) // this catch-up lacks a member, as the due time just missed did
	}
	if len(members) > 0 {
		attempts.CreateSlots(tx, x, members)
	}
	tx.SaveExecution(x)
	if len(members) == 0 {
		tx.EmitReady(x)
	}
	return len(members) > 0
}

// startPinned gives slots to an execution that must run on exactly x.Members. The leader assigns each slot when its
// member is available.
func startPinned(tx *txn.Tx, x *txn.Execution) {
	attempts.PinSlots(tx, x)
	MarkReleased(tx, x)
	attempts.AdvanceSlots(tx, x)
	tx.SaveExecution(x)
}

// Assign applies the leader's placement of an open execution, and reports whether the execution has changed. The form
// of the item says what the leader has found:
//
//	slots with members      begin these attempts: the execution's first, or those of single slots
//	slots without members   the members that these slots need are absent
//	no slots                no member was found in time for the execution
func Assign(tx *txn.Tx, x *txn.Execution, item *orrerypb.AssignItem) bool {
	if len(item.Slots) == 0 {
		waitsAnew := item.ReadyNs != 0 && item.ReadyNs != x.ReadyNs // as after a pause that began after the report
		return !waitsAnew && handleUnplaced(tx, x)
	}
	if !facts.HasSlots(x.ExecutionRecord) {
		return assignFirst(tx, x, item.Slots)
	}
	if attempts.TooLate(tx, x, attempts.WhenAssigned) {
		SkipLate(tx, x)
		return true
	}
	if attempts.AssignNext(tx, x, item.Slots) {
		return true
	}
	if attempts.PassTurns(tx, x, item.Slots) {
		return true
	}
	if attempts.GiveUpLate(x, item.Slots) {
		CloseIfDone(tx, x)
		return true
	}
	if attempts.GiveUpAbsent(tx, x, item.Slots) {
		CloseIfDone(tx, x)
		return true
	}
	return strand(tx, x, item.Slots, item.Paused)
}

// assignFirst starts a ready execution on the members that the leader has chosen. The state may have changed since the
// choice, so the execution may instead wait again, need another placement, or close. assignFirst reports whether the
// execution has changed.
func assignFirst(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) bool {
	places, whole := firstPlaces(slots)
	if !whole || facts.WaitsInLane(x.ExecutionRecord) {
		return false
	}
	if recheckWaitFor(tx, tx.Job(x.Uid), x) {
		return true
	}
	if recheckApproval(tx, tx.Job(x.Uid), x) {
		return true
	}
	moved := chains.UpdateHomes(tx, x)
	switch {
	case attempts.TooLate(tx, x, attempts.WhenAssigned):
		SkipLate(tx, x)
	case attempts.EndsUnstarted(tx, x):
		closeUnstarted(tx, x)
	case moved, isAwayFromHome(x, places[0]):
		chains.PlaceAgain(tx, x)
	case !attempts.ResourcesFit(tx, x):
		return false
	default:
		attempts.CreateSlots(tx, x, places)
		tx.SaveExecution(x)
	}
	return true
}

// firstPlaces returns the places of an assignment that gives first attempts to slots 0, 1, 2 and so on. whole is false
// if the assignment is empty or contains anything else.
func firstPlaces(slots []*orrerypb.SlotAssignment) (places []*orrerypb.Place, whole bool) {
	for i, s := range slots {
		if s.Slot != uint32(i) || s.N != 1 || s.Place.GetMember() == "" {
			return nil, false
		}
		places = append(places, s.Place)
	}
	return places, len(places) > 0
}

// isAwayFromHome reports whether member_of forbids a place for a chained execution. That happens if the leader chose
// the place before a repair of the parent ran on another member.
func isAwayFromHome(x *txn.Execution, place *orrerypb.Place) bool {
	return len(x.Parents) > 0 && len(x.SeenBy) > 0 && !slices.Contains(x.SeenBy, place.Member)
}

// closeUnstarted closes an execution for which [attempts.EndsUnstarted] is true. An invalid list of items or an
// ambiguous member_of fails the execution. An empty list is not an error.
func closeUnstarted(tx *txn.Tx, x *txn.Execution) {
	plan, err := chains.PlanItems(tx, x)
	if err := cmp.Or(attempts.CheckHome(x), err); err != nil {
		x.Problem = err.Error()
		Close(tx, x, execution.OutcomeFailed, execution.ReasonParameters)
		return
	}
	attempts.AdoptPlan(x, plan, false)
	CloseWithoutSlots(tx, x)
}
