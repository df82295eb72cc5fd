package forecast

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// currentPromise returns the promise that a job makes now, as a new record. j.Finish must not be nil.
//
// A promise follows edits of the schedule until its due time has come, and stays afterwards. For example, if a daily
// job was due at 02:00 and is made weekly at 03:00, it still has to meet today's finish_by of 06:00.
func currentPromise(q txn.Query, j *orrerypb.JobState, def *defs.Definition, now time.Time) *orrerypb.FinishCheck {
	stored, at := j.Finish, now.UnixNano()
	switch {
	case stored.SetNs == 0, j.Over: // the job was just written, or promises nothing more
		return promiseAfter(q, j, def, min(stored.AfterNs, at), now)
	case stored.SetNs-at > int64(q.State.Config().MisfireAfter): // computed by a clock that was ahead
		return promiseAfter(q, j, def, at, now)
	case stored.AfterNs > at && !isFinishBy(q, def, stored.AfterNs+1) && !isTriggered(q, def, now):
		return promiseAfter(q, j, def, at, now) // the time that was reported as late is no longer promised
	case stored.DueNs != 0 && stored.DueNs <= at:
		if isTriggered(q, def, now) &&
			def.Job.FinishAfter(wire.Time(stored.DueNs), q.State.Config()).UnixNano() > def.Record.UpdatedNs {
			return &orrerypb.FinishCheck{AfterNs: stored.AfterNs, DueNs: stored.DueNs, Date: stored.Date}
		}
		root, due := firstDue(q, def, wire.Time(stored.DueNs-1))
		if due.UnixNano() == stored.DueNs ||
			(root != nil && hasReached(load.Job(q.KV, root.Record.Uid), stored.DueNs)) {
			return &orrerypb.FinishCheck{
				AfterNs: stored.AfterNs,
				DueNs:   stored.DueNs,
				Date:    promisedDate(q, stored, def, root, now),
			}
		}
	}
	return promiseAfter(q, j, def, max(stored.AfterNs, at), now)
}

// promiseAfter returns the first promise whose due time is later than after (Unix nanoseconds) and whose finish_by is
// still ahead. The result has no DueNs if the job promises nothing more.
//
// If several due times precede one finish_by, the promise is about the date of the last due time. A chain that only
// triggers start has no due times, and counts as due as soon as the previous finish_by has passed.
func promiseAfter(
	q txn.Query, j *orrerypb.JobState, def *defs.Definition, after int64, now time.Time,
) *orrerypb.FinishCheck {
	p := &orrerypb.FinishCheck{AfterNs: after}
	for from := max(after, def.Record.Job.StartsAtNs-1, now.UnixNano()-2*records.DayNs); !j.Over; {
		root, due := firstDue(q, def, wire.Time(from))
		if root == nil && isTriggered(q, def, now) {
			due = wire.Time(from + 1)
		}
		by := def.Job.FinishAfter(due, q.State.Config())
		if expires := def.Job.ExpiresAt; due.IsZero() || by.IsZero() || (!expires.IsZero() && !due.Before(expires)) {
			break
		}
		if by.After(now) {
			p.DueNs, p.Date = wire.Nanos(due), int32(def.Job.DateAt(q.State.Config(), by.Add(-1)))
			if root != nil {
				_, p.Date = lastDue(root, by)
			}
			break
		}
		from = wire.Nanos(by) - 1
	}
	return p
}

// promisedDate returns the date of a stored promise whose first due time has come. root is the job whose schedule
// starts the chain.
//
// The date is that of root's last due time before finish_by, so an edit of the schedule or of a calendar can change it.
// A due time that root has reached counts even if the edit has removed it. The stored date stays if root has no due time
// left before finish_by, and has a run or a pending due time for the stored date.
func promisedDate(q txn.Query, stored *orrerypb.FinishCheck, def, root *defs.Definition, now time.Time) int32 {
	by := def.Job.FinishAfter(wire.Time(stored.DueNs), q.State.Config())
	last, date := lastDue(root, by)
	isScheduled := !last.Before(wire.Time(stored.DueNs)) // the present schedule has a due time for this promise
	if isScheduled && (date == stored.Date || last.After(now)) {
		return date
	}
	j := load.Job(q.KV, root.Record.Uid)
	p := progressOf(q, root, j, last, stored.Date)
	if p.Open || p.Ended != execution.OutcomeNone || !p.Due.IsZero() {
		return stored.Date
	}
	reached := lastReached(j, now)
	switch {
	case isScheduled && !reached.After(last):
		return date
	case reached.Before(wire.Time(stored.DueNs)), !reached.Before(by):
		return stored.Date
	}
	return min(stored.Date, int32(root.Schedule.DateOf(reached)))
}

// lastReached returns a job's first undecided due time if that has come, and otherwise its last decided one, or zero.
func lastReached(j *orrerypb.JobState, now time.Time) time.Time {
	if facts.IsDue(j.NextNs, now.UnixNano()) {
		return wire.Time(j.NextNs)
	}
	return wire.Time(j.LastDecidedNs)
}

// isFinishBy reports whether the instant at, in Unix nanoseconds, is the job's finish_by on some day.
func isFinishBy(q txn.Query, def *defs.Definition, at int64) bool {
	return def.Job.FinishAfter(wire.Time(at-1), q.State.Config()).UnixNano() == at
}

// hasReached reports whether a job has decided the given due time, or has an undecided due time that is no later. Such
// a due time still counts if an edit of a calendar has since removed it from the schedule.
func hasReached(j *orrerypb.JobState, due int64) bool {
	return j.LastDecidedNs >= due || facts.IsDue(j.NextNs, due)
}
