package concerns

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/lazy"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Package owed keeps a record of undone work for what a job has failed at or missed. This file turns those records into
// concerns.

// addUndoneWork adds one concern for all failed bookings of a job together, and one for each other record of undone
// work that needs a person, up to perJob. The field More of the newest counts the records beyond that limit.
func (in *inspection) addUndoneWork(j *orrerypb.JobState) {
	all := owed.AllUndone(in.KV, j)
	isBooking := func(u *orrerypb.Undone) bool { return j.BookingsFailed > 0 && owed.IsFailedBooking(in.KV, j.Uid, u) }
	if i := slices.IndexFunc(all, isBooking); i >= 0 {
		in.addFailedBookings(j, all[i])
	} else if j.BookingsFailed > 0 {
		in.addFailedBookings(j, nil)
	}
	all = slices.DeleteFunc(all, func(u *orrerypb.Undone) bool { // checkHeldBookings reports the held ones together
		return isBooking(u) || (j.BookingsHeld > 0 && owed.IsHeldBooking(in.KV, j.Uid, u))
	})
	all = slices.DeleteFunc(all, in.needsNobody(j, all))
	listed := min(len(all), in.perJob)
	for i, u := range all[:listed] {
		c := in.addUndone(j, u)
		if other := in.standings.Doing(j.Uid, u); other != 0 && c.Repairing == 0 && c.Culprit == j.Name {
			c.Broken = 0 // a retry would do the work twice
			c.Repairing = other
		}
		if i == 0 {
			c.More = uint64(len(all) - listed)
		}
	}
}

// needsNobody returns a predicate for the records of undone work that get no concern: an open execution is doing the
// work, another concern covers it, or the job is disabled and the work is not owed. all lists the job's records.
func (in *inspection) needsNobody(j *orrerypb.JobState, all []*orrerypb.Undone) func(*orrerypb.Undone) bool {
	stored := &lazy.Job{Query: in.Query, UID: j.Uid}
	// A span of missed due times has an owed record for each date, which makes its general record redundant.
	dated := map[uint64]bool{}
	for _, u := range all {
		dated[u.Execution] = dated[u.Execution] || u.Owed
	}
	var unplaced *orrerypb.ExecutionRecord // the miss that checkWaits reports
	if !j.Disabled && stored.Unplaced() {
		unplaced = load.Execution(in.KV, slices.Max(load.RecentClosedIDs(in.KV, j.Uid)))
	}
	return func(u *orrerypb.Undone) bool {
		switch {
		case j.Open > 0 && in.isOpen(u.Execution): // the execution was lost, and has resumed since its member came back
			return true
		case u.Behind != 0 && in.isInOpenChain(u.Behind):
			return true
		case u.Owed:
			return u.Missed && (in.standings.HasOpenTwin(j.Uid, u) || (unplaced.GetOwed() && u.Execution == unplaced.Id))
		case u.Missed && owed.IsOfBoot(u): // the job's other executions are on other members
			return j.Disabled || u.Execution == unplaced.GetId()
		case u.Missed:
			return j.Disabled || unplaced != nil || dated[u.Execution] || stored.RunsNow()
		}
		return j.Disabled
	}
}

// isOpen reports whether the execution id exists and has not ended.
func (in *inspection) isOpen(id uint64) bool {
	x := load.Execution(in.KV, id)
	return x != nil && x.Outcome == 0
}

// addUndone adds and returns the concern for one record of undone work: "failed", "missed" or "stranded".
func (in *inspection) addUndone(j *orrerypb.JobState, u *orrerypb.Undone) *orrerypb.Concern {
	if u.Behind != 0 {
		return in.addLeftBehind(j, u)
	}
	c := in.add(j, pick.If(u.Missed, attention.Missed, attention.Failed), u.SinceNs, u.AtNs)
	if u.Former && !u.Missed {
		c.SinceNs = cmp.Or(c.Streak.GetSinceNs(), c.SinceNs)
	}
	if !in.Sees(u.Scope) { // the run belongs to a former scope of the job
		c.Undone = outlineOf(u)
		in.blame(c, j, nil)
		return c
	}
	x := load.Execution(in.KV, u.Execution)
	c.Undone = u
	c.Execution = x.GetId()
	in.blame(c, j, x)
	switch {
	case len(x.GetWaitsFor()) > 0: // its wait_for was never met, so a retry would lack its input
		if culprit, broken := in.failedUpstream(x.WaitsFor, x); culprit != nil {
			in.blame(c, culprit, broken)
		}
	case owed.IsOfBoot(u): // the job's other failures were on other members
	case x != nil && !u.Missed && !u.Chained && c.Repairing == 0: // prefer a repair that also continues the chain
		if link := in.brokenLink(j); link != nil && link.Root != link.Id && facts.SameWork(link, x) {
			in.blame(c, j, link)
		}
	}
	return c
}

// outlineOf returns a copy of a record of undone work for readers outside the scope of its run. The copy has the date,
// but not the execution, the booking key or the values.
func outlineOf(u *orrerypb.Undone) *orrerypb.Undone {
	return &orrerypb.Undone{
		Owed:       u.Owed,
		Date:       u.Date,
		Subject:    min(u.Subject, 1),
		Occurrence: u.Occurrence,
		Origin:     min(u.Origin, 1),
		Former:     u.Former,
		SinceNs:    u.SinceNs,
	}
}

// addFailedBookings adds one concern that counts all failed bookings of a job. latest is the newest record of undone
// work among those bookings, or nil if none has a record.
func (in *inspection) addFailedBookings(j *orrerypb.JobState, latest *orrerypb.Undone) {
	since, _ := load.FirstBooking(in.KV, records.FailedBookings, j.Uid)
	c := in.add(j, attention.Failed, since, cmp.Or(latest.GetAtNs(), j.LastErrorNs, since))
	c.Bookings = j.BookingsFailed
	x := load.Execution(in.KV, latest.GetExecution())
	in.blame(c, j, x)
	if x != nil && lazy.SeesExecution(in.Query, x) && facts.IsFailure(j.LastOutcome) {
		c.Execution = x.Id
	}
}
