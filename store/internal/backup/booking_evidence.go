package backup

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/repairs"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The functions in this file update the backup's bookings from the bookings of the replaced state, and from the
// executions that have closed since the backup. An archive of release 1.2.0 has no rows about accepted work, so the
// audit rows about bookings and retries are read too.

// learnFromJob copies the bookings of a job of the replaced state to the job's counterpart in the backup. Bookings that
// have started are copied so that their keys do not run again. Waiting bookings are copied only if the backup is the
// cluster's own, and are otherwise listed in the plan as dropped.
func (r *restorer) learnFromJob(tx *txn.Tx, replaced *replacedJob) {
	if tx.Knob("restore-forgets-keys") {
		return
	}
	j := r.witnesses.counterpart(tx, replaced)
	for _, row := range replaced.bookings {
		b := new(orrerypb.Booking)
		records.Decode(row.Value, b)
		switch {
		case bookings.IsWaiting(b) && j != nil && !r.witnesses.ownBackup && r.comesBack(tx, j, row.Key):
		case bookings.IsWaiting(b) && (j == nil || !r.witnesses.ownBackup):
			r.report.addBooking(restore.Drop, replaced.names[0], row.Key, "")
		case j == nil && b.Execution != 0:
			r.report.addBooking(restore.Drop, replaced.names[0], row.Key, restore.HasRun)
		case j == nil, r.notes.fates[bookingID{j.Uid, row.Key}] == stillWaits:
		case bookings.IsWaiting(b):
			former := load.Booking(tx.KV, j.Uid, row.Key)
			if bookings.IsWaiting(former) || (former == nil && starts.MakeSpaceForBooking(tx)) {
				bookings.Set(tx, j, row.Key, b)
				r.notes.fates[bookingID{j.Uid, row.Key}] = stillWaits
			}
		default:
			adoptBooking(tx, r.notes, j, row.Key, b, r.witnesses.ownBackup)
		}
	}
}

// learnFromEnds records the bookings whose executions have closed since the backup, so that their keys do not run
// again. This includes the executions of jobs that were deleted in the meantime.
func (r *restorer) learnFromEnds(tx *txn.Tx) {
	jobs := restore.JobsIn(r.witnesses.evidence)
	for _, uid := range slices.Sorted(maps.Keys(jobs)) {
		j := witnessedJob(tx, uid, jobs[uid].Name)
		for _, key := range slices.Sorted(maps.Keys(jobs[uid].Bookings)) {
			switch {
			case j == nil && r.witnesses.ownBackup && r.witnesses.replaced.jobs[uid] != nil:
				// Reporting the bookings of the replaced state's jobs is left to learnFromJob.
			case j == nil:
				r.report.addBooking(restore.Drop, jobs[uid].Name, key, restore.HasRun)
			case r.notes.fates[bookingID{j.Uid, key}] == stillWaits && r.witnesses.sawAll:
			// The key was booked again after that execution, and the new booking has yet to run.
			default:
				accepted := restore.AcceptedBooking(r.witnesses.evidence, uid, key)
				adoptBooking(tx, r.notes, j, key, withRequest(jobs[uid].Bookings[key], accepted), true)
				dismissIfDone(tx, j, key)
			}
		}
	}
}

// dismissIfDone takes a failed booking off the list if another execution has done its work. That execution has been
// replayed before the booking was known, and so could not do this itself.
func dismissIfDone(tx *txn.Tx, j *txn.Job, key string) {
	b := load.Booking(tx.KV, j.Uid, key)
	if !facts.IsFailure(b.GetOutcome()) || b.Dismissed {
		return
	}
	if x := bookings.LatestRun(tx, j, key, b); x != nil && x.DoneBy != 0 {
		bookings.Dismiss(tx, j, key)
		tx.SaveJob(j)
	}
}

// withRequest returns a copy of the booking that a run has left behind. If the run has not succeeded, the copy gets what
// a retry needs and the archived run lacks: secret values, and the body of a call or message. accepted may be nil.
func withRequest(ended *orrerypb.Booking, accepted *orrerypb.Accepted) *orrerypb.Booking {
	b, request := proto.CloneOf(ended), accepted.GetBooking()
	if b.Outcome == uint32(execution.OutcomeSucceeded) || !bookings.IsWaiting(request) {
		return b
	}
	if b.DueNs == 0 {
		b.DueNs = request.AtNs
		b.Values = request.Values
		b.Scope = accepted.Scope
	}
	b.Body = request.Body
	return b
}

// adoptBooking stores b, a witness's record of a booking that no longer waits, if the restored state lacks the booking
// or has it waiting.
//
// sameHistory says that the witness continues the backup's history. A booking that has ended in the restored state is
// then updated too, in two cases: b has a later execution, such as the retry of a failure, or b shows that the same
// execution has succeeded after all, or was dismissed.
func adoptBooking(tx *txn.Tx, notes *bookingNotes, j *txn.Job, key string, b *orrerypb.Booking, sameHistory bool) {
	former := load.Booking(tx.KV, j.Uid, key)
	switch {
	case former == nil && !starts.MakeSpaceForBooking(tx):
		return
	case b.Execution != 0 && b.Outcome != uint32(execution.OutcomeSucceeded) && isRetryOf(tx, former, b):
		return
	case former == nil, bookings.IsWaiting(former):
		notes.addEnded(j.Uid, key, pick.If(b.Execution != 0, restore.HasRun, restore.Cancelled))
	case former.Outcome == 0, !sameHistory, b.Execution < former.Execution:
		return
	case b.Execution == former.Execution && b.Outcome != uint32(execution.OutcomeSucceeded) && !b.Dismissed:
		// The same execution is only news if it was dismissed, or has succeeded after all, as a lost execution can.
		return
	}
	if b.Outcome == 0 { // the booking's execution was still open, and was not carried over
		b.AtNs = tx.At
		b.Outcome = uint32(execution.OutcomeLost)
		b.Reason = string(execution.ReasonRestored)
	}
	// A retry needs the booking's time and values. If the witness lacks them, take them from the backup.
	if facts.IsFailure(b.Outcome) && b.DueNs == 0 && bookings.IsWaiting(former) {
		b.DueNs = former.AtNs
		b.Values = former.Values
		b.Scope = j.Scope
	}
	if former.GetHeld() {
		withdrawDoubtOfBooking(tx, j, key, former)
	}
	bookings.Set(tx, j, key, b)
}

// isRetryOf reports whether the booking former waits again because of a retry that came after the run of b. former may be
// nil.
func isRetryOf(tx *txn.Tx, former, b *orrerypb.Booking) bool {
	retry := tx.Execution(former.GetContinues())
	return bookings.IsWaiting(former) && retry != nil && retry.Repairs != 0 && retry.Id > b.Execution
}

// learnFromAudit notes which bookings users have booked again, cancelled or discarded since the backup. The last action
// on each key counts. A booking that only the audit log knows cannot be recreated, and the plan lists it as dropped.
func (r *restorer) learnFromAudit(tx *txn.Tx) {
	type name struct{ job, key string }
	effects := map[string]bookingFate{
		action.BookJob: rebooked, action.CancelBooking: cancelled, restore.ActionDiscard: discarded,
	}
	last, order := map[name]bookingFate{}, []name(nil)
	for _, row := range restore.AuditIn(r.witnesses.evidence) {
		fate := effects[row.Action]
		if fate == unknown {
			continue
		}
		if _, seen := last[name{row.Job, row.About}]; !seen {
			order = append(order, name{row.Job, row.About})
		}
		last[name{row.Job, row.About}] = fate
	}
	for _, n := range order {
		switch j := tx.JobNamed(n.job); {
		case j == nil:
		case !r.witnesses.sawAll && restore.AcceptedBooking(r.witnesses.evidence, j.Uid, n.key) != nil:
		case load.Booking(tx.KV, j.Uid, n.key) == nil && last[n] == discarded: // the row names no key, or an unknown one
		case load.Booking(tx.KV, j.Uid, n.key) == nil && last[n] == rebooked:
			r.report.addBooking(restore.Drop, j.Name, n.key, restore.Since)
		case last[n] == discarded:
			discard := &orrerypb.Booking{
				AtNs: tx.At, Outcome: uint32(execution.OutcomeCancelled), Reason: string(execution.ReasonUser),
				Continues: load.Booking(tx.KV, j.Uid, n.key).GetContinues(),
			}
			adoptBooking(tx, r.notes, j, n.key, discard, false)
		case r.notes.fates[bookingID{j.Uid, n.key}] != stillWaits:
			r.notes.fates[bookingID{j.Uid, n.key}] = last[n]
		}
	}
}

// learnFromRetries handles the failed executions that were retried since the backup, where no witness knows the retry's
// outcome. It records the retry as lost. If the execution was for a booking, it records the retry as cancelled instead,
// and lets the booking wait again as being in doubt.
func (r *restorer) learnFromRetries(tx *txn.Tx) {
	for _, row := range restore.RetriesIn(r.witnesses.evidence) {
		x := tx.Execution(row.Execution)
		if x == nil && row.About != "" { // the execution has left the history, but its booking may remain
			x, _ = repairs.LastRunOfBooking(tx, &orrerypb.Repair{Job: row.Job, Booking: row.About})
		}
		if x == nil || x.Id != row.Execution || !facts.IsFailure(x.Outcome) || x.RepairedBy != 0 ||
			tx.Job(x.Uid).Deleted {
			continue
		}
		switch key, b := bookings.OfRun(tx, x); {
		case key == "":
			r.report.addExecution(restore.Drop, x.ExecutionRecord, restore.Retried)
			life.Close(tx, chains.NewRepair(tx, x), execution.OutcomeLost, execution.ReasonRestored)
		case b != nil:
			r.doubtRetry(tx, chains.NewRepair(tx, x))
		}
	}
}

// attachBooking makes x the latest run of its booking, if x is the retry of a booking that only the archive knows to have
// failed. seen is the archive's record of x.
func (r *restorer) attachBooking(tx *txn.Tx, x *txn.Execution, seen *orrerypb.ExecutionRecord) {
	key, known := seen.RepairsBooking, restore.JobsIn(r.witnesses.evidence)[seen.Uid]
	if known == nil || known.Bookings[key] == nil || known.Bookings[key].Execution > seen.Id {
		return
	}
	former := load.Booking(tx.KV, x.Uid, key)
	if bookings.IsWaiting(former) || (former == nil && starts.MakeSpaceForBooking(tx)) {
		b := withRequest(known.Bookings[key], restore.AcceptedBooking(r.witnesses.evidence, seen.Uid, key))
		x.RepairsBooking = key
		bookings.Reopen(tx, key, b, x)
	}
}

// doubtRetry cancels the retry of a booking whose end no witness knows, and lets the booking wait again.
func (r *restorer) doubtRetry(tx *txn.Tx, repair *txn.Execution) {
	key, b := bookings.OfRun(tx, repair)
	id := bookingID{repair.Uid, key}
	life.StopAttempts(tx, repair, execution.ReasonRestored)
	resetBooking(tx, tx.Job(id.uid), key, b, repair.ExecutionRecord)
	r.notes.fates[id] = retried
	r.notes.retried = append(r.notes.retried, id)
}

// comesBack reports whether the backup or the archive has a waiting booking of a job with that key.
func (r *restorer) comesBack(tx *txn.Tx, j *txn.Job, key string) bool {
	accepted := restore.AcceptedBooking(r.witnesses.evidence, j.Uid, key)
	return bookings.IsWaiting(load.Booking(tx.KV, j.Uid, key)) || bookings.IsWaiting(accepted.GetBooking())
}
