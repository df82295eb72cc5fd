package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// RunOnBoot creates the execution of an @reboot job for the member that has booted, with the given date. If the overlap
// policy does not let the execution start at once, it waits for its turn, because no run on another member does its
// work. It can also wait for an approval or for resources.
func RunOnBoot(tx *txn.Tx, j *txn.Job, place *orrerypb.Place, date int32) {
	x := tx.NewExecution(j, execution.CauseBoot)
	x.Date = date
	owed.Mark(tx, j, x)
	tx.EmitCreated(x)
	replaceQueuedBoot(tx, j, x, place.Member)
	endEarlierBoot(tx, j, place.Member)
	if ApprovalRule(tx, j, x) != nil {
		awaitApprovalOnBoot(tx, j, x, place.Member)
		return
	}
	makeWay(tx, j, index.LaneCurrent)
	if mayStartAnother(tx, j, index.LaneCurrent) {
		if x.UsesResources() {
			x.Members = []string{place.Member} // bound to this member, the execution waits for its resources
		}
		start(tx, x, []*orrerypb.Place{place})
		return
	}
	x.Members = []string{place.Member}
	x.QueuedBoot = true
	tx.SaveExecution(x)
}

// replaceQueuedBoot skips the execution that still waits for its turn since an earlier boot of a member, in favour of
// x. So at most one execution waits for each member.
func replaceQueuedBoot(tx *txn.Tx, j *txn.Job, x *txn.Execution, member string) {
	for _, id := range records.AllIDs(tx.KV, records.Queued.Of(j.Uid, index.LaneSerial)) {
		if other := tx.Execution(id); other.QueuedBoot && slices.Contains(other.Members, member) {
			Skip(tx, other, execution.ReasonReplaced, x.Id)
			return
		}
	}
}

// awaitApprovalOnBoot binds an @reboot execution to its member and makes it wait for an approval. An execution that is
// still unapproved from an earlier boot of that member is skipped.
func awaitApprovalOnBoot(tx *txn.Tx, j *txn.Job, x *txn.Execution, member string) {
	x.Members = []string{member}
	for _, id := range unapprovedIDs(tx.KV, j.Uid) {
		if other := tx.Execution(id); other.Cause == x.Cause && slices.Equal(other.Members, x.Members) {
			Skip(tx, other, execution.ReasonReplaced, x.Id)
		}
	}
	admitToApproval(tx, j, x)
}

// endEarlierBoot closes a job's executions for earlier boots of a member, if they only wait for an attempt. The job
// runs for the new boot instead.
func endEarlierBoot(tx *txn.Tx, j *txn.Job, member string) {
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); isForBoot(x, member) && !facts.IsRunning(x.ExecutionRecord) {
			giveUp(tx, x)
		}
	}
}

// bootedSince reports whether x is an @reboot execution whose job has since run for a later boot of the same member.
func bootedSince(tx *txn.Tx, x *txn.Execution) bool {
	if execution.CauseKind(x.Cause) != execution.CauseBoot {
		return false
	}
	for _, id := range append(load.OpenIDs(tx.KV, x.Uid), load.RecentClosedIDs(tx.KV, x.Uid)...) {
		if id > x.Id && isForBoot(tx.Execution(id), x.Slots[0].Member) {
			return true
		}
	}
	return false
}

// isForBoot reports whether an execution, which may be nil, was started by a boot of the given member.
func isForBoot(x *txn.Execution, member string) bool {
	return x != nil && execution.CauseKind(x.Cause) == execution.CauseBoot && len(x.Slots) > 0 &&
		x.Slots[0].Member == member
}
