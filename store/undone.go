package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A run that fails, is missed or is dropped leaves its work undone. The job keeps a record of that, apart from its
// history, until the work is done or a person dismisses it. Each piece of owed work has its own record. All other runs
// share one for failures and one for misses, which the next regular success ends.

// trackWork updates the undone work of a job for an execution that has just ended. It reports whether that has done any.
func (c *transaction) trackWork(j *job, x *execution) (settled bool) {
	if !c.Has(feature.Owed) || j.Deleted || isWithdrawn(x.ExecutionRecord) {
		return false
	}
	if x.Outcome == uint32(orrery.OutcomeSucceeded) {
		settled = c.settleUndone(j, x)
		c.leaveAwayUndone(j, x)
		return settled
	}
	switch former := c.continuedUndone(j, x); {
	case former != nil:
		c.followUndone(j, x, former)
	case isReopened(x.ExecutionRecord): // its work was done or dismissed meanwhile, or a newer run stands for it
	case isFailure(x.Outcome), x.Missed && x.Outcome == uint32(orrery.OutcomeSkipped), c.isDropped(j, x):
		c.leaveUndone(j, c.undoneBy(j, x))
	}
	return false
}

// isDropped reports whether an owed run has ended early, although nobody has let its work go.
func (c *transaction) isDropped(j *job, x *execution) bool {
	if !x.Owed || (x.Subject == 0 && !x.OwnDate && hasSucceededOn(j.JobState, x.Date)) {
		return false
	}
	switch orrery.Reason(x.Reason) {
	case orrery.ReasonOverlap, orrery.ReasonQueueFull, orrery.ReasonReplaced, orrery.ReasonPiledUp:
		return true
	case orrery.ReasonUnmet, orrery.ReasonUnapproved: // in a backfill, which reports no misses
		return true
	case orrery.ReasonUser: // to stop a run that hangs says nothing about its work; a backfill is cancelled as a whole
		return hasStarted(x.ExecutionRecord) && x.Backfill == 0
	case orrery.ReasonDisabled: // a branch of a dated chain can be turned off
		return x.Subject != 0 || c.isDated(j)
	case orrery.ReasonEarly, orrery.ReasonOver: // a job owes no date outside its life, nor a second success if ephemeral
		return x.Subject != 0 && !j.def.Job.Ephemeral
	case orrery.ReasonRestored: // a booking is held instead
		return BookingKeyOf(x.ExecutionRecord) == ""
	}
	return false
}

// hasSucceededOn reports whether a job has done a recent date, other than by runs with values of their own.
func hasSucceededOn(j *orrerypb.JobState, date int32) bool {
	return date <= j.DoneDate && EndOn(j.Ends, orrery.Date(date)) == orrery.OutcomeSucceeded
}

// undoneBy returns the record of what an execution has left undone.
func (c *transaction) undoneBy(j *job, x *execution) *orrerypb.Undone {
	u := &orrerypb.Undone{
		Execution: ifElse(x.gone, j.LastSkip, x.Id), // a skip may have extended the previous one
		Missed:    !isFailure(x.Outcome),
		Owed:      x.Owed,
		Date:      x.Date,
		Subject:   x.Subject,
		Scope:     x.Scope,
		Chained:   len(x.Parents) > 0,
		SinceNs:   c.At,
		AtNs:      c.At,
		Reason:    x.Reason,
		Booking:   BookingKeyOf(x.ExecutionRecord),
	}
	if u.Missed {
		u.SinceNs = min(cmp.Or(x.DueNs, x.CreatedNs), c.At)
	}
	if x.Subject == 0 {
		return u
	}
	u.Values = withoutSecrets(x.Given)
	if root := c.execution(x.Root); u.Chained && root != nil && root.Scope == x.Scope {
		u.Booking = root.Booking
		u.Values = cmp.Or(u.Values, withoutSecrets(root.Given))
	}
	return u
}

// leaveUndone stores a record, or merges it with that for the same work.
func (c *transaction) leaveUndone(j *job, u *orrerypb.Undone) {
	if !u.Owed && !u.Missed {
		c.removeUndone(j, sharedMiss) // the job has run since
	}
	former := loadUndone(c.Tx, j.Uid, workOf(u))
	switch {
	case former == nil:
		c.makeRoomForUndone(j)
	case u.Missed && !former.Missed: // the failure is what needs a repair
		return
	case !u.Owed && u.Date < former.Date && c.isRepair(u.Execution): // likewise, the newer failure
		return
	default:
		u.SinceNs = former.SinceNs
		c.leaveChain(j, former, u.Chained)
	}
	c.putUndone(j, u)
}

func (c *transaction) isRepair(id uint64) bool {
	x := c.execution(id)
	return x != nil && x.Repairs != 0
}

// leaveDatesUndone gives each date in a gap of due times its record, if the job's dates count.
func (c *transaction) leaveDatesUndone(j *job, gap *execution, dates []int32) {
	if len(dates) == 0 || gap.Elsewhere || !c.Has(feature.Owed) || !c.isDated(j) {
		return
	}
	for _, date := range dates {
		u := c.undoneBy(j, gap)
		u.Owed = true
		u.Date = date
		if !hasSucceededOn(j.JobState, date) && !c.owesDate(j, date) {
			c.leaveUndone(j, u)
		}
	}
	c.trim(j)
}

// continuedUndone returns the record of an execution, or of the one that it repairs, or nil.
func (c *transaction) continuedUndone(j *job, x *execution) *orrerypb.Undone {
	for _, u := range c.undoneNear(j, x) {
		if continuesWork(x, u) {
			return u
		}
	}
	return nil
}

// followUndone moves a record on to the unsuccessful repair, or the second end, of its execution.
func (c *transaction) followUndone(j *job, x *execution, former *orrerypb.Undone) {
	u := c.undoneBy(j, x)
	u.Missed = u.Missed && former.Missed
	u.SinceNs = former.SinceNs
	u.Booking = former.Booking
	u.Values = cmp.Or(former.Values, u.Values) // they name the work, even if the repair had others
	c.removeUndone(j, workOf(former))
	c.leaveUndone(j, u)
}

// continuesWork reports whether an execution is that of a record, or its repair.
func continuesWork(x *execution, u *orrerypb.Undone) bool {
	return u.Execution != 0 && (u.Execution == x.Id || u.Execution == x.Repairs)
}

// undoneNear returns the records that the end of an execution can affect: that of its work, and the shared ones.
func (c *transaction) undoneNear(j *job, x *execution) (near []*orrerypb.Undone) {
	if j.Undone == 0 {
		return nil
	}
	names := []string{owedWork(x.Date, x.Subject), sharedFailure, sharedMiss}
	if other := correctedSubject(x); other != x.Subject {
		names = append(names, owedWork(x.Date, other))
	}
	for _, work := range names {
		if u := loadUndone(c.Tx, j.Uid, work); u != nil {
			near = append(near, u)
		}
	}
	return near
}

// settleUndone removes the records whose work a success has done, and the lateness. It reports whether there was any.
func (c *transaction) settleUndone(j *job, x *execution) (settled bool) {
	for _, u := range c.undoneNear(j, x) {
		if !doesWork(x, u) {
			continue
		}
		settled = settled || u.Behind == 0
		c.removeUndone(j, workOf(u))
		c.leaveChain(j, u, len(x.Parents) > 0)
	}
	if j.Late != nil && c.endsLateness(j, x) {
		j.Late = nil
		settled = true
	}
	if x.Subject == 0 {
		j.DoneDate = max(j.DoneDate, x.Date)
	}
	if c.Knob("any-success-settles") {
		c.clearUndone(j)
	}
	return settled
}

// endsLateness reports whether a success is for the date for which a job is late, or is a regular one after it, and
// that date is not undone.
func (c *transaction) endsLateness(j *job, x *execution) bool {
	date := j.Late.Date
	return (x.Date == date || (x.Date > date && !x.OwnDate)) && !c.owesDate(j, date)
}

// owesDate reports whether a run of a job has left the regular work for a date undone.
func (c *transaction) owesDate(j *job, date int32) bool {
	u := loadUndone(c.Tx, j.Uid, owedWork(date, 0))
	return u != nil && u.Behind == 0
}

// doesWork reports whether a success ends a record.
func doesWork(x *execution, u *orrerypb.Undone) bool {
	switch {
	case continuesWork(x, u):
		return true
	case isReopened(x.ExecutionRecord) && u.Execution > x.Id: // it ran before that failure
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
func (c *transaction) leaveChain(j *job, u *orrerypb.Undone, chained bool) {
	if u.Chained && !chained {
		c.handOnUndone(j, u, func(s strandedJob) bool { return s.join })
	}
}

// handOnUndone gives records of their own to some of the jobs that are stranded behind a record, if its work is owed.
func (c *transaction) handOnUndone(j *job, u *orrerypb.Undone, gets func(strandedJob) bool) {
	broken := c.execution(u.Execution)
	if !u.Owed || broken == nil {
		return
	}
	c.flush() // the query reads the records
	for _, s := range (query{s: c.s, t: c.Tx}).strandedBy(j.Name, broken.ExecutionRecord) {
		if gets(s) {
			c.leaveBehind(c.job(s.job.Uid), broken)
		}
	}
}

// leaveBehind gives a job a record for the work of an execution before it in a chain, unless it has one.
func (c *transaction) leaveBehind(j *job, x *execution) {
	if loadUndone(c.Tx, j.Uid, owedWork(x.Date, x.Subject)) != nil {
		return
	}
	u := c.undoneBy(j, x)
	u.Behind = x.Id
	u.Execution = 0
	u.Reason = ""
	u.Missed = true
	u.Chained = true
	u.SinceNs = cmp.Or(x.ClosedNs, c.At)
	if x.Scope != j.Scope {
		u.Scope = j.Scope
		u.Booking = ""
		u.Values = nil
	}
	c.adoptFormer(j)
	c.leaveUndone(j, u)
	c.trim(j)
}
