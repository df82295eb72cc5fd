package facts

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
)

// OutcomeBits is the size of the outcome in an end. The date is in the bits above it.
const OutcomeBits = 3

// FindEnd returns the position of a date among ends, which are sorted by date.
func FindEnd(ends []uint32, date orrery.Date) (int, bool) {
	return slices.BinarySearchFunc(ends, date, func(end uint32, date orrery.Date) int {
		return int(end>>OutcomeBits) - int(date)
	})
}

// EndOn returns how a job last ended on a date, given the ends in its state or in a backfill. Skips
// do not count. It returns OutcomeNone if the job has not ended on that date, or no longer remembers.
func EndOn(ends []uint32, date orrery.Date) orrery.Outcome {
	if i, found := FindEnd(ends, date); found {
		return orrery.Outcome(ends[i] & (1<<OutcomeBits - 1))
	}
	return orrery.OutcomeNone
}
