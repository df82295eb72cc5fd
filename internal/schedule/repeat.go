package schedule

import "time"

// TryOutWithin is how soon after an edit a due time counts as a try-out: people move a job to one of the next minutes to
// watch it run. A try-out is not skipped, and does not take the place of the regular run.
const TryOutWithin = 5 * time.Minute

// maxHolidays is the longest stretch of excluded days across which a moved due time is recognized.
const maxHolidays = 31

// Repeat returns the next due time of the schedule edited, if that due time stands for the same work as last, the
// latest due time that a job had under the schedule stored. Otherwise it returns the zero time. The work is the same if:
//
//   - both due times are the only ones for one date, as when 08:00 becomes 15:00;
//   - days.instead has moved either from the same day, as when a holiday is removed;
//   - other holidays give a monthly schedule, such as "0 8 LW * *", another day in the same month.
//
// A schedule with a single due time repeats nothing: to write a new time into it is to ask for another run.
func Repeat(stored, edited Spec, last, now time.Time) (none time.Time) {
	before, err := Parse(stored)
	if err != nil {
		return none
	}
	after, err := Parse(edited)
	if err != nil {
		return none
	}
	next := after.Next(now)
	if next.IsZero() || after.Next(next).IsZero() || before.Next(now).IsZero() || IsDueTime(before, next) {
		return none
	}
	lastDay, nextDay := DateOf(last, before.Zone()), DateOf(next, after.Zone())
	switch {
	case countOn(before, lastDay, lastDay) > 1, countOn(after, nextDay, nextDay) > 1:
		return none
	case before.DateOf(last) == after.DateOf(next):
		return next
	case countOn(after, lastDay, lastDay) > 0, countOn(before, nextDay, nextDay) > 0:
		return none // each of the two days has work of its own
	}
	for day := lastDay; day <= lastDay+maxHolidays; day++ {
		if dayInPlaceOf(before, day) == lastDay && dayInPlaceOf(after, day) == nextDay {
			return next
		}
	}
	if stored.Text != edited.Text {
		return none
	}
	edited.Only = ""
	edited.Except = ""
	edited.Instead = 0
	plain, err := Parse(edited)
	first, end := daysOfMonth(lastDay)
	if err == nil && nextDay <= end && countOn(plain, first, end) == 1 && countOn(after, first, end) == 1 {
		if before.Moved(last) == "" && after.Moved(next) == "" { // otherwise one may belong to another month
			return next
		}
	}
	return none
}

// dayInPlaceOf returns the day to which s moves the due times of a day, that day itself if it is allowed, or 0.
func dayInPlaceOf(s *Schedule, day Date) Date {
	if e, excluded := s.Excluded(day); excluded {
		return e.MovedTo
	}
	return day
}

// daysOfMonth returns the first and the last day of the month that has the given day.
func daysOfMonth(day Date) (first, last Date) {
	start := day.Start(time.UTC)
	start = start.AddDate(0, 0, 1-start.Day())
	return DateOf(start, time.UTC), DateOf(start.AddDate(0, 1, -1), time.UTC)
}

// countOn counts the due times of s from the first to the last day, but stops at 2.
func countOn(s *Schedule, first, last Date) (n int) {
	due, end := s.Next(first.Start(s.Zone()).Add(-1)), (last + 1).Start(s.Zone())
	for n < 2 && !due.IsZero() && due.Before(end) {
		n++
		due = s.Next(due)
	}
	return n
}
