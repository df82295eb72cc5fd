package owed

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// trackSuccess removes the undone records whose work the successful execution x has done, and ends the job's lateness
// if x makes up for it. It returns true if the lateness has ended, or a removed record was left by one of the job's
// own runs.
func trackSuccess(tx *txn.Tx, j *txn.Job, x *txn.Execution) (settled bool) {
	for _, u := range affectedRecords(tx, j, x) {
		if !doesWork(x, u) {
			continue
		}
		settled = settled || u.Behind == 0
		RemoveUndone(tx, j, WorkKeyOf(u))
		handOnToJoins(tx, j, u, len(x.Parents) > 0)
	}
	if j.Late != nil && endsLateness(tx, j, x) {
		j.Late = nil
		settled = true
	}
	if x.Subject == 0 {
		j.DoneDate = max(j.DoneDate, x.Date)
	}
	if tx.Knob("any-success-settles") {
		ClearUndone(tx, j)
	}
	return settled
}

// doesWork reports whether a success of x does the work of the undone record u. Owed work needs a repair, or a run for
// the same date and subject. Other work is also done by any later regular run.
func doesWork(x *txn.Execution, u *orrerypb.Undone) bool {
	switch {
	case continuesWork(x, u):
		return true
	case facts.IsReopened(x.ExecutionRecord) && u.Execution > x.Id: // x began before the run that left the record
		return false
	case u.Former: // the record predates version 8, so its subject is unknown
		return x.Backfill == 0
	case x.Date == u.Date && (x.Subject == u.Subject || correctedSubject(x) == u.Subject):
		return true
	case u.Owed, x.Subject != 0, x.OwnDate:
		return false
	}
	// Scheduled runs are compared by id, because a later run can have an earlier date after the time steps back.
	isNextDue := orrery.CauseKind(x.Cause) == orrery.CauseScheduled && x.Id > u.Execution
	return isNextDue || x.Date > u.Date || x.Date == 0
}

// endsLateness reports whether the success of x ends the lateness of a job that has missed its finish_by. x must be
// for the late date, or for a later date that no person or backfill chose. In both cases the late date must no longer
// be owed. j.Late must not be nil.
func endsLateness(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	date := j.Late.Date
	return (x.Date == date || (x.Date > date && !x.OwnDate)) && !owesDate(tx, j, date)
}

// owesDate reports whether one of the job's own runs has left the regular work (subject 0) for a date undone.
func owesDate(tx *txn.Tx, j *txn.Job, date int32) bool {
	u := load.Undone(tx.KV, j.Uid, WorkKey(date, 0))
	return u != nil && u.Behind == 0
}
