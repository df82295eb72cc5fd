package owed

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The work keys (see [WorkKeyOf]) of the two undone records that a job has for all its runs that are not owed.
const (
	sharedFailure = "failure"
	SharedMiss    = "miss"
)

// WorkKey returns the name, within a job, of the undone record for a piece of owed work. The names for one date, and
// within those the names for one subject, have a common prefix.
func WorkKey(k work.Key) string {
	name := datePrefix(k.Date) + records.Number(k.Subject)
	if k == k.OfDate() {
		return name
	}
	return name + records.Number(uint64(k.Occurrence)) + records.Number(k.Origin)
}

func datePrefix(date int32) string { return records.Number(uint64(date)) }

// undoneWithPrefix returns the records of a job whose names have the given prefix, in the order of their names.
func undoneWithPrefix(t *kv.Tx, j *orrerypb.JobState, prefix string) (all []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	for _, r := range load.Records(t, records.Undone.Key(j.Uid, prefix)) {
		u := &orrerypb.Undone{}
		records.Decode(r.Value, u)
		all = append(all, u)
	}
	return all
}

// undoneLike returns a job's owed records for the date of x that have its subject or the given input, in the order of
// their names. It decodes no others, since a job can owe a thousand customers for one date.
func undoneLike(t *kv.Tx, j *orrerypb.JobState, x *txn.Execution, input uint64) (all []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	t.Scan(records.Undone.Key(j.Uid, datePrefix(x.Date)), "", func(_, value string) bool {
		if peek.Number(value, field.UndoneSubject) == x.Subject || peek.Number(value, field.UndoneInput) == input {
			u := &orrerypb.Undone{}
			records.Decode(value, u)
			all = append(all, u)
		}
		return true
	})
	return all
}

// OwnUndone returns the first record that one of a job's own runs has left for the date and the subject of k, whatever
// its due time or chain. It returns nil if there is none.
func OwnUndone(t *kv.Tx, j *orrerypb.JobState, k work.Key) (found *orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	t.Scan(records.Undone.Key(j.Uid, WorkKey(k.OfDate())), "", func(_, value string) bool {
		u := &orrerypb.Undone{}
		records.Decode(value, u)
		if u.Behind == 0 {
			found = u
		}
		return found == nil
	})
	return found
}

// WorkKeyOf returns the key of an undone record within its job: its [WorkKey] if the work is owed, and otherwise the
// key of the shared record for misses or for failures. The key of a boot's record also stands for its member.
func WorkKeyOf(u *orrerypb.Undone) string {
	if IsOfBoot(u) {
		return pick.If(u.Owed, WorkKey(work.KeyOf(u)), sharedFailure) + bootSuffix(u)
	}
	if u.Owed {
		return WorkKey(work.KeyOf(u))
	}
	return pick.If(u.Missed, SharedMiss, sharedFailure)
}

// sharedRecords returns the records of a job for work that is not owed: those for failures and boots, and then that
// for misses.
func sharedRecords(t *kv.Tx, j *orrerypb.JobState) []*orrerypb.Undone {
	all := undoneWithPrefix(t, j, sharedFailure)
	if u := load.Undone(t, j.Uid, SharedMiss); u != nil {
		all = append(all, u)
	}
	return all
}

// UndoneAgeKey returns the key of an undone record in [records.UndoneAges], the index that orders the records of the
// job uid by the end of their latest runs.
func UndoneAgeKey(uid uint64, u *orrerypb.Undone) string {
	return records.UndoneAges.Key(uid, u.AtNs, WorkKeyOf(u))
}

// AllUndone returns the stored undone records of a job, newest first.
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

// PutUndone stores an undone record, replacing any record of the job for the same work. It does not enforce the limit
// on the number of records.
func PutUndone(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	RemoveUndone(tx, j, WorkKeyOf(u))
	tx.KV.Put(records.Undone.Key(j.Uid, WorkKeyOf(u)), records.Encode(u))
	tx.KV.Put(UndoneAgeKey(j.Uid, u), "")
	j.Undone++
	tx.SaveJob(j)
	setKeptForRepair(tx, u, true)
}

// RemoveUndone deletes the job's undone record with the given work key, if there is one. The record's execution is
// then no longer protected from the history's limit, so the caller should trim the history.
func RemoveUndone(tx *txn.Tx, j *txn.Job, name string) {
	u := load.Undone(tx.KV, j.Uid, name)
	if u == nil {
		return
	}
	tx.KV.Del(records.Undone.Key(j.Uid, name))
	tx.KV.Del(UndoneAgeKey(j.Uid, u))
	j.Undone--
	tx.SaveJob(j)
	setKeptForRepair(tx, u, false)
}

// ClearUndone deletes all undone records of a job, and resets its count of records that were dropped for lack of room.
// The caller saves the job.
func ClearUndone(tx *txn.Tx, j *txn.Job) {
	for _, u := range AllUndone(tx.KV, j.JobState) {
		RemoveUndone(tx, j, WorkKeyOf(u))
	}
	j.UndoneDropped = 0
	j.UndoneDroppedNs = 0
}

// setKeptForRepair sets whether the execution of an undone record stays beyond the limit of its job's history, so that
// a user can still retry it. Only owed runs are kept. The run of a booking is not, because a booking can be retried
// without its run, unless a restore holds it.
func setKeptForRepair(tx *txn.Tx, u *orrerypb.Undone, keep bool) {
	x := tx.Execution(u.Execution)
	if x == nil || !x.Owed {
		return
	}
	if facts.BookingKeyOf(x.ExecutionRecord) == "" || u.Reason == string(execution.ReasonRestored) {
		x.Undone = keep
		tx.SaveExecution(x)
	}
}

// RemoveUndoneOf deletes the undone record that names the execution x, if there is one.
func RemoveUndoneOf(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	for _, u := range affectedRecords(tx, j, x) {
		if u.Execution == x.Id {
			RemoveUndone(tx, j, WorkKeyOf(u))
		}
	}
}

// HasRoom reports whether a job is below its limit of undone records. The limit is lower while the cluster as a whole
// has very many.
func HasRoom(tx *txn.Tx, j *txn.Job) bool {
	crowded := tx.KV.Count(records.Undone.Prefix) >= attention.CrowdedUndone
	return j.Undone < pick.If[uint64](crowded, attention.FewUndone, attention.MaxUndone)
}

// makeRoomForUndone drops a job's oldest undone record if the job is at its limit.
func makeRoomForUndone(tx *txn.Tx, j *txn.Job) {
	if HasRoom(tx, j) {
		return
	}
	_, _, oldest := records.UndoneAges.Split(records.FirstKey(tx.KV, records.UndoneAges.Of(j.Uid)))
	// If the oldest undone record belongs to a failed or held booking, it does not count as dropped yet, because the
	// booking itself still shows it. CountForgottenBooking counts a failure when its booking is deleted too.
	if u := load.Undone(tx.KV, j.Uid, oldest); !IsFailedBooking(tx.KV, j.Uid, u) && !IsHeldBooking(tx.KV, j.Uid, u) {
		countDropped(tx, j)
	}
	RemoveUndone(tx, j, oldest)
}

// countDropped counts a piece of undone work that the job can no longer list, so that users at least see how many are
// missing.
func countDropped(tx *txn.Tx, j *txn.Job) {
	j.UndoneDropped++
	j.UndoneDroppedNs = tx.At
}

// CountForgottenBooking is called before the booking with the given key is deleted. If the booking has failed and has
// no undone record, the last trace of the failure is about to vanish, so the job counts it as dropped work. The caller
// saves the job.
func CountForgottenBooking(tx *txn.Tx, j *txn.Job, key string) {
	if j.Deleted || j.BookingsFailed == 0 {
		return
	}
	b := load.Booking(tx.KV, j.Uid, key)
	if HasOpenFailure(b) && load.Undone(tx.KV, j.Uid, WorkKey(work.Key{Date: b.Date, Subject: bookingSubject(key)})) == nil {
		countDropped(tx, j)
	}
}

// IsFailedBooking reports whether an undone record names the latest run of a booking of the job uid, and that booking
// [HasOpenFailure]. The record and the booking then describe the same failure.
func IsFailedBooking(t *kv.Tx, uid uint64, u *orrerypb.Undone) bool {
	if u.Booking == "" {
		return false
	}
	b := load.Booking(t, uid, u.Booking)
	return HasOpenFailure(b) && b.Execution == u.Execution
}

// HasOpenFailure reports whether a booking's run has failed or was lost, and nobody has dismissed the failure. b may
// be nil.
func HasOpenFailure(b *orrerypb.Booking) bool { return facts.IsFailure(b.GetOutcome()) && !b.Dismissed }

// ExecutionRecord returns the record of an execution as the transaction sees it, or nil if the state has no such
// execution.
func ExecutionRecord(tx *txn.Tx, id uint64) *orrerypb.ExecutionRecord {
	if x := tx.Execution(id); x != nil {
		return x.ExecutionRecord
	}
	return nil
}
