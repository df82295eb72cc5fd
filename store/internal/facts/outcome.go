package facts

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
)

// IsFailure reports whether an outcome is failed or lost.
func IsFailure(outcome uint32) bool {
	return orrery.Outcome(outcome) == orrery.OutcomeFailed || orrery.Outcome(outcome) == orrery.OutcomeLost
}

// IsUnsuccessful reports whether an outcome is failed, lost or cancelled.
func IsUnsuccessful(outcome uint32) bool {
	return IsFailure(outcome) || orrery.Outcome(outcome) == orrery.OutcomeCancelled
}

// StoppedOutcome returns the outcome of a slot that is stopped for the given reason: failed if a deadline or start
// deadline has passed, and cancelled otherwise.
func StoppedOutcome(reason string) orrery.Outcome {
	switch orrery.Reason(reason) {
	case orrery.ReasonDeadline, orrery.ReasonStartDeadline:
		return orrery.OutcomeFailed
	}
	return orrery.OutcomeCancelled
}

// OutcomeBits is the number of low bits that hold the outcome in an end. An end packs a date, and the outcome of a
// job's last run for that date, into one number: date<<OutcomeBits | outcome. Jobs and backfills keep lists of ends,
// from which wait_for is decided.
const OutcomeBits = 3

// FindEnd searches a sorted list of ends (see [OutcomeBits]) for a date. It returns the position at which the date is
// or would be inserted, and whether the date was found.
func FindEnd(ends []uint32, date orrery.Date) (int, bool) {
	return slices.BinarySearchFunc(ends, date, func(end uint32, date orrery.Date) int {
		return int(end>>OutcomeBits) - int(date)
	})
}

// EndOn returns the outcome of a job's last run for a date, given the list of ends in the job's state or in a backfill.
// Skips are not in such lists. The result is OutcomeNone if no run for the date has ended, or if the date has been
// dropped from the list.
func EndOn(ends []uint32, date orrery.Date) orrery.Outcome {
	if i, found := FindEnd(ends, date); found {
		return orrery.Outcome(ends[i] & (1<<OutcomeBits - 1))
	}
	return orrery.OutcomeNone
}
