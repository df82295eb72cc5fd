package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The state stores the last known boot of each member, whether or not an @reboot job was due. So
// each boot is handled once under any leader, and jobs written later do not run for it.

// RunOnBoot runs a job on the member that booted. It does not queue, as it would run long after
// the boot.
func RunOnBoot(tx *txn.Tx, j *txn.Job, place *orrerypb.Place, date int32) {
	x := tx.NewExecution(j, orrery.CauseBoot)
	x.Date = date
	owed.Mark(tx, j, x)
	tx.EmitCreated(x)
	endEarlierBoot(tx, j, place.Member)
	if ApprovalRule(tx, j, x) != nil {
		askOnBoot(tx, j, x, place.Member)
		return
	}
	makeWay(tx, j, index.LaneCurrent)
	if mayStartAnother(tx, j, index.LaneCurrent) {
		if x.UsesResources() {
			x.Members = []string{place.Member} // it waits there for its resources
		}
		start(tx, x, []*orrerypb.Place{place})
		return
	}
	Skip(tx, x, orrery.ReasonOverlap, oldestOpen(tx, j))
}

// askOnBoot makes a run for a member wait for its approval, in the place of one for an earlier boot.
func askOnBoot(tx *txn.Tx, j *txn.Job, x *txn.Execution, member string) {
	x.Members = []string{member}
	for _, id := range unapprovedIDs(tx.KV, j.Uid) {
		if other := tx.Execution(id); other.Cause == x.Cause && slices.Equal(other.Members, x.Members) {
			Skip(tx, other, orrery.ReasonReplaced, x.Id)
		}
	}
	awaitApproval(tx, j, x)
}

// endEarlierBoot ends executions of a member's earlier boot that wait for a retry: the job runs
// for the new boot instead.
func endEarlierBoot(tx *txn.Tx, j *txn.Job, member string) {
	if !tx.Has(feature.Stranding) {
		return
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); isForBoot(x, member) && !facts.IsRunning(x.ExecutionRecord) {
			GiveUp(tx, x)
		}
	}
}

// bootedSince reports whether the job has run for a later boot than the one that x is for.
func bootedSince(tx *txn.Tx, x *txn.Execution) bool {
	if !tx.Has(feature.Stranding) || orrery.CauseKind(x.Cause) != orrery.CauseBoot {
		return false
	}
	for _, id := range append(load.OpenIDs(tx.KV, x.Uid), load.RecentClosedIDs(tx.KV, x.Uid)...) {
		if id > x.Id && isForBoot(tx.Execution(id), x.Slots[0].Member) {
			return true
		}
	}
	return false
}

// isForBoot reports whether an execution runs because a member's machine booted.
func isForBoot(x *txn.Execution, member string) bool {
	return x != nil && orrery.CauseKind(x.Cause) == orrery.CauseBoot && len(x.Slots) > 0 && x.Slots[0].Member == member
}
