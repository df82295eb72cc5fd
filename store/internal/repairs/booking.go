package repairs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// LastRunOfBooking returns the latest execution of the booking that the command names, or a refusal if the booking
// cannot be retried. If the execution has left the history, the result is a stand-in that is rebuilt from the booking.
// The stand-in has Gone set, and is never stored.
func LastRunOfBooking(tx *txn.Tx, command *orrerypb.Repair) (*txn.Execution, *orrerypb.Answer) {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return nil, apply.Refuse(check.NotFound, "no job %q", command.Job)
	}
	key, b := command.Booking, load.Booking(tx.KV, j.Uid, command.Booking)
	switch {
	case b == nil:
		return nil, apply.Refuse(check.NotFound, "%v", answers.NoBooking(j.Name, key))
	case b.Held && tx.Execution(b.Continues) != nil:
		return tx.Execution(b.Continues), nil
	case b.Held:
		return nil, apply.Refuse(check.Conflict, "booking %q is held by a restore; release it to run it", key)
	case bookings.IsWaiting(b):
		return nil, apply.Refuse(check.Conflict, "booking %q has not run yet", key)
	case b.Execution == 0:
		return nil, apply.Refuse(check.Conflict, "booking %q was cancelled before it ran, and its values are gone",
			key)
	case b.Outcome == uint32(execution.OutcomeSucceeded):
		return nil, apply.Refuse(check.Conflict, "booking %q has succeeded, as execution %d", key, b.Execution)
	}
	if x := bookings.LatestRun(tx, j, key, b); x != nil {
		return x, nil
	}
	if b.DueNs == 0 && command.Values == nil && len(j.Def.Job.Params) > 0 {
		return nil, apply.Refuse(check.Conflict,
			"booking %q: its values were not kept, and execution %d has left the history; give them again",
			key, b.Execution)
	}
	x := &txn.Execution{Gone: true, ExecutionRecord: &orrerypb.ExecutionRecord{
		Id: b.Execution, Root: b.Execution, Uid: j.Uid, JobName: j.Name, Booking: key, Outcome: b.Outcome,
		DueNs: cmp.Or(b.DueNs, b.AtNs), Date: b.Date, Given: b.Values, Scope: pick.If(b.DueNs != 0, b.Scope, j.Scope),
		Author: b.Author,
	}}
	owed.Mark(tx, j, x)
	bookings.PlaceRun(tx, j, x, b)
	return x, nil
}

// checkRoleOnLastRun checks that the author has the role run in the scope that owns the booking's latest execution,
// because a retry receives that execution's values. If the booking cannot be retried, the check passes and the command
// itself refuses.
func checkRoleOnLastRun(tx *txn.Tx, command *orrerypb.Repair) error {
	if x, _ := LastRunOfBooking(tx, command); x != nil {
		return tx.Rights.Check(access.RoleRun, catalog.OwningScope(tx, x))
	}
	return nil
}

// succeededBeforeRestore reports whether a restore has cancelled x although the booking of x records a success. The
// work was done and only the execution's end was lost, so a retry would do the work twice.
func succeededBeforeRestore(tx *txn.Tx, x *txn.Execution) bool {
	if x.Reason != string(execution.ReasonRestored) {
		return false
	}
	_, b := bookings.OfRun(tx, x)
	return b.GetOutcome() == uint32(execution.OutcomeSucceeded)
}
