package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// A quota refuses what would add to a scope beyond it. It removes nothing: a scope that has more, because the quota was
// lowered or a backup restored, keeps that and can still edit it.
//
// The quota of runs refuses nothing. It is a resource of which each of the scope's executions uses
// one; see resource.go.

// quotaError returns the error, with code Conflict, for adding to a scope that has some of something, or nil if the
// scope's quota allows that. The scope may be nil.
func quotaError(scope *orrery.Scope, q orrery.Quota, has, added int64) error {
	limit, ok := scope.Quota(q)
	if !ok || added <= 0 || has+added <= limit {
		return nil
	}
	cure := map[orrery.Quota]string{
		orrery.QuotaJobs:     "delete",
		orrery.QuotaBookings: "cancel",
		orrery.QuotaTokens:   "revoke",
	}[q]
	return orrery.Errorf(orrery.Conflict, "quota of %s: scope %s would have %d, and may have %d; %s some, or ask an admin of the cluster to raise the quota",
		q, scope.Name, has+added, limit, cure)
}

// CheckQuota is quotaError for the current state.
func (tx *Tx) CheckQuota(name string, q orrery.Quota, added int64) *orrerypb.Answer {
	scope := tx.State.Catalog.Scope(name)
	if _, ok := scope.Quota(q); !ok || added <= 0 {
		return nil
	}
	tx.Flush() // updates the index
	return apply.Refusal(quotaError(scope, q, tx.State.UsedOf(tx.KV, name, q, tx.At), added))
}

// UsedOf returns how much of a quota a scope uses at a time. The index of jobs must be current.
func (s *State) UsedOf(t *kv.Tx, scope string, q orrery.Quota, at int64) int64 {
	switch q {
	case orrery.QuotaJobs:
		return int64(s.JobIndex.InScope(scope))
	case orrery.QuotaRuns:
		return index.Held(t, orrery.RunsResource(scope))
	case orrery.QuotaBookings:
		rows, _ := s.WaitingFill(t, scope)
		return rows.Own
	}
	return access.CountValid(t, scope, at)
}

// IsUnderQuota reports whether an execution counts for a quota of runs. Those elsewhere take nothing of the cluster.
func (tx *Tx) IsUnderQuota(x *Execution) bool {
	return !x.Elsewhere && defs.LimitsRuns(tx.State.Catalog, x.Scope)
}
