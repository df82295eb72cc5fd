package owed

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The names of the records that a job's runs share unless they are owed.
const (
	sharedFailure = "failure"
	SharedMiss    = "miss"
)

// OwedWork returns the name of the record for a date and a subject.
func OwedWork(date int32, subject uint64) string {
	return records.Number(uint64(date)) + records.Number(subject)
}

// WorkOf returns the name of a record among those of its job.
func WorkOf(u *orrerypb.Undone) string {
	if u.Owed {
		return OwedWork(u.Date, u.Subject)
	}
	return pick.If(u.Missed, SharedMiss, sharedFailure)
}

func UndoneAgeKey(uid uint64, u *orrerypb.Undone) string {
	return records.UndoneAges.Key(uid, u.AtNs, WorkOf(u))
}

// AllUndone returns the records of a job, newest first.
func AllUndone(t *kv.Tx, j *orrerypb.JobState) (all []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	load.ScanUndone(t, j.Uid, func(u *orrerypb.Undone) bool {
		all = append(all, u)
		return true
	})
	return all
}

// PutUndone stores a record in the place of that for the same work.
func PutUndone(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	RemoveUndone(tx, j, WorkOf(u))
	tx.KV.Put(records.Undone.Key(j.Uid, WorkOf(u)), records.Encode(u))
	tx.KV.Put(UndoneAgeKey(j.Uid, u), "")
	j.Undone++
	tx.SaveJob(j)
	keepForRepair(tx, u, true)
}

// RemoveUndone removes a record, if the job has it. The caller trims the job's history.
func RemoveUndone(tx *txn.Tx, j *txn.Job, work string) {
	u := load.Undone(tx.KV, j.Uid, work)
	if u == nil {
		return
	}
	tx.KV.Del(records.Undone.Key(j.Uid, work))
	tx.KV.Del(UndoneAgeKey(j.Uid, u))
	j.Undone--
	tx.SaveJob(j)
	keepForRepair(tx, u, false)
}

// ClearUndone removes all records of a job.
func ClearUndone(tx *txn.Tx, j *txn.Job) {
	for _, u := range AllUndone(tx.KV, j.JobState) {
		RemoveUndone(tx, j, WorkOf(u))
	}
	j.UndoneDropped = 0
	j.UndoneDroppedNs = 0
}

// keepForRepair sets whether an owed execution outlasts the limit of its job's history. A booking can be retried
// without its run.
func keepForRepair(tx *txn.Tx, u *orrerypb.Undone, keep bool) {
	if x := tx.Execution(u.Execution); x != nil && x.Owed && facts.BookingKeyOf(x.ExecutionRecord) == "" {
		x.Undone = keep
		tx.Save(x)
	}
}

// makeRoomForUndone drops the oldest record of a job that may have no more, and counts it.
func makeRoomForUndone(tx *txn.Tx, j *txn.Job) {
	crowded := tx.KV.Count(records.Undone.Prefix) >= attention.CrowdedUndone
	if j.Undone < pick.If[uint64](crowded, attention.FewUndone, attention.MaxUndone) {
		return
	}
	_, _, work := records.UndoneAges.Split(records.FirstKey(tx.KV, records.UndoneAges.Of(j.Uid)))
	if !IsFailedBooking(tx.KV, j.Uid, load.Undone(tx.KV, j.Uid, work)) { // which is listed until it is forgotten
		countDropped(tx, j)
	}
	RemoveUndone(tx, j, work)
}

func countDropped(tx *txn.Tx, j *txn.Job) {
	j.UndoneDropped++
	j.UndoneDroppedNs = tx.At
}

// CountForgotten counts a booking that is about to be forgotten, if it has failed and no record says so.
func CountForgotten(tx *txn.Tx, j *txn.Job, key string) {
	if !j.UndoneKnown || j.Deleted || j.BookingsFailed == 0 {
		return
	}
	b := load.Booking(tx.KV, j.Uid, key)
	if HasOpenFailure(b) && load.Undone(tx.KV, j.Uid, OwedWork(b.Date, bookingSubject(key))) == nil {
		countDropped(tx, j)
	}
}

// IsFailedBooking reports whether a record is about one of its job's failed bookings.
func IsFailedBooking(t *kv.Tx, uid uint64, u *orrerypb.Undone) bool {
	if u.Booking == "" {
		return false
	}
	b := load.Booking(t, uid, u.Booking)
	return HasOpenFailure(b) && b.Execution == u.Execution
}
