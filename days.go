package orrery

// Days limits a schedule to some dates. Its entries are names of calendars, or dates as in
// [Calendar.Dates]. The zero value allows every date.
//
// A day is open if the date that its runs are for is allowed; see [ForDate]. Days are decided before
// times of day, and form a set: a run that moves to a day with a regular one merges with it.
//
// The working days of W are the open days from Monday to Friday; with Only, all open days.
type Days struct {
	Only    []string // allows the dates that are in any of these; none: all dates
	Except  []string // but not those in any of these
	Instead Instead
}

// Instead says what happens to the due times of a day that is not open.
type Instead uint8

const (
	InsteadSkip     Instead = iota // there are none
	InsteadNext                    // they move to the next open day, if that is within a year
	InsteadPrevious                // they move to the previous one
)
