package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// awaitsLongLease reports whether an attempt may still run on the machine from which the cluster's only server has
// moved, and only the end of that machine's [members.LongLease] will stop the attempt. Whoever restores a snapshot
// vouches that the former machine is off.
func (t *Table) awaitsLongLease(a *Attempt) bool {
	return a.orphan && a.restartable && a.job.Delivery == job.DeliveryExclusive && !t.lead.PredatesRestore(a.fence) &&
		t.members.IsOnlyVoter(a.member) && t.lead.Since(t.lead.BeganAt) < members.LongLease
}

// AwaitsLongLease reports whether a member's former machine may still run an attempt under a [members.LongLease].
func (t *Table) AwaitsLongLease(m *members.Member) bool {
	return slices.ContainsFunc(t.ofMember(m), t.awaitsLongLease)
}
