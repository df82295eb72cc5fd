package schedule

import "time"

// maxCompared is how many due times [Agree] compares: a day of a job that is due each second.
const maxCompared = 24 * 60 * 60

// Agree reports whether two schedules have the same due times for the same dates, from first through last. first is a
// due time of a. The result is false if there are too many to compare.
func Agree(a, b *Schedule, first, last time.Time) bool {
	before := first.Add(-1)
	for due, n := first, 0; !due.IsZero() && !due.After(last); n++ {
		if n == maxCompared || !b.Next(before).Equal(due) || b.DateOf(due) != a.DateOf(due) {
			return false
		}
		before, due = due, a.Next(due)
	}
	following := b.Next(before)
	return following.IsZero() || following.After(last)
}

// AgreeSince returns the earliest due time of a, from first on, since which two schedules have the same due times through
// last. first is a due time of a. The result is zero if their last due times differ, or there are too many to compare.
func AgreeSince(a, b *Schedule, first, last time.Time) (since time.Time) {
	for range maxCompared {
		due := a.Prev(last)
		if due.Before(first) || !b.Prev(last).Equal(due) {
			return since
		}
		since = due
		last = due.Add(-1)
	}
	return time.Time{}
}

// OnlyDueAhead returns the due time for a date if a schedule has exactly one, and that is among its next three after
// now. Otherwise it returns zero.
func OnlyDueAhead(s *Schedule, date Date, now time.Time) time.Time {
	isFor := func(due time.Time) bool { return !due.IsZero() && s.DateOf(due) == date }
	due := s.Next(now)
	for n := 1; n < 3 && !due.IsZero() && !isFor(due); n++ {
		due = s.Next(due)
	}
	if !isFor(due) || isFor(s.Next(due)) || isFor(s.Prev(now)) {
		return time.Time{}
	}
	return due
}
