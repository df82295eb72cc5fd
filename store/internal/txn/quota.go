package txn

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// CheckQuota returns a refusal with the code Conflict if the named scope would exceed its quota q with added more jobs,
// bookings or tokens. Otherwise it returns nil. It may flush the transaction.
//
// A quota only refuses growth. A scope can be above its quota, because the quota was lowered or a backup was restored.
// The scope then keeps all that it has, and edits that add nothing still succeed.
func (tx *Tx) CheckQuota(name string, q access.Quota, added int64) *orrerypb.Answer {
	scope := tx.State.Catalog.Scope(name)
	if _, ok := scope.Quota(q); !ok || added <= 0 {
		return nil
	}
	tx.Flush() // the JobIndex must include the earlier changes of this entry
	return apply.Refusal(quotaError(scope, q, tx.State.QuotaUsed(tx.KV, name, q, tx.At), added))
}

// quotaError returns a Conflict error if added is positive and used + added exceeds the scope's quota q. A nil scope
// has no quotas.
func quotaError(scope *access.Scope, q access.Quota, used, added int64) error {
	limit, ok := scope.Quota(q)
	if !ok || added <= 0 || used+added <= limit {
		return nil
	}
	remedy := map[access.Quota]string{
		access.QuotaJobs:     "delete",
		access.QuotaBookings: "cancel",
		access.QuotaTokens:   "revoke",
	}[q]
	return check.Errorf(check.Conflict,
		"quota of %s: scope %s would have %d, and may have %d; "+
			"%s some, or ask an admin of the cluster to raise the quota",
		q, scope.Name, used+added, limit, remedy)
}

// QuotaUsed returns how much of the quota q a scope uses. The instant at decides which tokens have expired. Within a
// transaction, call [Tx.Flush] first, because the result depends on the JobIndex.
func (s *State) QuotaUsed(t *kv.Tx, scope string, q access.Quota, at int64) int64 {
	switch q {
	case access.QuotaJobs:
		return int64(s.JobIndex.JobsInScope(scope))
	case access.QuotaRuns:
		return index.HeldAmount(t, access.RunsResource(scope))
	case access.QuotaBookings:
		rows, _ := s.WaitingFill(t, scope)
		return rows.Own
	}
	return auth.CountValid(t, scope, at)
}

// IsUnderQuota reports whether an execution counts toward its scope's quota of concurrent runs. That quota refuses
// nothing: it acts as a resource, of which each execution waits for one unit. Executions that run outside the cluster
// do not count.
func (tx *Tx) IsUnderQuota(x *Execution) bool {
	return !x.Elsewhere && defs.LimitsRuns(tx.State.Catalog, x.Scope)
}
