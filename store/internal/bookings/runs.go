package bookings

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// When the run of a booking is repaired, the booking points to the repair, so a booking always shows the state of its
// latest run. A booking can be retried as long as its record exists, which is usually longer than the history keeps
// the run.

// OfRun returns the key of the booking that an execution runs for, or "" if there is none. b is that booking if it
// still exists and x is its latest run, and otherwise nil.
func OfRun(tx *txn.Tx, x *txn.Execution) (key string, b *orrerypb.Booking) {
	if key = facts.BookingKeyOf(x.ExecutionRecord); key == "" {
		return "", nil
	}
	if b = load.Booking(tx.KV, x.Uid, key); b.GetExecution() != x.Id {
		return key, nil
	}
	return key, b
}

// LatestRun returns the latest execution of a booking, or nil if the state does not have it. It verifies the
// execution's job and key, because after a restore the stored id may belong to an unrelated execution.
func LatestRun(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) *txn.Execution {
	if x := tx.Execution(b.Execution); x != nil && x.Uid == j.Uid && facts.BookingKeyOf(x.ExecutionRecord) == key {
		return x
	}
	return nil
}

// PlaceRun directs the new execution of a booking to the member that found the booking's file. A job that targets all
// members runs on that member only. Any other job prefers that member, and may use the others that have seen the file.
// A booking without a member restricts nothing. The caller saves the execution.
func PlaceRun(tx *txn.Tx, j *txn.Job, x *txn.Execution, b *orrerypb.Booking) {
	if b.Member != "" && j.Def.Job.Placement(tx.State.Config()).Targets == placement.TargetsAll {
		x.Members = []string{b.Member} // each member has a folder of its own
	} else {
		x.Prefers = b.Member
		x.SeenBy = b.SeenBy
	}
}

// End marks the booking of a closed execution as done, with the execution's outcome. A success discards the body of
// the call or message. After any other outcome, the booking keeps the due time, values and scope that a retry needs.
// End does nothing unless x is the latest run of a booking.
func End(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	key, b := OfRun(tx, x)
	if b == nil {
		return
	}
	b.AtNs = tx.At
	b.Outcome = x.Outcome
	b.Reason = x.Reason
	if x.Outcome == uint32(execution.OutcomeSucceeded) {
		b.Body = nil
	} else {
		b.DueNs = x.DueNs
		b.Values = x.Given
		b.Scope = x.Scope
	}
	Set(tx, j, key, b)
}

// FollowRepair makes repair the latest run of the booking that old ran for, if there is such a booking. If a restore
// has interrupted old and holds the booking, the repair ends the hold. The caller saves repair.
func FollowRepair(tx *txn.Tx, old, repair *txn.Execution) {
	key, b := OfRun(tx, old)
	repair.RepairsBooking = key
	if b == nil && key != "" {
		b = takeInterrupted(tx, old, key)
	}
	if b != nil {
		repair.Source = b.Source
		Reopen(tx, key, b, repair)
		unacknowledgeHeld(tx.Job(old.Uid))
	}
}

// Reopen makes x the current run of a booking, clears the outcome and the data for a retry that [End] has stored, and
// saves the booking.
func Reopen(tx *txn.Tx, key string, b *orrerypb.Booking, x *txn.Execution) {
	b.Execution = x.Id
	b.Outcome = 0
	b.Dismissed = false
	b.Reason = ""
	b.DueNs = 0
	b.Values = nil
	b.Scope = ""
	Set(tx, tx.Job(x.Uid), key, b)
}

// takeInterrupted returns the booking that a restore has left in place of the interrupted run x, or nil. The booking
// may be waiting or already discarded. It is returned without its hold and without its link to x, and the caller
// stores it.
func takeInterrupted(tx *txn.Tx, x *txn.Execution, key string) *orrerypb.Booking {
	b := load.Booking(tx.KV, x.Uid, key)
	if b.GetContinues() != x.Id {
		return nil
	}
	b.Held = false
	b.AwaitsArchive = false
	b.PredatesRestore = false
	b.Continues = 0
	return b
}

// unacknowledgeHeld withdraws the acknowledgement of a job's held bookings once no booking is held, so that the next
// held booking is noticed. The caller saves the job.
func unacknowledgeHeld(j *txn.Job) {
	alerts.Unacknowledge(j, func(kind attention.Kind) bool { return kind == attention.Held && j.BookingsHeld == 0 })
}

// Supersede records that the execution with the id by, a later run of the same booking, has taken over the work of
// old. old then counts as repaired, and cannot be retried.
func Supersede(tx *txn.Tx, old *txn.Execution, by uint64) {
	old.RepairedBy = by
	tx.SaveExecution(old)
	history.ForgetBroken(tx, old)
}
