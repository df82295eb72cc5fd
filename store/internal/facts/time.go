package facts

import "math"

// IsDue reports whether the instant at has been reached by now. An instant of 0 means never, and is not due.
func IsDue(at, now int64) bool { return at != 0 && at <= now }

// AddCapped adds a duration in nanoseconds to an instant. It returns math.MaxInt64 if the sum would be greater.
func AddCapped(at, span int64) int64 {
	if span > 0 && at > math.MaxInt64-span {
		return math.MaxInt64
	}
	return at + span
}
