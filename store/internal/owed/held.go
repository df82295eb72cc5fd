package owed

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A booking that a restore holds has an undone record, like a booking that has failed. The record names the execution
// that the restore has ended, and so does the booking's field Continues.

// DoubtOfBooking returns the undone record that a restore has left for the booking b, or nil.
func DoubtOfBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) *orrerypb.Undone {
	u := load.Undone(tx.KV, j.Uid, WorkKey(work.Key{Date: b.Date, Subject: bookingSubject(key)}))
	if u.GetReason() != string(execution.ReasonRestored) || u.Chained {
		return nil
	}
	return u
}

// EndDoubtOfBooking removes the record that [DoubtOfBooking] returns, if there is one. The caller should trim the
// history.
func EndDoubtOfBooking(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) {
	if u := DoubtOfBooking(tx, j, key, b); u != nil {
		RemoveUndone(tx, j, WorkKeyOf(u))
	}
}

// IsHeldBooking reports whether an undone record of the job uid is that of a booking which a restore holds.
func IsHeldBooking(t *kv.Tx, uid uint64, u *orrerypb.Undone) bool {
	if u.Booking == "" {
		return false
	}
	b := load.Booking(t, uid, u.Booking)
	return b.GetHeld() && b.Continues == u.Execution
}
