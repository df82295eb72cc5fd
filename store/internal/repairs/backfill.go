package repairs

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A backfill, which runs jobs for past dates, can repair the failed execution of a date instead of running the date
// from the start. Items that have succeeded then do not run again. The repairs, and the jobs that run after them, count
// as ordinary executions of the backfill.

// maxBackfillRepairs is how many executions one backfill may repair: two for each due time of the largest possible
// backfill.
const maxBackfillRepairs = 2 * schedule.MaxFires

// ValidateForBackfill checks the ids of the executions that a backfill is asked to repair, without reading the state.
// It returns an error with code Invalid if there are too many ids, or if an id is listed twice.
func ValidateForBackfill(ids []uint64) error {
	if len(ids) > maxBackfillRepairs {
		return check.Invalidf("backfill: %d executions need a repair, and at most %d are accepted; retry some first",
			len(ids), maxBackfillRepairs)
	}
	if len(slices.Compact(slices.Sorted(slices.Values(ids)))) < len(ids) {
		return check.Invalidf("backfill: an execution to repair is listed twice")
	}
	return nil
}

// PermitForBackfill checks that the command's author may retry each of the executions with the given ids, and returns
// the first error.
func PermitForBackfill(tx *txn.Tx, ids []uint64) (err error) {
	for _, id := range ids {
		err = cmp.Or(err, permitRepair(tx, &orrerypb.Repair{Execution: id}))
	}
	return err
}

// RefuseForBackfill returns a refusal unless ids pass [ValidateForBackfill], and each id names an unsuccessful
// execution that can be retried now. In that case it returns nil. With finishes, no repair may repeat work.
func RefuseForBackfill(tx *txn.Tx, ids []uint64, finishes bool) *orrerypb.Answer {
	if err := ValidateForBackfill(ids); err != nil {
		return apply.Refuse(check.Invalid, "%v", err)
	}
	for _, id := range ids {
		x := tx.Execution(id)
		if refused := refuseRepair(tx, x, &orrerypb.Repair{Execution: id}); refused != nil {
			return refused
		}
		if x.Outcome == uint32(execution.OutcomeSucceeded) {
			return apply.Refuse(check.Conflict, "execution %d has succeeded", id)
		}
		if !finishes {
			continue
		}
		if refused := refuseIntent(tx, x, &orrerypb.Repair{Intent: uint32(work.Finish), Confirmed: true}); refused != nil {
			return refused
		}
	}
	return nil
}

// StartInBackfill creates and admits a repair for each execution in request.Repairs, in the order of that list, as part
// of the backfill with the given id. The backfill's record must exist, and [RefuseForBackfill] must have accepted the
// list. It also dismisses the work that the backfill replaces. request may be nil.
func StartInBackfill(tx *txn.Tx, id uint64, request *orrerypb.StartBackfillRequest) {
	for _, replaced := range request.GetReplaces() {
		dismissReplaced(tx, tx.Execution(replaced))
	}
	if len(request.GetRepairs()) == 0 {
		return
	}
	var repairs []*txn.Execution
	dates := map[int32]bool{}
	// Create all repairs before admitting any. A repair can close at once, and a tree must stay open until the last of
	// its repairs has ended.
	for _, broken := range request.Repairs {
		old := tx.Execution(broken)
		x := chains.NewRepair(tx, old)
		if request.Corrects {
			correct(x, request.Values)
		}
		if request.Finishes {
			keepCorrections(tx, x, old, pick.If(request.Corrects, request.Values, nil))
		}
		tx.NoteAffected(old)
		bookings.JoinBackfill(x, id, request.Parallel)
		repairs = append(repairs, x)
		dates[x.Date] = true
	}
	tx.UpdateBackfill(id, func(b *orrerypb.BackfillRecord) { copyEndsFromHistory(tx, b, dates) })
	for _, x := range repairs {
		tx.NoteAffected(x)
		life.Admit(tx, tx.Job(x.Uid), x, nil)
	}
}

// dismissReplaced dismisses the work of an execution whose date runs again with other values. The new run has another
// key, so it would leave that work listed, and a retry would then repeat it with the old values. old may be nil. Work
// that the author may not dismiss stays.
func dismissReplaced(tx *txn.Tx, old *txn.Execution) {
	if old == nil || tx.Job(old.Uid).Deleted {
		return
	}
	command := &orrerypb.Dismiss{Job: tx.Job(old.Uid).Name, Execution: old.Id}
	if tx.CheckRoleOnJob(access.RoleRun, command.Job) == nil {
		dismiss(tx, command) // it refuses, and changes nothing, if the work is done or under way by now
	}
}

// correct gives the repair x those of a backfill's values that its job declares, on top of its own.
func correct(x *txn.Execution, values *orrerypb.Values) {
	own := x.Def.Job.Params.Declared(wire.ToGiven(values))
	x.Given = wire.FromGiven(x.Def.Job.Params.Declared(wire.ToGiven(x.Given)).With(own))
}

// copyEndsFromHistory records in the backfill b how its jobs last ended on the given dates, for each job that another
// job names in wait_for. Within a backfill, wait_for considers only the outcomes in the backfill's record. A job that
// needs no repair does not run again, so without this copy its success would never be seen.
func copyEndsFromHistory(tx *txn.Tx, b *orrerypb.BackfillRecord, dates map[int32]bool) {
	for _, part := range b.Jobs {
		if len(load.LinkedIDs(tx.KV, part.Name, load.EdgeWaits)) == 0 {
			continue
		}
		for _, id := range slices.Sorted(slices.Values(load.AllClosedIDs(tx.KV, part.Uid))) {
			x := tx.Execution(id)
			if dates[x.Date] && x.RepairedBy == 0 && life.EndsItsDate(x) {
				part.Ends = txn.WithEnd(part.Ends, x)
			}
		}
	}
}
