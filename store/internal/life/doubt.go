package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Work that a restore cannot prove done gets an execution that is skipped with the reason "restored". From then on it
// is ordinary undone work, which a person retries, marks as done or dismisses. Its standing is in doubt.

// SkipInDoubt closes an execution that has not started here, but whose work may have been done before a restore. The
// work is listed as undone even if it is not owed.
func SkipInDoubt(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.Missed = true
	ListItemsInDoubt(tx, x)
	j.LastSkip = 0 // a span of skipped due times could not be retried
	Skip(tx, x, execution.ReasonRestored, 0)
	j.LastSkip = 0
	tx.SaveJob(j)
}

// HoldBooking stores the waiting booking b as held, because it may have run before a restore. Unless it continues an
// execution in doubt already, it gets one. A job that lists as much undone work as it can only holds the booking.
func HoldBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	b.Held = true
	if b.Continues != 0 || !owed.HasRoom(tx, j) {
		bookings.Set(tx, j, key, b)
		return
	}
	x := newBookedRun(tx, j, key, b)
	b.Continues = x.Id
	bookings.Set(tx, j, key, b)
	tx.EmitCreated(x)
	SkipInDoubt(tx, j, x)
}

// FollowsUnseenWork reports whether x needs only work that a restore had left in doubt, and that a person has marked as done:
// all of a parent, or some of the items that x follows. If the lost cluster has done that work, it may have run x too.
func FollowsUnseenWork(tx *txn.Tx, x *txn.Execution) bool {
	if tx.Meta.Restored == nil {
		return false
	}
	return slices.ContainsFunc(x.Parents, func(p *orrerypb.Parent) bool {
		parent := tx.Execution(p.Execution)
		if parent == nil || !continuesDoubt(tx, parent) {
			return false
		}
		hasMarks := parent.Marked || items.Count(items.Rows(parent.ExecutionRecord), items.Done.Is) > 0
		return hasMarks && (!work.HasStarted(parent.ExecutionRecord) || job.Followed(&x.Def.Job) == p.Job)
	})
}

// continuesDoubt reports whether x repairs an execution in doubt, directly or through repairs that have run nothing,
// because they only marked items as done.
func continuesDoubt(tx *txn.Tx, x *txn.Execution) bool {
	for old := tx.Execution(x.Repairs); old != nil; old = tx.Execution(old.Repairs) {
		if old.Reason == string(execution.ReasonRestored) || old.Id <= tx.Meta.Restored.Unwitnessed {
			return true
		}
		if work.HasStarted(old.ExecutionRecord) {
			break
		}
	}
	return false
}

// ListItemsInDoubt gives an execution in doubt the items that it would have run. Some of them may have run unseen, so a
// person must be able to settle each.
func ListItemsInDoubt(tx *txn.Tx, x *txn.Execution) {
	if x.Def == nil || x.Def.Job.Each.IsZero() {
		return
	}
	if chains.HasList(x) || items.HasRows(x.ExecutionRecord) {
		return
	}
	plan, err := chains.PlanItems(tx, x)
	if err != nil || len(plan.Items) == 0 { // a retry will find that too
		return
	}
	for _, item := range plan.Items {
		plan.Others = append(plan.Others, &orrerypb.ItemRow{Index: item.Index, Text: item.Text, State: string(items.NotStarted)})
	}
	items.Sort(plan.Others)
	attempts.AdoptPlan(x, plan, false)
}
