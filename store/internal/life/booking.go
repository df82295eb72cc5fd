package life

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StartBookings turns up to limit due bookings of an enabled job into executions, earliest first, and reports whether
// it has created any. It stops when the job has no room for another execution; see [txn.HasRoomForBooking]. A booking
// past the job's start_deadline needs no room, because its execution is skipped at once.
func StartBookings(tx *txn.Tx, j *txn.Job, limit uint32) (started bool) {
	for ; limit > 0 && facts.IsEnabled(j.JobState) &&
		(facts.IsDue(j.BookedNs, tx.At) || (j.BookedNs != 0 && tx.Knob("book-early"))); limit-- {
		late := j.Def.Job.StartDeadline > 0 && tx.At > facts.AddCapped(j.BookedNs, int64(j.Def.Job.StartDeadline))
		if !late && !txn.HasRoomForBooking(j.JobState, j.Def) && !tx.Knob("book-without-room") {
			break
		}
		_, key := load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
		b := load.Booking(tx.KV, j.Uid, key)
		x := newBookedRun(tx, j, key, b)
		chains.ContinueInterrupted(tx, x, b)
		b.Execution = x.Id
		b.Values = nil
		started = true
		bookings.Set(tx, j, key, b)
		switch {
		case late:
			tx.EmitCreated(x)
			SkipLate(tx, x)
		case IsOver(tx, j):
			tx.EmitCreated(x)
			Skip(tx, x, execution.ReasonOver, 0)
		default:
			Admit(tx, j, x, nil)
		}
	}
	return started
}

// newBookedRun returns a new execution for the waiting booking b. The caller must admit or close it.
func newBookedRun(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) *txn.Execution {
	x := tx.NewExecution(j, execution.CauseBooking)
	x.Booking = key
	x.DueNs = b.AtNs
	x.Date = b.Date
	x.Given = b.Values
	x.Source = b.Source
	x.Author = b.Author
	owed.Mark(tx, j, x)
	bookings.PlaceRun(tx, j, x, b)
	return x
}

// startBookingFirst starts one due booking of a job that is not paused, and reports whether it did. It is called before
// a backfill takes the job's turn, so that a long backfill does not starve bookings.
func startBookingFirst(tx *txn.Tx, j *txn.Job) bool {
	if tx.Meta.Paused || IsPaused(tx, j) || j.JustPaused {
		return false
	}
	return StartBookings(tx, j, 1)
}
