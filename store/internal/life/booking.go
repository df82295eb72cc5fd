package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StartBookings turns up to limit due bookings of a job into executions, and reports whether there was one.
// Bookings past the start deadline need no room, as they are skipped.
func StartBookings(tx *txn.Tx, j *txn.Job, limit uint32) (some bool) {
	for ; limit > 0 && facts.IsEnabled(j.JobState) &&
		(facts.IsDue(j.BookedNs, tx.At) || (j.BookedNs != 0 && tx.Knob("book-early"))); limit-- {
		late := j.Def.Job.StartDeadline > 0 && tx.At > facts.AddCapped(j.BookedNs, int64(j.Def.Job.StartDeadline))
		if !late && !txn.HasRoomForBooking(j.JobState, j.Def) && !tx.Knob("book-without-room") {
			break
		}
		_, key := load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
		b, x := load.Booking(tx.KV, j.Uid, key), tx.NewExecution(j, orrery.CauseBooking)
		x.Booking = key
		x.DueNs = b.AtNs
		x.Date = b.Date
		x.Given = b.Values
		x.Source = b.Source
		x.Author = b.Author
		owed.Mark(tx, j, x)
		bookings.PlaceRun(tx, j, x, b)
		chains.ContinueRun(tx, x, b)
		b.Execution = x.Id
		b.Values = nil
		some = true
		bookings.Set(tx, j, key, b)
		switch {
		case late:
			tx.EmitCreated(x)
			SkipLate(tx, x)
		case IsOver(tx, j):
			tx.EmitCreated(x)
			Skip(tx, x, orrery.ReasonOver, 0)
		default:
			Admit(tx, j, x, nil)
		}
	}
	return some
}

// startBookingFirst gives a job's room to a booking that is due, before the next run of a backfill takes it. It reports
// whether there was one.
func startBookingFirst(tx *txn.Tx, j *txn.Job) bool {
	if !tx.Has(feature.Holds) || tx.Meta.Paused || IsPaused(tx, j) || j.JustPaused {
		return false
	}
	return StartBookings(tx, j, 1)
}
