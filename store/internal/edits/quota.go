package edits

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// checkJobQuotas rejects writes that bring more jobs into a scope than its quota allows, or with these more bookings,
// or more jobs than the cluster has room for. Only the result counts, so a list can replace jobs of a scope
// that is full.
func checkJobQuotas(tx *txn.Tx, puts []*orrerypb.PutJob, deletes []*orrerypb.DeleteJob) *orrerypb.Answer {
	if !tx.State.Teams().Exist() && int64(tx.State.JobCount()+len(puts)) <= tx.State.MaxJobs {
		return nil
	}
	jobs := map[string]int64{}
	bookings := map[string]int64{}
	created := int64(len(puts))
	leave := func(name string) (waiting int64) {
		if j := tx.JobNamed(name); j != nil {
			waiting, created = int64(j.Bookings), created-1
			jobs[j.Scope], bookings[j.Scope] = jobs[j.Scope]-1, bookings[j.Scope]-waiting
		}
		return waiting
	}
	for _, d := range deletes {
		leave(d.Name)
	}
	for _, put := range puts {
		scope, waiting := facts.ScopeOfJob(put.Job), leave(put.Job.GetName())
		jobs[scope], bookings[scope] = jobs[scope]+1, bookings[scope]+waiting
	}
	for _, scope := range slices.Sorted(maps.Keys(jobs)) {
		if refused := tx.CheckQuota(scope, orrery.QuotaJobs, jobs[scope]); refused != nil {
			return refused
		}
		if refused := tx.CheckQuota(scope, orrery.QuotaBookings, bookings[scope]); refused != nil {
			return refused
		}
	}
	return limits.CheckJobLimit(tx, created, jobs)
}
