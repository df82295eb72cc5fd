package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An @reboot job prepares each member, so its success on web2 does not make up for its failure or its miss on web1.
// What a boot leaves undone therefore goes into a record that names the member, and that only a success on that member
// ends. If the job's dates are owed, a member has one such record for each date, and otherwise one for all its boots.

// bootMark follows the work in the key of a boot's record, and precedes a digest of the member's name.
const bootMark = "@"

// bootSuffix returns the end of the key of the record u, for which [IsOfBoot] is true.
func bootSuffix(u *orrerypb.Undone) string {
	return bootMark + records.Number(DigestOf([]byte(u.Member)))
}

// IsOfBoot reports whether u, which may be nil, is a record for the boots of one member.
func IsOfBoot(u *orrerypb.Undone) bool { return u.GetMember() != "" }

// bootedMember returns the member whose boot has caused x, or "".
func bootedMember(tx *txn.Tx, x *txn.Execution) string {
	switch {
	case execution.CauseKind(x.Cause) != execution.CauseBoot:
		return ""
	case len(x.Members) > 0:
		return x.Members[0]
	case len(x.Slots) > 0:
		return x.Slots[0].Member
	}
	return ""
}

// owedBoots returns the records of all members whose boots have left the work k owed.
func owedBoots(t *kv.Tx, j *orrerypb.JobState, k work.Key) []*orrerypb.Undone {
	return undoneWithPrefix(t, j, WorkKey(k)+bootMark)
}

// BootLeftBy returns the record of a boot that names the execution x, or nil.
func BootLeftBy(t *kv.Tx, j *orrerypb.JobState, x *orrerypb.ExecutionRecord) *orrerypb.Undone {
	for _, u := range append(owedBoots(t, j, work.KeyOf(x)), sharedRecords(t, j)...) {
		if IsOfBoot(u) && u.Execution == x.Id {
			return u
		}
	}
	return nil
}

// runsOnMemberOf reports whether x does the job's regular work on the member of u, for which [IsOfBoot] is true. Owed
// work also needs the same date.
func runsOnMemberOf(x *orrerypb.ExecutionRecord, u *orrerypb.Undone) bool {
	if x.Subject != 0 || (u.Owed && x.Date != u.Date) {
		return false
	}
	hasSlot := slices.ContainsFunc(x.Slots, func(slot *orrerypb.SlotRecord) bool { return slot.Member == u.Member })
	return hasSlot || (x.Outcome == 0 && slices.Contains(x.Members, u.Member))
}
