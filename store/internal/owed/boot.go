package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An @reboot job prepares each member, so its success on web2 does not make up for its failure on web1. But any later
// success on web1 does, whatever its date, so the run is not owed. Its failure instead goes into a record that only the
// boots of that member share. The record has a subject, which no other record without owed work has.

// bootSubject returns the subject of the record for the failed boots of a member.
func bootSubject(member string) uint64 { return DigestOf([]byte("boot " + member)) }

// IsOfBoot reports whether u, which may be nil, is the record for the failed boots of one member.
func IsOfBoot(u *orrerypb.Undone) bool { return !u.GetOwed() && u.GetSubject() != 0 }

// hasFailedAtBoot reports whether the closed execution x belongs in the record of its member.
func hasFailedAtBoot(tx *txn.Tx, x *txn.Execution) bool {
	return orrery.CauseKind(x.Cause) == orrery.CauseBoot && !x.Owed && facts.IsFailure(x.Outcome) &&
		work.HasStarted(x.ExecutionRecord) && tx.Has(feature.BootFailures)
}

// runsOnMemberOf reports whether x does the job's regular work on the member of u, for which [IsOfBoot] is true.
func runsOnMemberOf(x *orrerypb.ExecutionRecord, u *orrerypb.Undone) bool {
	isMember := func(member string) bool { return bootSubject(member) == u.Subject }
	hasSlot := slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return isMember(slot.Member) })
	return x.Subject == 0 && (hasSlot || (x.Outcome == 0 && slices.ContainsFunc(x.Members, isMember)))
}
