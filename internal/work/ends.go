package work

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// CancelledParent returns the parent whose cancel has kept an execution from starting, although that parent has
// succeeded. It returns nil for any other execution.
func CancelledParent(x *orrerypb.ExecutionRecord) *orrerypb.Parent {
	cancelledAtOnce := x.GetReason() == string(execution.ReasonUser) && x.GetClosedNs() == x.GetCreatedNs()
	if !cancelledAtOnce {
		return nil
	}
	for _, p := range x.GetParents() {
		if p.GetCancelledLate() {
			return p
		}
	}
	return nil
}

// EndedUnseen reports whether the last attempt of a slot has ended for the given reason without a result, so that
// nobody knows how its command ended. A slot is one item's or member's part of an execution.
func EndedUnseen(s *orrerypb.SlotRecord, reason execution.Reason) bool {
	attempts := s.GetAttempts()
	if len(attempts) == 0 {
		return false
	}
	last := attempts[len(attempts)-1]
	return execution.Reason(last.GetReason()) == reason && last.GetResult() == nil
}

// ReasonOutdated is the reason of undone work whose execution has succeeded, but ran before a repair of its parent. An
// example is a report with "on: always", which lacks the items that were repaired afterwards.
const ReasonOutdated = "outdated"

// TakerOf returns the execution that has taken over from the closed execution x, before its start or in the place of
// its automatic retries. It returns 0 if there is none, and if x has run items, which are taken over one by one.
func TakerOf(x *orrerypb.ExecutionRecord) uint64 {
	id := x.GetTakenOverBy()
	for _, slot := range x.GetSlots() {
		switch {
		case execution.Outcome(slot.Outcome) == execution.OutcomeSucceeded:
		case slot.TakenOverBy == 0, slot.N == 0, x.Progress != nil:
			return 0
		default:
			id = slot.TakenOverBy
		}
	}
	return id
}
