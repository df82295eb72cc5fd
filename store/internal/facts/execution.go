package facts

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const RestoreGap = restore.IDGap

// RestoresBefore returns how many restores have raised the ids up to that of an execution.
func RestoresBefore(execution uint64) uint64 { return execution / RestoreGap }

// BookingKeyOf returns the key of the booking that an execution or, for a repair, its original was made for, or "".
func BookingKeyOf(x *orrerypb.ExecutionRecord) string {
	return cmp.Or(x.GetBooking(), x.GetRepairsBooking())
}

// StoppedOutcome returns the outcome of a slot without further attempts: failed after a deadline,
// otherwise cancelled.
func StoppedOutcome(reason string) orrery.Outcome {
	switch orrery.Reason(reason) {
	case orrery.ReasonDeadline, orrery.ReasonStartDeadline:
		return orrery.OutcomeFailed
	}
	return orrery.OutcomeCancelled
}

// SlotsLeft reports whether some slot of a fan-out has not ended.
func SlotsLeft(p *orrerypb.Progress) bool { return p.Waiting+p.Due+p.Running+p.Backoff > 0 }

// LastAttempt returns the newest attempt of a slot, or nil if none has started.
func LastAttempt(slot *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	if n := len(slot.Attempts); n > 0 {
		return slot.Attempts[n-1]
	}
	return nil
}

// KeptForRepair is the value of such a run in the indices of the history.
const KeptForRepair = "u"

// IsHeld reports whether an execution is open and held.
func IsHeld(x *orrerypb.ExecutionRecord) bool {
	return x.Held != "" && x.Outcome == uint32(orrery.OutcomeNone)
}

// StateOf returns the state of an execution.
func StateOf(x *orrerypb.ExecutionRecord) orrery.State {
	switch {
	case x.Outcome != uint32(orrery.OutcomeNone):
		return orrery.StateClosed
	case !HasSlots(x):
		return orrery.StateQueued
	case x.Cancelling != "":
		return orrery.StateCancelling
	case IsRunning(x):
		return orrery.StateRunning
	}
	return orrery.StateBackoff
}

// WaitsInLane reports whether an open execution waits in a lane.
func WaitsInLane(x *orrerypb.ExecutionRecord) bool { return !HasSlots(x) && !x.Ready }

// IsRunning reports whether an open execution has a running attempt.
func IsRunning(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetRunning() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool {
			return slot.State == uint32(orrery.StateRunning)
		})
}

// WaitsAside reports whether an open execution waits for other jobs or an approval, is held, or waits for its turn in a
// backfill. It then blocks nothing, and its deadline has not begun.
func WaitsAside(x *orrerypb.ExecutionRecord) bool {
	return AwaitsJobs(x) || gate.AwaitsApproval(x) || IsHeld(x) || (x.Backfill != 0 && WaitsInLane(x))
}

// ParentNamed returns the end of a job among some, or nil.
func ParentNamed(ends []*orrerypb.Parent, name string) *orrerypb.Parent {
	for _, p := range ends {
		if p.Job == name {
			return p
		}
	}
	return nil
}

// IsOrphaned reports whether a slot's attempt is open although its machine has lost its name.
func IsOrphaned(slot *orrerypb.SlotRecord) bool {
	return slot.GetOrphaned() && slot.State == uint32(orrery.StateRunning)
}

// HasOrphan reports whether an execution has an orphaned attempt.
func HasOrphan(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetOrphaned() > 0 || slices.ContainsFunc(x.Slots, IsOrphaned)
}

// SameWork reports whether two executions of a job are for the same date and values.
func SameWork(a, b *orrerypb.ExecutionRecord) bool { return a.Date == b.Date && a.Subject == b.Subject }

// IsExpected reports whether an open execution waits for a ping.
func IsExpected(x *orrerypb.ExecutionRecord) bool { return x.Elsewhere && len(x.Slots) == 0 }

// IsUnsuccessful reports whether an outcome is failed, lost or cancelled.
func IsUnsuccessful(outcome uint32) bool {
	return IsFailure(outcome) || orrery.Outcome(outcome) == orrery.OutcomeCancelled
}

// IsFailure reports whether an outcome is failed or lost.
func IsFailure(outcome uint32) bool {
	return orrery.Outcome(outcome) == orrery.OutcomeFailed || orrery.Outcome(outcome) == orrery.OutcomeLost
}

// IsReopened reports whether an execution has ended before. It may have ended again.
func IsReopened(x *orrerypb.ExecutionRecord) bool { return x.FormerOutcome != 0 }

// IsWithdrawn reports whether an execution is a repair that has given way to its original.
func IsWithdrawn(x *orrerypb.ExecutionRecord) bool { return x.Reason == string(orrery.ReasonResumed) }

// CountSlots returns how many slots an execution has.
func CountSlots(x *orrerypb.ExecutionRecord) int {
	return max(len(x.Slots), int(x.Progress.GetSlots()))
}

// HasSlots reports whether an execution has got its members.
func HasSlots(x *orrerypb.ExecutionRecord) bool { return CountSlots(x) > 0 }

// WaitsSince returns when the last back-off of an execution ended.
func WaitsSince(x *orrerypb.ExecutionRecord) (latest int64) {
	for _, slot := range x.Slots {
		if slot.State == uint32(orrery.StateBackoff) {
			latest = max(latest, AddCapped(slot.BackoffSetNs, slot.BackoffForNs))
		}
	}
	return latest
}

// AwaitsJobs reports whether an execution is open and waits for other jobs.
func AwaitsJobs(x *orrerypb.ExecutionRecord) bool {
	return len(x.WaitsFor) > 0 && x.Outcome == uint32(orrery.OutcomeNone)
}

// HasStarted reports whether any attempt of an execution may have started.
func HasStarted(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetStarted() > 0 ||
		slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.N > 0 })
}
