package starts

import (
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MakeSpaceForBooking drops done bookings, from the jobs that have the most, until another booking fits.
func MakeSpaceForBooking(tx *txn.Tx) bool {
	for tx.KV.Count(records.Bookings.Prefix) >= tx.State.MaxBookings || tx.Meta.BookingBytes >= txn.BookingBytesKept {
		uid, some := limits.JobWithMostDoneBookings(tx)
		if !some {
			return false
		}
		if j := tx.Job(uid); j.BookingsDone > 0 {
			bookings.DropOldest(tx, j)
		} else {
			tx.MarkBookings(j)
		}
	}
	return true
}
