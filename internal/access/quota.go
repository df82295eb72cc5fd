package access

import (
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Quota is something of which a scope may be given only so much.
type Quota string

// The closed list of quotas.
const (
	QuotaJobs     Quota = "jobs"     // including disabled ones
	QuotaRuns     Quota = "runs"     // executions with a running attempt; further ones wait in line
	QuotaBookings Quota = "bookings" // that wait
	QuotaTokens   Quota = "tokens"   // that have not expired
)

// Quotas returns all quotas, in the order in which they are shown.
func Quotas() []Quota { return []Quota{QuotaJobs, QuotaRuns, QuotaBookings, QuotaTokens} }

// maxQuota is more than a cluster can hold of anything.
const maxQuota = 1_000_000_000

// Quota returns the scope's limit on something. ok is false if it has none, or s is nil.
func (s *Scope) Quota(q Quota) (limit int64, ok bool) {
	if s != nil {
		limit, ok = s.Quotas[q]
	}
	return limit, ok
}

func (s Scope) checkQuotas() (all []error) {
	for _, q := range slices.Sorted(maps.Keys(s.Quotas)) {
		n := s.Quotas[q]
		if !slices.Contains(Quotas(), q) {
			all = append(all, check.Entryf("quotas", string(q), "expected jobs, executions, bookings or tokens"))
		} else if n < 0 || n > maxQuota {
			all = append(all,
				check.Valuef("quotas."+string(q), "%d: expected 0 to %d; leave it out for no limit", n, maxQuota))
		}
	}
	return all
}

// runsPrefix makes a name that no resource can have.
const runsPrefix = "scope:"

// RunsResource returns the name of the resource that stands for a scope's [QuotaRuns]. Each of its runs uses one.
func RunsResource(scope string) string { return runsPrefix + scope }

// ScopeOfRuns is the inverse of [RunsResource]. ok is false for any other resource.
func ScopeOfRuns(resource string) (scope string, ok bool) {
	return strings.CutPrefix(resource, runsPrefix)
}
