package backup

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// settleExecutions settles the open executions of the backup and of the replaced state.
func (r *restorer) settleExecutions(tx *txn.Tx) {
	// Carry first: an execution that both states have must get its newer record, and not be cancelled as outdated.
	runs := r.carryRuns(tx)
	r.settleOpenInBackup(tx, runs)
	for _, carried := range runs {
		if carried.x == nil {
			r.settleUnstarted(tx, carried.run)
			continue
		}
		carryBooking(tx, carried.run, carried.x)
		if carried.stop {
			life.StopAttempts(tx, carried.x, execution.ReasonRestored)
		}
	}
}

// settleOpenInBackup settles the backup's open executions that no witness has seen end, and that are not among the
// carried runs. An execution continues if it is at the same point in the replaced state. Otherwise it is cancelled if
// later work has overtaken it or SkipMissed is set, and is left open if not.
func (r *restorer) settleOpenInBackup(tx *txn.Tx, runs []carriedRun) {
	carried := map[*txn.Execution]bool{}
	for _, run := range runs {
		carried[run.x] = true
	}
	for _, id := range records.AllIDs(tx.KV, records.Open.Prefix) {
		x := tx.Execution(id)
		if x == nil || x.Closed() || carried[x] {
			continue
		}
		if r.witnesses.isAtSamePoint(tx, x) {
			r.report.addExecution(restore.Continue, x.ExecutionRecord, "")
			continue
		}
		m, overtaken := r.report.missedOf(x.JobName), r.witnesses.isOvertaken(tx, x)
		m.Open++
		if !overtaken {
			m.Runs++
		}
		if !overtaken && !r.as.SkipMissed {
			r.report.addExecution(restore.Run, x.ExecutionRecord, restore.WasOpen)
			continue
		}
		x.Missed = x.Missed || (!overtaken && mattersUnowed(tx, x))
		r.interrupt(tx, x)
	}
}

// mattersUnowed reports whether the work of an interrupted execution is listed as undone even if it is not owed.
func mattersUnowed(tx *txn.Tx, x *txn.Execution) bool {
	j := tx.Job(x.Uid)
	if x.Owed || x.Elsewhere || j.Deleted {
		return false
	}
	return !polls(tx.State.WithSchedule(tx.KV, j.Uid, j.Version).Schedule, wire.Time(cmp.Or(x.DueNs, x.CreatedNs)))
}

// interrupt cancels an open execution of the backup. Attempts that were running are recorded as lost at once, since no
// member will report them. If the execution was for a booking, the booking waits again, and settleBookings decides
// about it later.
func (r *restorer) interrupt(tx *txn.Tx, x *txn.Execution) {
	r.report.addExecution(restore.Stop, x.ExecutionRecord, restore.WasOpen)
	key, b := bookings.OfRun(tx, x)
	life.StopAttempts(tx, x, execution.ReasonRestored)
	for i, slot := range tx.Slots(x) {
		if slot.State == uint32(execution.StateRunning) {
			a := facts.LastAttempt(slot)
			a.EndedNs = tx.At
			a.Outcome = uint32(execution.OutcomeLost)
			a.Reason = string(execution.ReasonRestored)
			life.AfterAttempt(tx, x, i, execution.OutcomeLost)
		}
	}
	if j := tx.Job(x.Uid); b != nil && j != nil {
		resetBooking(tx, j, key, b, x.ExecutionRecord)
		r.notes.fates[bookingID{j.Uid, key}] = interrupted
	}
}

// settleUnstarted settles an execution that waits in the replaced state, and does not simply continue from the backup.
// The execution has certainly not run. If the backup is the cluster's own, a repair or a job of a chain waits again,
// and a booked execution turns back into its booking. Any other execution is cancelled.
func (r *restorer) settleUnstarted(tx *txn.Tx, run openRun) {
	j, key := r.witnesses.counterpart(tx, r.witnesses.replaced.jobs[run.Uid]), facts.BookingKeyOf(run.ExecutionRecord)
	if run.Elsewhere { // the execution only expects a ping, so no work is lost
		return
	}
	if r.readmit(tx, run) {
		return
	}
	if run.booking != nil && j != nil && r.witnesses.ownBackup &&
		!hasOpenBooking(tx, j, key) {
		resetBooking(tx, j, key, run.booking, run.ExecutionRecord)
		r.notes.fates[bookingID{j.Uid, key}] = stillWaits
		return
	}
	recordStopped(tx, r.report, run, j)
}

// readmit recreates a waiting execution of the replaced state, and admits it like a new one. It reports whether that
// was possible: the backup must be the cluster's own, and the execution must repair an execution of the restored state
// or continue one of its chains.
func (r *restorer) readmit(tx *txn.Tx, run openRun) bool {
	if !r.witnesses.ownBackup || !isFreeID(tx, run.Id) {
		return false
	}
	x := r.standIn(tx, run.ExecutionRecord)
	if x == nil {
		return false
	}
	x.CarriedOver = true
	x.CreatedNs = run.CreatedNs
	x.FirstCreatedNs = run.FirstCreatedNs
	x.Given = chains.ValuesFromScope(tx.State, tx.Job(x.Uid), run.Given, run.Scope)
	x.Author = run.Author
	x.Forced = run.Forced
	x.Waiver = run.Waiver
	copyItemSelection(tx, run, x)
	carryBooking(tx, run, x)
	r.report.addExecution(restore.Continue, run.ExecutionRecord, "")
	life.Admit(tx, tx.Job(x.Uid), x, nil)
	return true
}

// recordStopped handles an open execution of the replaced state that cannot be carried over. The plan lists the
// execution as stopped. Unless j is nil, the history of that job also gets a cancelled record, with a new id if the
// backup already uses the original id.
func recordStopped(tx *txn.Tx, rep *report, run openRun, j *txn.Job) {
	rep.addExecution(restore.Stop, run.ExecutionRecord, restore.Since)
	if j == nil {
		return
	}
	create := func() *txn.Execution { return tx.NewExecution(j, execution.CauseKind(run.Cause)) }
	var x *txn.Execution
	if isFreeID(tx, run.Id) {
		x = createWithID(tx, run.Id, create)
	} else {
		x = create()
	}
	x.CarriedOver = true
	x.CreatedNs = cmp.Or(run.CreatedNs, tx.At)
	x.FirstCreatedNs = run.FirstCreatedNs
	x.DueNs = run.DueNs
	x.Date = run.Date
	owed.InheritWork(x, run)
	x.Given = chains.ValuesFromScope(tx.State, j, run.Given, run.Scope) // the backup may have the job in another scope
	x.Inherited = chains.Inherit(tx, j, run.Inherited)
	x.Parents = chains.ParentsFor(tx, j, run.Parents)
	x.Author = run.Author
	copyItemSelection(tx, run, x)
	x.Missed = mattersUnowed(tx, x)
	life.StopAttempts(tx, x, execution.ReasonRestored)
}

// copyItemSelection limits x to the same items or members as run, if run covers only some of them: because a person has
// chosen them, or because run follows up on items that were repaired in the parent job.
func copyItemSelection(tx *txn.Tx, run openRun, x *txn.Execution) {
	if !run.Chosen && !run.FollowUp {
		return
	}
	j, from := tx.Job(x.Uid), proto.CloneOf(run.ExecutionRecord)
	x.Chosen = from.Chosen
	x.FollowUp = from.FollowUp
	x.Completes = from.Completes
	x.SharedGiven = chains.ValuesFromScope(tx.State, j, from.SharedGiven, from.Scope)
	x.Members = from.Members
	x.Rerun = from.Rerun
	x.Others = from.Others
	x.OfMembers = from.OfMembers
	x.Total = from.Total
	x.ByIndex = from.ByIndex
	x.ByMember = from.ByMember
	x.Carried = from.Carried
	for key, results := range x.Carried {
		x.Carried[key] = chains.ValuesFromScope(tx.State, j, results, from.Scope)
	}
}
