package owed

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Settled is what the end of an execution has taken off its job's list of undone work.
type Settled struct {
	Any      bool     // work that the job's own runs had left undone, or the job's lateness
	Bookings []string // the keys of failed or held bookings that another run has made needless; the caller dismisses them

	// Repaired has the executions whose items the run has done while they have a repair. The caller shortens those repairs.
	Repaired []*txn.Execution
}

// Track updates a job's undone records for an execution that has just closed. A success removes the records of the
// work that it has done. A failure, a miss or a dropped owed run adds or updates a record.
//
// Call Track after adding the execution to the history, and before trimming the history: Track decides which runs must
// be kept for a repair.
func Track(tx *txn.Tx, j *txn.Job, x *txn.Execution) (settled Settled) {
	if j.Deleted || facts.IsWithdrawn(x.ExecutionRecord) {
		return settled
	}
	settleItems(tx, j, x, &settled)
	since := leftOutSince(tx, j, x)
	settleMembers(tx, j, x)
	noteByHand(tx, j, x)
	if x.Outcome == uint32(execution.OutcomeSucceeded) {
		trackSuccess(tx, j, x, &settled)
		trackAwayMembers(tx, j, x, since)
		return settled
	}
	switch former := continuedRecord(tx, j, x); {
	case former != nil:
		advanceRecord(tx, j, x, former)
	case facts.IsReopened(x.ExecutionRecord):
		// The record from the execution's first end is gone: the work was done or dismissed meanwhile, or the record
		// now names a newer run. The second end must not bring the record back.
	case facts.IsFailure(x.Outcome) && retriesOtherWork(tx, j, x):
	case facts.IsFailure(x.Outcome), isMiss(tx, x), isDropped(tx, j, x), DropsDueTime(x, execution.Reason(x.Reason)):
		mergeRecord(tx, j, newRecord(tx, j, x))
	}
	settled.Any = false // only a success is a recovery
	return settled
}

// isMiss reports whether an execution has ended without running its work, and counts as missed even if it is not owed.
func isMiss(tx *txn.Tx, x *txn.Execution) bool {
	isInDoubt := x.Reason == string(execution.ReasonRestored)
	return x.Missed && (x.Outcome == uint32(execution.OutcomeSkipped) || isInDoubt)
}

// TrackSkippedDates adds an undone record for each date in a range of skipped due times, if its dates count. gap is
// the single execution that stands for the whole range. After an outage of three days, a daily job thus owes three
// dates. Dates that have succeeded or are already owed are left out, and so are jobs that run elsewhere.
func TrackSkippedDates(tx *txn.Tx, j *txn.Job, gap *txn.Execution, dates []int32) {
	if len(dates) == 0 || gap.Elsewhere {
		return
	}
	use := useOfDates(tx, j)
	dates = slices.DeleteFunc(slices.Clone(dates), func(date int32) bool { return !use.owes(tx, j, date) })
	if len(dates) == 0 {
		return
	}
	for _, date := range dates {
		u := newRecord(tx, j, gap)
		u.Owed = true
		u.Date = date
		if !IsDateSettled(tx, j, date) {
			mergeRecord(tx, j, u)
		}
	}
	history.Trim(tx, j)
}

// IsDateSettled reports whether a due time for a date can be skipped without a new record, because the job's regular work
// for that date has succeeded or is listed as undone already.
func IsDateSettled(tx *txn.Tx, j *txn.Job, date int32) bool {
	return hasSucceededOn(j.JobState, date) || listsDate(tx, j, date)
}

// hasSucceededOn reports whether a job's regular work for a date is known to be done: the date's latest outcome is a
// success, and a run without a subject has succeeded for that date or a later one. Jobs remember only recent dates.
func hasSucceededOn(j *orrerypb.JobState, date int32) bool {
	return date <= j.DoneDate && facts.EndOn(j.Ends, schedule.Date(date)) == execution.OutcomeSucceeded
}

// newRecord builds the undone record for the work of an execution, without storing it. For work with a subject, the
// record has the booking key and the values, so that users can recognize the work after the execution has left the
// history.
func newRecord(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.Undone {
	u := &orrerypb.Undone{
		Execution:  pick.If(x.Gone, j.LastSkip, x.Id), // a skip may have been merged into the previous skip's record
		Missed:     !facts.IsFailure(x.Outcome),
		Owed:       x.Owed,
		Date:       x.Date,
		Subject:    x.Subject,
		Occurrence: x.Occurrence,
		Origin:     x.Origin,
		Scope:      x.Scope,
		Chained:    len(x.Parents) > 0,
		SinceNs:    tx.At,
		AtNs:       tx.At,
		Reason:     x.Reason,
		Booking:    facts.BookingKeyOf(x.ExecutionRecord),
		Member:     bootedMember(tx, x),
	}
	if u.Missed {
		u.SinceNs = min(cmp.Or(x.DueNs, x.CreatedNs), tx.At)
	}
	if !isForSomeMembers(x) { // equal values do not make that the work of all members
		u.Input = inputOf(x)
	}
	if x.Subject == 0 {
		return u
	}
	u.Values = values.WithoutSecrets(x.Given)
	// The first run of a chain describes the work best, but its values must not leak into another scope.
	if root := tx.Execution(x.Root); u.Chained && root != nil && root.Scope == x.Scope {
		u.Booking = root.Booking
		u.Values = cmp.Or(u.Values, values.WithoutSecrets(root.Given))
	}
	return u
}

// mergeRecord stores an undone record. If the job already has a record for the same work, u replaces it and inherits
// the time since when the work is undone, unless u would hide a failure or a newer run.
func mergeRecord(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	if !u.Owed && !u.Missed {
		RemoveUndone(tx, j, SharedMiss) // a failure shows that the job has run since the miss
	}
	former := load.Undone(tx.KV, j.Uid, WorkKeyOf(u))
	switch {
	case former == nil:
		makeRoomForUndone(tx, j)
	case u.Missed && !former.Missed: // a miss must not hide a failure
		return
	case !u.Owed && u.Date < former.Date && isRepair(tx, u.Execution): // an old date's repair must not hide a newer run
		return
	default:
		u.SinceNs = former.SinceNs
		handOnToJoins(tx, j, former, u.Chained)
	}
	PutUndone(tx, j, u)
}

// isRepair reports whether the execution id is still in the state, and is the repair of another execution.
func isRepair(tx *txn.Tx, id uint64) bool {
	x := tx.Execution(id)
	return x != nil && x.Repairs != 0
}

// continuedRecord returns the undone record that names x, or names the execution that x repairs. It returns nil if
// there is none.
func continuedRecord(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.Undone {
	for _, u := range affectedRecords(tx, j, x) {
		if continuesWork(x, u) {
			return u
		}
	}
	return nil
}

// continuesWork reports whether the undone record u names x, or names the execution that x repairs.
func continuesWork(x *txn.Execution, u *orrerypb.Undone) bool {
	return u.Execution != 0 && (u.Execution == x.Id || u.Execution == x.Repairs)
}

// advanceRecord makes the undone record former name x, which has tried the same work again without success. x is a
// repair, or the record's own execution after it was reopened.
func advanceRecord(tx *txn.Tx, j *txn.Job, x *txn.Execution, former *orrerypb.Undone) {
	u := newRecord(tx, j, x)
	u.Missed = u.Missed && former.Missed
	u.SinceNs = former.SinceNs
	u.Booking = former.Booking
	u.Member = former.Member
	isCorrected := work.HasStarted(x.ExecutionRecord) && x.SharedGiven == nil && !u.Chained
	if !isCorrected || u.Values == nil {
		u.Values = cmp.Or(former.Values, u.Values)
	}
	RemoveUndone(tx, j, WorkKeyOf(former))
	mergeRecord(tx, j, u)
}

// affectedRecords returns the undone records that the end of an execution can affect by its key: those for the work that
// the key covers, and the job's shared records.
func affectedRecords(tx *txn.Tx, j *txn.Job, x *txn.Execution) (near []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	own := work.KeyOf(x)
	ofAnyChain := own
	ofAnyChain.Origin = 0
	add := func(key work.Key) {
		if u := load.Undone(tx.KV, j.Uid, WorkKey(key)); u != nil {
			near = append(near, u)
		}
	}
	for _, key := range slices.Compact([]work.Key{own, ofAnyChain, own.OfDate()}) {
		add(key)
		near = append(near, owedBoots(tx.KV, j.JobState, key)...)
	}
	near = append(near, sharedRecords(tx.KV, j.JobState)...)
	if other := correctedSubject(x); other != x.Subject {
		add(work.Key{Date: x.Date, Subject: other})
	}
	return near
}
