package output

import "time"

// MaxAhead is the longest period for which a member counts upcoming executions. A table about a longer period needs
// wider rows than [RowInterval] gives.
const MaxAhead = 35 * 24 * time.Hour

// RowInterval returns the interval that each row should cover in a table about a period of the given length. It is the
// shortest round interval with which the rows fit on a screen, and at most a day.
func RowInterval(length time.Duration) time.Duration {
	const screenful = 28 // rows
	for _, step := range []time.Duration{
		time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
		time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
	} {
		if length <= screenful*step {
			return step
		}
	}
	return 24 * time.Hour
}
