package gate

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// SourceOf classifies what has started an execution, which determines the conditions that may keep it waiting.
// An execution for a boot or a ping counts as started by a person, so no pause, disabled job or wait_for delays it.
func SourceOf(x *orrerypb.ExecutionRecord) Source {
	switch cause := execution.CauseKind(x.Cause); {
	case x.Backfill != 0, cause == execution.CauseBackfill:
		return Backfill
	case cause == execution.CauseScheduled:
		return DueTime
	case cause == execution.CauseCatchUp:
		return CatchUp
	case cause == execution.CauseChain:
		return Chain
	case x.FollowUp:
		return FollowUp
	case cause == execution.CauseRepair:
		return Repair
	case cause == execution.CauseBooking && x.Source != "":
		return Trigger
	case cause == execution.CauseBooking:
		return Booking
	}
	return Person
}
