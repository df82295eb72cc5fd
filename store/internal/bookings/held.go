package bookings

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Release turns the held booking b into an ordinary waiting booking. If b was due before now (in Unix nanoseconds), it
// becomes due at now, so that the time for which it was held does not count against its start deadline.
func Release(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking, now int64) {
	b.AtNs = max(b.AtNs, now)
	endHold(tx, j, key, b)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.Booked, Name: key, DueNs: b.AtNs})
	unacknowledgeHeld(j)
}

// Discard ends a booking that has not started as cancelled, and drops its values and body. The record stays, so that a
// request with the same key runs nothing.
func Discard(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	b.AtNs = tx.At
	b.Outcome = uint32(execution.OutcomeCancelled)
	b.Reason = string(execution.ReasonUser)
	b.Values = nil
	b.Body = nil
	if x := tx.Execution(owed.DoubtOfBooking(tx, j, key, b).GetExecution()); x != nil {
		x.Dismissed = true
		tx.SaveExecution(x)
	}
	endHold(tx, j, key, b)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.BookingCancelled, Name: key})
	unacknowledgeHeld(j)
}

// endHold stores a booking about which a person has decided, and takes it off the list of work left to do.
func endHold(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	b.Held = false
	b.AwaitsArchive = false
	b.PredatesRestore = false
	Set(tx, j, key, b)
	history.ArchiveBooking(tx, j, key, b)
	if owed.DoubtOfBooking(tx, j, key, b) != nil {
		owed.EndDoubtOfBooking(tx, j, key, b)
		history.Trim(tx, j)
	}
}
