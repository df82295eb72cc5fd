package owed

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// SourceOf returns where an execution comes from. One for a boot or a ping counts as started by a person, so nothing
// holds it.
func SourceOf(x *orrerypb.ExecutionRecord) gate.Source {
	switch cause := orrery.CauseKind(x.Cause); {
	case x.Backfill != 0, cause == orrery.CauseBackfill:
		return gate.Backfill
	case cause == orrery.CauseScheduled:
		return gate.DueTime
	case cause == orrery.CauseCatchUp:
		return gate.CatchUp
	case cause == orrery.CauseChain:
		return gate.Chain
	case x.FollowUp:
		return gate.FollowUp
	case cause == orrery.CauseRepair:
		return gate.Repair
	case cause == orrery.CauseBooking && x.Source != "":
		return gate.Trigger
	case cause == orrery.CauseBooking:
		return gate.Booking
	}
	return gate.Person
}
