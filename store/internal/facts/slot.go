package facts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// CountSlots returns how many slots an execution has, including slots that are stored in records of their own.
func CountSlots(x *orrerypb.ExecutionRecord) int {
	return max(len(x.Slots), int(x.Progress.GetSlots()))
}

// HasSlots reports whether the slots of an execution exist. They are created when the leader places the execution.
func HasSlots(x *orrerypb.ExecutionRecord) bool { return CountSlots(x) > 0 }

// HasOpenSlots reports whether any slot of a fan-out has not ended. p must not be nil.
func HasOpenSlots(p *orrerypb.Progress) bool { return p.Waiting+p.Due+p.Running+p.Backoff > 0 }

// LastAttempt returns the newest attempt of a slot, or nil if none has started.
func LastAttempt(slot *orrerypb.SlotRecord) *orrerypb.AttemptRecord {
	if n := len(slot.Attempts); n > 0 {
		return slot.Attempts[n-1]
	}
	return nil
}

// BackoffEnd returns the latest instant at which the back-off of one of x.Slots ends, or 0 if no slot is in back-off.
// An instant in the past means that a retry has been waiting to start since then.
func BackoffEnd(x *orrerypb.ExecutionRecord) (latest int64) {
	for _, slot := range x.Slots {
		if slot.State == uint32(execution.StateBackoff) {
			latest = max(latest, AddCapped(slot.BackoffSetNs, slot.BackoffForNs))
		}
	}
	return latest
}

// IsOrphaned reports whether a slot has a running attempt on a machine whose member name another machine has taken.
// slot may be nil.
func IsOrphaned(slot *orrerypb.SlotRecord) bool {
	return slot.GetOrphaned() && slot.State == uint32(execution.StateRunning)
}

// HasOrphan reports whether [IsOrphaned] is true for any slot of an execution.
func HasOrphan(x *orrerypb.ExecutionRecord) bool {
	return x.Progress.GetOrphaned() > 0 || slices.ContainsFunc(x.Slots, IsOrphaned)
}
