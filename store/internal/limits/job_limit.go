package limits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/teams"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MaxJobs is how many jobs a cluster can have. Every server holds them in memory, and this is the largest number with
// which restarts, takeovers and restores are measured. A state from before the limit keeps what it has beyond it.
const MaxJobs = 1_000_000

// CheckJobLimit rejects writes that take the cluster beyond its limit of jobs, or a scope beyond its share of that.
// created is their net effect on all jobs, and added that on each scope.
func CheckJobLimit(tx *txn.Tx, created int64, added map[string]int64) *orrerypb.Answer {
	all := int64(tx.State.JobCount()) + created
	if !tx.Has(feature.JobLimit) || !teams.MayBeScarce(all, tx.State.MaxJobs) {
		return nil
	}
	if created > 0 && all > tx.State.MaxJobs {
		return apply.Refuse(orrery.Conflict,
			"the cluster would have %d jobs, and may have %d; delete some, or use bookings for work that runs once",
			all, tx.State.MaxJobs)
	}
	if !tx.State.Teams().Exist() {
		return nil
	}
	tx.Flush() // updates the index
	for _, scope := range slices.Sorted(maps.Keys(added)) {
		f := JobFill(tx.State, scope)
		f.All = all - added[scope]
		if refused := tx.State.Teams().CheckShare(scope, f, added[scope], TableJobs, "delete some first"); refused != nil {
			return refused
		}
	}
	return nil
}

// JobFill needs a current index of jobs.
func JobFill(s *txn.State, scope string) teams.Fill {
	return teams.Fill{Own: int64(s.JobIndex.InScope(scope)), All: int64(s.JobCount()), Limit: s.MaxJobs}
}
