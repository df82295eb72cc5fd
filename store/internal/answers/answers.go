package answers

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

// NoJob returns the NotFound error for a job that does not exist, or that the caller may not see.
func NoJob(name string) error { return check.Errorf(check.NotFound, "no job %q", name) }

// NoExecution returns the NotFound error for an execution that is not stored, or that the caller may not see.
func NoExecution(id uint64) error {
	return check.Errorf(check.NotFound, "no execution %d; it never existed or is no longer kept", id)
}

// NoBooking returns the NotFound error for a key under which the named job has no booking.
func NoBooking(job, key string) error {
	return check.Errorf(check.NotFound, "job %q has no booking %q; done ones are kept for a week", job, key)
}

// ForeignJob returns the text that replaces the name of a job that the caller may not see, such as "a job of scope
// billing". scope is the scope of the hidden job, and may be "".
func ForeignJob(scope string) string {
	return pick.If(scope == "", "a job without a scope", "a job of scope "+scope)
}

// OutdatedByRevision returns the answer that rejects a command because the leader computed the command from an earlier
// revision of the calendars, pauses and resources.
func OutdatedByRevision() *orrerypb.Answer {
	return apply.Outdated("a calendar, pause or resource changed while the command was computed")
}
