package facts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// StateOf computes the state of an execution from its outcome and slots. It ignores the stored field State, which is
// set from this result.
func StateOf(x *orrerypb.ExecutionRecord) execution.State {
	switch {
	case x.Outcome != uint32(execution.OutcomeNone):
		return execution.StateClosed
	case !HasSlots(x):
		return execution.StateQueued
	case x.Cancelling != "":
		return execution.StateCancelling
	case IsRunning(x):
		return execution.StateRunning
	}
	return execution.StateBackoff
}

// IsRunning reports whether an open execution has a running attempt.
func IsRunning(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetRunning() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return slot.State == uint32(execution.StateRunning)
		})
}

// WaitsInLane reports whether an open execution still waits in one of its job's queues: the execution has no slots, and
// is not ready to be placed on members.
func WaitsInLane(x *orrerypb.ExecutionRecord) bool { return !HasSlots(x) && !x.Ready }

// WaitsAside reports whether an open execution waits for other jobs, for an approval, for the end of a hold, or for its
// turn in a backfill. Such an execution does not block the job's other executions, and its deadline is not running.
func WaitsAside(x *orrerypb.ExecutionRecord) bool {
	return AwaitsJobs(x) || gate.AwaitsApproval(x) || IsHeld(x) || (x.Backfill != 0 && WaitsInLane(x))
}

// AwaitsJobs reports whether an execution is open and waits for jobs that its wait_for names.
func AwaitsJobs(x *orrerypb.ExecutionRecord) bool {
	return len(x.WaitsFor) > 0 && x.Outcome == uint32(execution.OutcomeNone)
}

// AwaitsPing reports whether an open execution of a job that runs outside the cluster still waits for its first ping.
func AwaitsPing(x *orrerypb.ExecutionRecord) bool { return x.Elsewhere && len(x.Slots) == 0 }

// IsHeld reports whether an execution is open and cannot start because its job is paused or disabled.
func IsHeld(x *orrerypb.ExecutionRecord) bool {
	return x.Held != "" && x.Outcome == uint32(execution.OutcomeNone)
}

// IsReopened reports whether an execution was closed once, and was opened again because a member came back with a lost
// attempt. The result stays true after the execution has closed a second time.
func IsReopened(x *orrerypb.ExecutionRecord) bool { return x.FormerOutcome != 0 }

// IsWithdrawn reports whether an execution is a repair or a manual run that was ended because the lost attempt that it
// was to repeat was resumed.
func IsWithdrawn(x *orrerypb.ExecutionRecord) bool {
	return x.Reason == string(execution.ReasonResumed)
}

// SameWork reports whether two executions of a job have the same [work.Key].
func SameWork(a, b *orrerypb.ExecutionRecord) bool { return work.KeyOf(a) == work.KeyOf(b) }

// BookingKeyOf returns the key of the booking for which an execution was created. A repair has the key of its original.
// The result is "" if there is no such booking, or x is nil.
func BookingKeyOf(x *orrerypb.ExecutionRecord) string {
	return cmp.Or(x.GetBooking(), x.GetRepairsBooking())
}

// ParentNamed returns the entry of ends that describes the execution of the named job, or nil.
func ParentNamed(ends []*orrerypb.Parent, name string) *orrerypb.Parent {
	for _, p := range ends {
		if p.Job == name {
			return p
		}
	}
	return nil
}

// KeptForRepair is the value that marks a run in the history indices as undone work. Trimming spares a marked run, so
// that a user can still repair it.
const KeptForRepair = "u"

// RestoreGap is the size of a block of execution ids. A restore from a backup continues in a later block, so that it
// does not reuse the ids of executions that were created after the backup.
const RestoreGap = restore.IDGap

// RestoresBefore returns the number of the block of ids that an execution id lies in; see [RestoreGap]. If the results
// for two executions differ, a restore happened between their creations.
func RestoresBefore(execution uint64) uint64 { return execution / RestoreGap }

// CountsInChain reports whether the jobs after a closed execution see its end. Three kinds of repair leave the former
// end in place: one that was withdrawn because the original execution resumed, one that only completes a success on the
// members that were away, and a redo that was dropped before it started.
func CountsInChain(x *orrerypb.ExecutionRecord) bool {
	isDropped := x.Redoes && !work.HasStarted(x) && !IsFailure(x.Outcome) && x.Outcome != uint32(execution.OutcomeSucceeded)
	return !IsWithdrawn(x) && !x.Completes && !isDropped
}
