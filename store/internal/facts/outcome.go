package facts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// IsFailure reports whether an outcome is failed or lost.
func IsFailure(outcome uint32) bool {
	return execution.Outcome(outcome) == execution.OutcomeFailed || execution.Outcome(outcome) == execution.OutcomeLost
}

// IsUnsuccessful reports whether an outcome is failed, lost or cancelled.
func IsUnsuccessful(outcome uint32) bool {
	return IsFailure(outcome) || execution.Outcome(outcome) == execution.OutcomeCancelled
}

// StoppedOutcome returns the outcome of a slot that is stopped for the given reason: failed if a deadline or start
// deadline has passed, and cancelled otherwise.
func StoppedOutcome(reason string) execution.Outcome {
	switch execution.Reason(reason) {
	case execution.ReasonDeadline, execution.ReasonStartDeadline:
		return execution.OutcomeFailed
	}
	return execution.OutcomeCancelled
}

// OutcomeBits is the number of low bits that hold the outcome in an end. An end packs a date, and the outcome of a
// job's last run for that date, into one number: date<<OutcomeBits | outcome. Jobs and backfills keep lists of ends,
// from which wait_for is decided.
const OutcomeBits = 3

// FindEnd searches a sorted list of ends (see [OutcomeBits]) for a date. It returns the position at which the date is
// or would be inserted, and whether the date was found.
func FindEnd(ends []uint32, date schedule.Date) (int, bool) {
	return slices.BinarySearchFunc(ends, date, func(end uint32, date schedule.Date) int {
		return int(end>>OutcomeBits) - int(date)
	})
}

// EndOn returns the outcome of a job's last run for a date, given the list of ends in the job's state or in a backfill.
// Skips are not in such lists. The result is OutcomeNone if no run for the date has ended, or if the date has been
// dropped from the list.
func EndOn(ends []uint32, date schedule.Date) execution.Outcome {
	if i, found := FindEnd(ends, date); found {
		return execution.Outcome(ends[i] & (1<<OutcomeBits - 1))
	}
	return execution.OutcomeNone
}
