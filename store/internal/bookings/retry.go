package bookings

import (
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A booking follows the repairs of its run, so its state is that of the last one. It can be retried as long as its
// key is known, which is usually longer than the history keeps its execution.

// BookingOf returns the booking whose last run an execution is, or nil.
func BookingOf(tx *txn.Tx, x *txn.Execution) (key string, b *orrerypb.Booking) {
	if key = facts.BookingKeyOf(x.ExecutionRecord); key == "" {
		return "", nil
	}
	if b = load.Booking(tx.KV, x.Uid, key); b.GetExecution() != x.Id {
		return key, nil
	}
	return key, b
}

// RunOf returns the last run of a booking, or nil if the state does not have it. After a restore, its id
// may be another's.
func RunOf(tx *txn.Tx, j *txn.Job, key string, b *orrerypb.Booking) *txn.Execution {
	if x := tx.Execution(b.Execution); x != nil && x.Uid == j.Uid && facts.BookingKeyOf(x.ExecutionRecord) == key {
		return x
	}
	return nil
}

// FollowRepair opens the booking of an execution again, for its repair.
func FollowRepair(tx *txn.Tx, old, repair *txn.Execution) {
	if !tx.Has(feature.BookingRetries) {
		return
	}
	key, b := BookingOf(tx, old)
	repair.RepairsBooking = key
	if b == nil && key != "" {
		b = takeInterrupted(tx, old, key)
	}
	if b != nil {
		repair.Source = b.Source
		Reopen(tx, key, b, repair)
		ForgetHeld(tx.Job(old.Uid))
	}
}

// Reopen makes a booking that is done wait for the end of an open execution.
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

// listsAsFailed reports whether a booking belongs in the index of failed ones.
func listsAsFailed(tx *txn.Tx, b *orrerypb.Booking) bool {
	return owed.HasOpenFailure(b) && tx.Has(feature.BookingRetries)
}

func FailedKey(uid uint64, key string, b *orrerypb.Booking) string {
	return records.FailedBookings.Key(uid, b.AtNs, key)
}

// MigrateFailedBookings indexes the bookings that have failed under earlier versions.
func MigrateFailedBookings(tx *txn.Tx) {
	var rows []string
	tx.KV.Scan(records.Bookings.Prefix, "", func(row, value string) bool {
		if facts.IsFailure(uint32(peek.Number(value, field.BookingOutcome))) {
			rows = append(rows, row)
		}
		return true
	})
	for _, row := range rows {
		uid, key := records.Bookings.Split(row)
		j := tx.Job(uid)
		tx.KV.Put(FailedKey(j.Uid, key, load.Booking(tx.KV, j.Uid, key)), "")
		j.BookingsFailed++
		tx.SaveJob(j)
	}
}
