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

// Set stores the booking of a job under a key, or deletes the booking if b is nil. It updates the indices and the
// counters of the job and the cluster, and saves the job.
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
		tx.KV.Del(IndexKey(j.Uid, key, former))
		tx.KV.Del(row)
		if listsAsFailed(tx, former) {
			tx.KV.Del(FailedKey(j.Uid, key, former))
		}
		if former.OtherKey != "" {
			tx.KV.Del(OtherKeyRow(j.Uid, key, former.OtherKey))
		}
		count(former, value, math.MaxUint64) // adding this wraps around, and so subtracts one
	}
	if b != nil {
		value := records.Encode(b)
		tx.KV.Put(row, value)
		if IndexKey(j.Uid, key, b) != "" {
			tx.KV.Put(IndexKey(j.Uid, key, b), "")
		}
		if listsAsFailed(tx, b) {
			tx.KV.Put(FailedKey(j.Uid, key, b), "")
		}
		if b.OtherKey != "" {
			tx.KV.Put(OtherKeyRow(j.Uid, key, b.OtherKey), "")
		}
		count(b, value, 1)
	}
	j.BookedNs, _ = load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
	tx.SaveJob(j)
}

// DropOldest deletes the job's oldest done booking. If no booking is done, it deletes the first waiting booking, or
// else the first held one, which is how a deleted job loses its bookings. The record of a deleted job is removed too
// once nothing refers to it.
func DropOldest(tx *txn.Tx, j *txn.Job) {
	_, done := load.FirstBooking(tx.KV, records.DoneBookings, j.Uid)
	_, waiting := load.FirstBooking(tx.KV, records.WaitingBookings, j.Uid)
	_, held := load.FirstBooking(tx.KV, records.HeldBookings, j.Uid)
	owed.CountForgottenBooking(tx, j, done)
	Set(tx, j, cmp.Or(done, waiting, held), nil)
	tx.ReindexBookings(j)
	tx.DropJobIfUnused(j)
}

// IsWaiting reports whether a booking has neither an execution nor an outcome yet. Held bookings count as waiting. It
// returns false for nil.
func IsWaiting(b *orrerypb.Booking) bool { return b != nil && b.Execution == 0 && b.Outcome == 0 }

// IndexKey returns the key of a booking in the index of done, held or waiting bookings. It returns "" while the
// booking's execution is open, because no index lists such a booking.
func IndexKey(uid uint64, key string, b *orrerypb.Booking) string {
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

// FailedKey returns the key of a booking in [records.FailedBookings]. A failed booking has this key in addition to its
// [IndexKey].
func FailedKey(uid uint64, key string, b *orrerypb.Booking) string {
	return records.FailedBookings.Key(uid, b.AtNs, key)
}

// OtherKeyRow returns the key of a file's booking in [records.OtherKeys].
func OtherKeyRow(uid uint64, key, otherKey string) string {
	return records.OtherKeys.Key(uid, otherKey+"/"+key)
}

// WithOtherKey returns the key of one of the job's bookings that have the given other key, or "".
func WithOtherKey(tx *txn.Tx, uid uint64, otherKey string) (key string) {
	prefix := OtherKeyRow(uid, "", otherKey)
	tx.KV.Scan(prefix, "", func(row, _ string) bool {
		key = row[len(prefix):]
		return false
	})
	return key
}

// listsAsFailed reports whether a booking belongs in [records.FailedBookings].
func listsAsFailed(tx *txn.Tx, b *orrerypb.Booking) bool {
	return owed.HasOpenFailure(b)
}

// Dismiss takes the failed or held booking with the given key off the list of undone work. The booking must exist. The
// caller saves the job.
func Dismiss(tx *txn.Tx, j *txn.Job, key string) {
	b := load.Booking(tx.KV, j.Uid, key)
	if b.Held {
		Discard(tx, j, key, b)
		return
	}
	b.Dismissed = true
	Set(tx, j, key, b)
}
