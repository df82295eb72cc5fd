package bookings

import (
	"cmp"
	"math"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// BookingIndexKey returns the index key of a booking, or "" while its execution is open.
func BookingIndexKey(uid uint64, key string, b *orrerypb.Booking) string {
	switch {
	case b.Outcome != 0:
		return records.DoneBookings.Key(uid, b.AtNs, key)
	case b.Execution != 0:
		return ""
	case b.Held:
		return records.HeldBookings.Key(uid, b.AtNs, key)
	}
	return records.WaitingBookings.Key(uid, b.AtNs, key)
}

// Set replaces a booking, with its index keys and counters. nil deletes it.
func Set(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	count := func(b *orrerypb.Booking, value string, by uint64) {
		tx.Meta.BookingBytes += by * txn.BookingSize(key, value)
		if IsWaiting(b) {
			j.Bookings += by
		} else if b.Outcome != 0 {
			j.BookingsDone += by
		}
		if b.Held {
			j.BookingsHeld += by
		}
		if listsAsFailed(tx, b) {
			j.BookingsFailed += by
		}
	}
	row := records.Bookings.Key(j.Uid, key)
	if value, had := tx.KV.Get(row); had {
		former := load.Booking(tx.KV, j.Uid, key)
		tx.KV.Del(BookingIndexKey(j.Uid, key, former))
		tx.KV.Del(row)
		if listsAsFailed(tx, former) {
			tx.KV.Del(FailedKey(j.Uid, key, former))
		}
		count(former, value, math.MaxUint64) // minus one
	}
	if b != nil {
		value := records.Encode(b)
		tx.KV.Put(row, value)
		if BookingIndexKey(j.Uid, key, b) != "" {
			tx.KV.Put(BookingIndexKey(j.Uid, key, b), "")
		}
		if listsAsFailed(tx, b) {
			tx.KV.Put(FailedKey(j.Uid, key, b), "")
		}
		count(b, value, 1)
	}
	j.BookedNs, _ = load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
	tx.SaveJob(j)
}

// Drop forgets a job's oldest done booking or, if there is none, its first waiting or held one.
func Drop(tx *txn.Tx, j *txn.Job) {
	_, done := load.FirstBooking(tx.KV, records.DoneBookings, j.Uid)
	_, waiting := load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
	_, held := load.FirstBooking(tx.KV, records.HeldBookings, j.Uid)
	owed.CountForgotten(tx, j, done)
	Set(tx, j, cmp.Or(done, waiting, held), nil)
	tx.MarkBookings(j)
	tx.DropJobIfUnused(j)
}
