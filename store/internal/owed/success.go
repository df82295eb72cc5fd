package owed

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// trackSuccess removes the undone records whose work the successful execution x has done, and ends the job's lateness
// if x makes up for it.
func trackSuccess(tx *txn.Tx, j *txn.Job, x *txn.Execution, settled *Settled) {
	hasOwnRecord := false
	for _, u := range affectedRecords(tx, j, x) {
		if doesWork(x, u) && !lacksItems(tx, x, u) {
			hasOwnRecord = hasOwnRecord || u.Owed
			noteDone(tx, x, u)
			settle(tx, j, x, u, settled)
		}
	}
	if !hasOwnRecord {
		if u := recordByInput(tx, j, x); u != nil && !beganBefore(x, u) {
			noteDone(tx, x, u)
			settle(tx, j, x, u, settled)
		}
	}
	if j.Def.Job.LatestOnly {
		settleEarlier(tx, j, x, settled)
	}
	if j.Late != nil && endsLateness(tx, j, x) {
		j.Late = nil
		settled.Any = true
	}
	if x.Subject == 0 {
		j.DoneDate = max(j.DoneDate, x.Date)
	}
	if tx.Knob("any-success-settles") {
		ClearUndone(tx, j)
	}
}

// noteDone records in the execution of the undone record u that x has done its work. That fact outlives the record, and
// lasts as long as the execution can be retried. Tuesday's backup only makes Monday's needless, which is not noted.
func noteDone(tx *txn.Tx, x *txn.Execution, u *orrerypb.Undone) {
	old := tx.Execution(u.Execution)
	if old != nil && old.Date == x.Date && !continuesWork(x, u) {
		old.DoneBy = x.Id
		tx.SaveExecution(old)
	}
}

// settle removes the undone record u, whose work x has done or made needless.
func settle(tx *txn.Tx, j *txn.Job, x *txn.Execution, u *orrerypb.Undone, settled *Settled) {
	settled.Any = settled.Any || u.Behind == 0
	isBooking := IsFailedBooking(tx.KV, j.Uid, u) || IsHeldBooking(tx.KV, j.Uid, u)
	if u.Subject != x.Subject && isBooking {
		settled.Bookings = append(settled.Bookings, u.Booking)
	}
	RemoveUndone(tx, j, WorkKeyOf(u))
	handOnToJoins(tx, j, u, len(x.Parents) > 0)
}

// recordByInput returns the oldest record of x's date whose work has another key, but is what a person has just asked
// for with x. An example is `job run load -p file=a.csv`, after the run that got this file from its parent has failed.
// The result is nil if there is no such record.
func recordByInput(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.Undone {
	if j.Undone == 0 || items.HasRows(x.ExecutionRecord) || !isAskedFor(tx, x) {
		return nil
	}
	return oldestWithInput(tx.KV, j.JobState, x)
}

// oldestWithInput returns the job's oldest record for which [hasSameInput] is true, or nil.
func oldestWithInput(t *kv.Tx, j *orrerypb.JobState, x *txn.Execution) (oldest *orrerypb.Undone) {
	input := inputOf(x)
	for _, u := range undoneLike(t, j, x, input) {
		if hasSameInput(x, input, u) && (oldest == nil || u.SinceNs < oldest.SinceNs) {
			oldest = u
		}
	}
	return oldest
}

// retriesOtherWork reports whether the failed execution x was a person's attempt at work that is listed under another
// key, such as that of a booking. It then leaves no record of its own, or following the advice for both would do the
// work twice.
func retriesOtherWork(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if len(x.Parents) > 0 || x.Subject == 0 || load.Undone(tx.KV, j.Uid, WorkKey(work.KeyOf(x))) != nil {
		return false
	}
	u := recordByInput(tx, j, x)
	return u != nil && u.Behind == 0
}

// hasSameInput reports whether the command of x, whose [inputOf] is input, sees what the command for the owed work u
// would see. The values of the chain's first run must agree too, unless x is such a run, or u is for a booking.
func hasSameInput(x *txn.Execution, input uint64, u *orrerypb.Undone) bool {
	switch {
	case x.Date != u.Date, u.Occurrence != 0 && u.Occurrence != x.Occurrence, x.PartOfList, IsOfBoot(u):
		return false
	case u.Subject == x.Subject:
		return input == u.Input || u.Behind != 0
	}
	return x.Subject != 0 && input != 0 && input == u.Input && (len(x.Parents) == 0 || u.Booking != "")
}

// isAskedFor reports whether a person has started the chain of x, by a manual run or a backfill. Two due times or two
// bookings are different work even if their values are equal.
func isAskedFor(tx *txn.Tx, x *txn.Execution) bool {
	return work.IsStartedByHand(ExecutionRecord(tx, x.Root))
}

// settleEarlier removes the records of all runs from before the chain of x, for a job with latest_only. A success for
// an earlier date, or for only some items, removes none.
func settleEarlier(tx *txn.Tx, j *txn.Job, x *txn.Execution, settled *Settled) {
	if x.PartOfList || x.Completes {
		return
	}
	for _, u := range AllUndone(tx.KV, j.JobState) {
		last := cmp.Or(u.Execution, u.Behind)
		if cmp.Or(ExecutionRecord(tx, last).GetRoot(), last) < x.Root && u.Date <= x.Date {
			settle(tx, j, x, u, settled)
		}
	}
}

// doesWork reports whether a success of x does the work of the undone record u. Owed work needs a repair, or a run
// whose key covers it. Other work is also done by any later regular run.
func doesWork(x *txn.Execution, u *orrerypb.Undone) bool {
	switch {
	case continuesWork(x, u):
		return true
	case beganBefore(x, u):
		return false
	case IsOfBoot(u):
		return runsOnMemberOf(x.ExecutionRecord, u)
	case u.Former: // the record predates version 8, so its subject is unknown
		return x.Backfill == 0
	case work.KeyOf(x).Covers(work.KeyOf(u)):
		return true
	case work.KeyOf(u) == work.Key{Date: x.Date, Subject: correctedSubject(x)}:
		return true
	case u.Owed, x.Subject != 0, x.OwnDate:
		return false
	}
	// Scheduled runs are compared by id, because a later run can have an earlier date after the time steps back.
	isNextDue := execution.CauseKind(x.Cause) == execution.CauseScheduled && x.Id > u.Execution
	return isNextDue || x.Date > u.Date || x.Date == 0
}

// beganBefore reports whether x is a lost run that has come back, and is older than the run that left the record u.
func beganBefore(x *txn.Execution, u *orrerypb.Undone) bool {
	return facts.IsReopened(x.ExecutionRecord) && u.Execution > x.Id
}

// endsLateness reports whether the success of x ends the lateness of a job that has missed its finish_by. x must be
// for the late date, or for a later date that no person or backfill chose. In both cases the late date must no longer
// be owed. j.Late must not be nil.
func endsLateness(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	date := j.Late.Date
	return (x.Date == date || (x.Date > date && !x.OwnDate)) && !listsDate(tx, j, date)
}

// listsDate reports whether one of the job's own runs has left the regular work (subject 0) for a date undone.
func listsDate(tx *txn.Tx, j *txn.Job, date int32) bool {
	return OwnUndone(tx.KV, j.JobState, work.Key{Date: date}) != nil
}

// LeavesDateOwed reports whether the success x must not count as its job's outcome for the date. That is so if x had
// values of its own, such as one customer, while the date's regular work is undone.
func LeavesDateOwed(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	return x.Outcome == uint32(execution.OutcomeSucceeded) && x.Subject != 0 && listsDate(tx, j, x.Date)
}
