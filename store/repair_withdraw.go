package store

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A repair that has no member yet is withdrawn if the lost execution turns out to have succeeded, or to be running. It
// ends as skipped, and gives its place in the tree and in the booking back.

// isWithdrawn reports whether an execution is a repair that has given way to its original.
func isWithdrawn(x *orrerypb.ExecutionRecord) bool { return x.Reason == string(orrery.ReasonResumed) }

// repairGivesWay reports whether an execution has no repair, or one that the member of a lost attempt makes needless:
// it still waits, has the same values, and only repeats what was lost on that member.
func (c *transaction) repairGivesWay(x *execution, a *orrerypb.AttemptRecord) bool {
	if x.RepairedBy == 0 {
		return true
	}
	repair := c.execution(x.RepairedBy)
	if repair == nil || repair.closed() || repair.Repairs != x.Id || hasStarted(repair.ExecutionRecord) ||
		!proto.Equal(repair.Given, x.Given) {
		return false
	}
	return !slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
		last := lastAttempt(slot)
		mayReturn := last.GetOutcome() == uint32(orrery.OutcomeLost) && last.Result == nil && last.Member == a.Member
		return slot.Outcome != uint32(orrery.OutcomeSucceeded) && !mayReturn
	})
}

// withdrawRepair ends a repair that has not started. Its original must be open again, so that no other execution gets
// its turn, and its tree stays open.
func (c *transaction) withdrawRepair(repair, original *execution) {
	if key, b := c.bookingOf(repair); b != nil {
		c.reopenBooking(key, b, original)
	}
	c.closeWaiting(repair, orrery.OutcomeSkipped)
	if repair.Progress != nil {
		c.gather(repair)
	}
	c.skip(repair, orrery.ReasonResumed, original.Id)
}
