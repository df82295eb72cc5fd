package owed

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A run that fails, is missed or is dropped leaves its work undone. The job keeps a record of that, apart from its
// history, until the work is done or a person dismisses it. Each piece of owed work has its own record. All other runs
// share one for failures and one for misses, which the next regular success ends.

// Track updates the undone work of a job for an execution that has just ended. It reports whether that has done any.
func Track(tx *txn.Tx, j *txn.Job, x *txn.Execution) (settled bool) {
	if !tx.Has(feature.Owed) || j.Deleted || facts.IsWithdrawn(x.ExecutionRecord) {
		return false
	}
	if x.Outcome == uint32(orrery.OutcomeSucceeded) {
		settled = settleUndone(tx, j, x)
		leaveAwayUndone(tx, j, x)
		return settled
	}
	switch former := continuedUndone(tx, j, x); {
	case former != nil:
		followUndone(tx, j, x, former)
	case facts.IsReopened(x.ExecutionRecord): // its work was done or dismissed meanwhile, or a newer run stands for it
	case facts.IsFailure(x.Outcome), x.Missed && x.Outcome == uint32(orrery.OutcomeSkipped), isDropped(tx, j, x):
		leaveUndone(tx, j, undoneBy(tx, j, x))
	}
	return false
}

// isDropped reports whether an owed run has ended early, although nobody has let its work go.
func isDropped(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if !x.Owed || (x.Subject == 0 && !x.OwnDate && hasSucceededOn(j.JobState, x.Date)) {
		return false
	}
	switch orrery.Reason(x.Reason) {
	case orrery.ReasonOverlap, orrery.ReasonQueueFull, orrery.ReasonReplaced, orrery.ReasonPiledUp:
		return true
	case orrery.ReasonUnmet, orrery.ReasonUnapproved: // in a backfill, which reports no misses
		return true
	case orrery.ReasonUser: // to stop a run that hangs says nothing about its work; a backfill is cancelled as a whole
		return facts.HasStarted(x.ExecutionRecord) && x.Backfill == 0
	case orrery.ReasonDisabled: // a branch of a dated chain can be turned off
		return x.Subject != 0 || IsDated(tx, j)
	case orrery.ReasonEarly, orrery.ReasonOver: // a job owes no date outside its life, nor a second success if ephemeral
		return x.Subject != 0 && !j.Def.Job.Ephemeral
	case orrery.ReasonRestored: // a booking is held instead
		return facts.BookingKeyOf(x.ExecutionRecord) == ""
	}
	return false
}

// hasSucceededOn reports whether a job has done a recent date, other than by runs with values of their own.
func hasSucceededOn(j *orrerypb.JobState, date int32) bool {
	return date <= j.DoneDate && facts.EndOn(j.Ends, orrery.Date(date)) == orrery.OutcomeSucceeded
}

// undoneBy returns the record of what an execution has left undone.
func undoneBy(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.Undone {
	u := &orrerypb.Undone{
		Execution: pick.If(x.Gone, j.LastSkip, x.Id), // a skip may have extended the previous one
		Missed:    !facts.IsFailure(x.Outcome),
		Owed:      x.Owed,
		Date:      x.Date,
		Subject:   x.Subject,
		Scope:     x.Scope,
		Chained:   len(x.Parents) > 0,
		SinceNs:   tx.At,
		AtNs:      tx.At,
		Reason:    x.Reason,
		Booking:   facts.BookingKeyOf(x.ExecutionRecord),
	}
	if u.Missed {
		u.SinceNs = min(cmp.Or(x.DueNs, x.CreatedNs), tx.At)
	}
	if x.Subject == 0 {
		return u
	}
	u.Values = alerts.WithoutSecrets(x.Given)
	if root := tx.Execution(x.Root); u.Chained && root != nil && root.Scope == x.Scope {
		u.Booking = root.Booking
		u.Values = cmp.Or(u.Values, alerts.WithoutSecrets(root.Given))
	}
	return u
}

// leaveUndone stores a record, or merges it with that for the same work.
func leaveUndone(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	if !u.Owed && !u.Missed {
		RemoveUndone(tx, j, SharedMiss) // the job has run since
	}
	former := load.Undone(tx.KV, j.Uid, WorkOf(u))
	switch {
	case former == nil:
		makeRoomForUndone(tx, j)
	case u.Missed && !former.Missed: // the failure is what needs a repair
		return
	case !u.Owed && u.Date < former.Date && isRepair(tx, u.Execution): // likewise, the newer failure
		return
	default:
		u.SinceNs = former.SinceNs
		leaveChain(tx, j, former, u.Chained)
	}
	PutUndone(tx, j, u)
}

func isRepair(tx *txn.Tx, id uint64) bool {
	x := tx.Execution(id)
	return x != nil && x.Repairs != 0
}

// LeaveDatesUndone gives each date in a gap of due times its record, if the job's dates count.
func LeaveDatesUndone(tx *txn.Tx, j *txn.Job, gap *txn.Execution, dates []int32) {
	if len(dates) == 0 || gap.Elsewhere || !tx.Has(feature.Owed) || !IsDated(tx, j) {
		return
	}
	for _, date := range dates {
		u := undoneBy(tx, j, gap)
		u.Owed = true
		u.Date = date
		if !hasSucceededOn(j.JobState, date) && !owesDate(tx, j, date) {
			leaveUndone(tx, j, u)
		}
	}
	history.Trim(tx, j)
}

// continuedUndone returns the record of an execution, or of the one that it repairs, or nil.
func continuedUndone(tx *txn.Tx, j *txn.Job, x *txn.Execution) *orrerypb.Undone {
	for _, u := range undoneNear(tx, j, x) {
		if continuesWork(x, u) {
			return u
		}
	}
	return nil
}

// followUndone moves a record on to the unsuccessful repair, or the second end, of its execution.
func followUndone(tx *txn.Tx, j *txn.Job, x *txn.Execution, former *orrerypb.Undone) {
	u := undoneBy(tx, j, x)
	u.Missed = u.Missed && former.Missed
	u.SinceNs = former.SinceNs
	u.Booking = former.Booking
	u.Values = cmp.Or(former.Values, u.Values) // they name the work, even if the repair had others
	RemoveUndone(tx, j, WorkOf(former))
	leaveUndone(tx, j, u)
}

// continuesWork reports whether an execution is that of a record, or its repair.
func continuesWork(x *txn.Execution, u *orrerypb.Undone) bool {
	return u.Execution != 0 && (u.Execution == x.Id || u.Execution == x.Repairs)
}

// undoneNear returns the records that the end of an execution can affect: that of its work, and the shared ones.
func undoneNear(tx *txn.Tx, j *txn.Job, x *txn.Execution) (near []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	names := []string{OwedWork(x.Date, x.Subject), sharedFailure, SharedMiss}
	if other := correctedSubject(x); other != x.Subject {
		names = append(names, OwedWork(x.Date, other))
	}
	for _, work := range names {
		if u := load.Undone(tx.KV, j.Uid, work); u != nil {
			near = append(near, u)
		}
	}
	return near
}

// settleUndone removes the records whose work a success has done, and the lateness. It reports whether there was any.
func settleUndone(tx *txn.Tx, j *txn.Job, x *txn.Execution) (settled bool) {
	for _, u := range undoneNear(tx, j, x) {
		if !doesWork(x, u) {
			continue
		}
		settled = settled || u.Behind == 0
		RemoveUndone(tx, j, WorkOf(u))
		leaveChain(tx, j, u, len(x.Parents) > 0)
	}
	if j.Late != nil && endsLateness(tx, j, x) {
		j.Late = nil
		settled = true
	}
	if x.Subject == 0 {
		j.DoneDate = max(j.DoneDate, x.Date)
	}
	if tx.Knob("any-success-settles") {
		ClearUndone(tx, j)
	}
	return settled
}

// endsLateness reports whether a success is for the date for which a job is late, or is a regular one after it, and
// that date is not undone.
func endsLateness(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	date := j.Late.Date
	return (x.Date == date || (x.Date > date && !x.OwnDate)) && !owesDate(tx, j, date)
}

// owesDate reports whether a run of a job has left the regular work for a date undone.
func owesDate(tx *txn.Tx, j *txn.Job, date int32) bool {
	u := load.Undone(tx.KV, j.Uid, OwedWork(date, 0))
	return u != nil && u.Behind == 0
}

// doesWork reports whether a success ends a record.
func doesWork(x *txn.Execution, u *orrerypb.Undone) bool {
	switch {
	case continuesWork(x, u):
		return true
	case facts.IsReopened(x.ExecutionRecord) && u.Execution > x.Id: // it ran before that failure
		return false
	case u.Former:
		return x.Backfill == 0
	case x.Date == u.Date && (x.Subject == u.Subject || correctedSubject(x) == u.Subject):
		return true
	case u.Owed, x.Subject != 0, x.OwnDate:
		return false
	}
	isNextDue := orrery.CauseKind(x.Cause) == orrery.CauseScheduled && x.Id > u.Execution // the time may have stepped back
	return isNextDue || x.Date > u.Date || x.Date == 0
}

// leaveChain is called when another run takes the work of a record over. If only the record's ran in a chain, the joins
// of that will not follow.
func leaveChain(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone, chained bool) {
	if u.Chained && !chained {
		HandOnUndone(tx, j, u, func(s StrandedJob) bool { return s.Join })
	}
}

// HandOnUndone gives records of their own to some of the jobs that are stranded behind a record, if its work is owed.
func HandOnUndone(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone, gets func(StrandedJob) bool) {
	broken := tx.Execution(u.Execution)
	if !u.Owed || broken == nil {
		return
	}
	tx.Flush() // the query reads the records
	for _, s := range StrandedBy((txn.Query{State: tx.State, KV: tx.KV}), j.Name, broken.ExecutionRecord) {
		if gets(s) {
			leaveBehind(tx, tx.Job(s.Job.Uid), broken)
		}
	}
}

// leaveBehind gives a job a record for the work of an execution before it in a chain, unless it has one.
func leaveBehind(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if load.Undone(tx.KV, j.Uid, OwedWork(x.Date, x.Subject)) != nil {
		return
	}
	u := undoneBy(tx, j, x)
	u.Behind = x.Id
	u.Execution = 0
	u.Reason = ""
	u.Missed = true
	u.Chained = true
	u.SinceNs = cmp.Or(x.ClosedNs, tx.At)
	if x.Scope != j.Scope {
		u.Scope = j.Scope
		u.Booking = ""
		u.Values = nil
	}
	AdoptFormer(tx, j)
	leaveUndone(tx, j, u)
	history.Trim(tx, j)
}
