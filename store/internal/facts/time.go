package facts

import "math"

func IsDue(at, now int64) bool { return at != 0 && at <= now }

// AddCapped adds a duration to an instant, without overflow.
func AddCapped(at, span int64) int64 {
	if span > 0 && at > math.MaxInt64-span {
		return math.MaxInt64
	}
	return at + span
}
