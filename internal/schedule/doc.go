// Package schedule computes when a job is due. [Parse] turns a [Spec] into an immutable [Schedule], which
// finds due times across time zones, DST and calendars, and describes itself. [Decide] says which due times
// fire and which were missed.
//
// The time zone database is embedded, so results depend neither on the host nor on the current time.
package schedule
