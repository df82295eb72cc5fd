package work

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// IsForDueTime reports whether the job's schedule caused an execution, on time or as a catch-up.
func IsForDueTime(x *orrerypb.ExecutionRecord) bool {
	cause := execution.CauseKind(x.Cause)
	return cause == execution.CauseScheduled || cause == execution.CauseCatchUp
}

// IsStartedByHand reports whether a person has asked for root, the first execution of a chain: it is a manual execution,
// or part of a backfill. root may be nil.
func IsStartedByHand(root *orrerypb.ExecutionRecord) bool {
	cause := execution.CauseKind(root.GetCause())
	return cause == execution.CauseManual || cause == execution.CauseBackfill
}

// HasStarted reports whether an attempt of an execution has been assigned to a member, and so may have started.
func HasStarted(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetStarted() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.N > 0 })
}
