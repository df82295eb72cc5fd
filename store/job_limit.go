package store

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
)

// MaxJobs is how many jobs a cluster can have. Every server holds them in memory, and this is the largest number with
// which restarts, takeovers and restores are measured. A state from before the limit keeps what it has beyond it.
const MaxJobs = 1_000_000

// checkJobLimit rejects writes that take the cluster beyond its limit of jobs, or a scope beyond its share of that.
// created is their net effect on all jobs, and added that on each scope.
func (c *transaction) checkJobLimit(created int64, added map[string]int64) *orrerypb.Answer {
	all := int64(c.s.JobCount()) + created
	if !c.Has(feature.JobLimit) || !teams.MayBeScarce(all, c.s.maxJobs) {
		return nil
	}
	if created > 0 && all > c.s.maxJobs {
		return apply.Refuse(orrery.Conflict,
			"the cluster would have %d jobs, and may have %d; delete some, or use bookings for work that runs once",
			all, c.s.maxJobs)
	}
	if !c.s.teams().Exist() {
		return nil
	}
	c.flush() // updates the index
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		f := c.s.jobFill(scope)
		f.All = all - added[scope]
		if refused := c.s.teams().CheckShare(scope, f, added[scope], TableJobs, "delete some first"); refused != nil {
			return refused
		}
	}
	return nil
}

// jobFill needs a current index of jobs.
func (s *State) jobFill(scope string) teams.Fill {
	return teams.Fill{Own: int64(s.jobIndex.inScope(scope)), All: int64(s.JobCount()), Limit: s.maxJobs}
}
