package answers

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
)

func OutdatedByRevision() *orrerypb.Answer {
	return apply.Outdated("a calendar, pause or resource changed while the command was computed")
}

func NoBooking(job, key string) error {
	return orrery.Errorf(orrery.NotFound, "job %q has no booking %q; done ones are kept for a week", job, key)
}

func NoExecution(id uint64) error {
	return orrery.Errorf(orrery.NotFound, "no execution %d; it never existed or is no longer kept", id)
}

func NoJob(name string) error { return orrery.Errorf(orrery.NotFound, "no job %q", name) }

// ForeignJob stands for the name of a job that the reader may not see.
func ForeignJob(scope string) string {
	return pick.If(scope == "", "a job without a scope", "a job of scope "+scope)
}
