package orrery

// MaxCalendars is the maximum number of calendars in a cluster. Every server holds them all.
const MaxCalendars = 1000

// Calendar is a named set of dates. It has no zone: each job reads the dates in its own.
type Calendar struct {
	Name        string // as for jobs, but not one that reads as dates, such as sat or 12-25
	Description string

	// Dates has entries in these forms, each optionally followed by a label:
	//
	//	2027-05-06  2027-12-24..2027-12-31    a date, a range with both ends
	//	12-25  12-24..01-02                   the same in every year
	//	SAT,SUN  MON-FRI  MON#2  FRIL         a schedule's day-of-week field, with names
	Dates []string
}

// Calendars is an immutable set of calendars. A nil pointer is the empty set.
type Calendars struct{ byName map[string]Calendar }
