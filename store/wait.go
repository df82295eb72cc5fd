package store

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Each execution runs for a date, which the leader computes and a chain inherits. A job remembers
// how it last ended on each recent date. A run whose wait_for these ends do not satisfy waits in a
// lane of its own, where the overlap policy does not see it.

// KnowsDates reports whether a state of that version has dates, waits, backfills and finish_by.
func KnowsDates(version uint32) bool { return version >= versionDates }

// date returns the date of the current command, in UTC.
func (c *transaction) date() orrery.Date { return orrery.DateOf(wire.Time(c.at), time.UTC) }

// dated returns the date to store with an execution.
func (c *transaction) dated(date int32) int32 {
	if !c.raisedTo(versionDates) {
		return 0
	}
	return date
}

// dateAt is like dated, for one of a list. Commands of older leaders have none.
func (c *transaction) dateAt(dates []int32, i int) int32 {
	if i >= len(dates) {
		return 0
	}
	return c.dated(dates[i])
}

const (
	// datesKept is on how many dates a job's ends are kept if others wait for it: a month.
	datesKept = 32

	// fewDatesKept is that number for all other jobs: yesterday, today and tomorrow, so that a new
	// wait_for or finish_by sees what has just happened.
	fewDatesKept = 3

	// outcomeBits is the size of the outcome in an end. The date is in the bits above it.
	outcomeBits = 3
)

// findEnd returns the position of a date among ends, which are sorted by date.
func findEnd(ends []uint32, date orrery.Date) (int, bool) {
	return slices.BinarySearchFunc(ends, date, func(end uint32, date orrery.Date) int { return int(end>>outcomeBits) - int(date) })
}

// EndOn returns how a job last ended on a date, given the ends in its state or in a backfill. Skips
// do not count. It returns OutcomeNone if the job has not ended on that date, or no longer remembers.
func EndOn(ends []uint32, date orrery.Date) orrery.Outcome {
	if i, found := findEnd(ends, date); found {
		return orrery.Outcome(ends[i] & (1<<outcomeBits - 1))
	}
	return orrery.OutcomeNone
}

// withEnd sets the end of an execution's date. A run that is dropped because its ephemeral job has succeeded does not
// undo that success.
func withEnd(ends []uint32, x *execution) []uint32 {
	if x.Reason == string(orrery.ReasonOver) {
		return ends
	}
	i, found := findEnd(ends, orrery.Date(x.Date))
	if !found {
		ends = slices.Insert(ends, i, 0)
	}
	ends[i] = uint32(x.Date)<<outcomeBits | x.Outcome
	return ends
}

// recordEnd remembers how a job ended on a date, and releases the runs that waited for that. The
// dates furthest from today are forgotten first, so a backfill or a mistyped year displaces nothing.
func (c *transaction) recordEnd(j *job, x *execution) {
	if x.Date == 0 || j.Deleted {
		return
	}
	if x.Outcome != uint32(orrery.OutcomeSucceeded) || j.Finish != nil { // a skip may end the hope to make up for a failure
		c.checkSoon(j, x.Date)
	}
	if x.Outcome == uint32(orrery.OutcomeSkipped) {
		return
	}
	waiters, kept := linkedIDs(c.t, j.Name, edgeWaits), fewDatesKept
	if len(waiters) > 0 {
		kept = datesKept
	}
	today := uint32(c.date())
	for j.Ends = withEnd(j.Ends, x); len(j.Ends) > kept; {
		if first, last := j.Ends[0]>>outcomeBits, j.Ends[len(j.Ends)-1]>>outcomeBits; first+last < 2*today {
			j.Ends = j.Ends[1:]
		} else {
			j.Ends = j.Ends[:len(j.Ends)-1]
		}
	}
	c.saveJob(j)
	if c.s.knobs["never-release"] {
		return
	}
	for _, uid := range waiters {
		c.reviewWaits(uid, awaitPrefix(uid, x.Date))
	}
}

// missing returns the jobs that have not ended as the current wait_for of a job requires, on the
// date of an execution. A backfill only counts its own jobs and its own ends.
func (c *transaction) missing(j *job, x *execution) (names []string) {
	if len(j.def.Job.WaitFor) == 0 || x.Date == 0 || byHand(x) || x.Booking != "" || c.s.knobs["ignore-wait-for"] {
		return nil
	}
	backfill := loadBackfill(c.t, x.Backfill)
	for _, need := range j.def.Job.WaitFor {
		awaited := c.jobNamed(need.Job)
		if awaited == nil { // a list is being written, which creates it
			names = append(names, need.Job)
			continue
		}
		ends := awaited.Ends
		if backfill != nil {
			part := partOf(backfill, awaited.Uid)
			if part == nil {
				continue
			}
			ends = part.Ends
		}
		end := EndOn(ends, orrery.Date(x.Date))
		if c.s.knobs["wait-for-any-date"] {
			end = orrery.Outcome(awaited.LastOutcome)
		}
		if end == orrery.OutcomeNone || !need.On.Matches(end) {
			names = append(names, need.Job)
		}
	}
	return names
}

// byHand reports whether a user asked for this very execution.
func byHand(x *execution) bool {
	return orrery.CauseKind(x.Cause) == orrery.CauseManual || orrery.CauseKind(x.Cause) == orrery.CauseRepair
}

// await makes a new execution wait if its jobs have not ended, and reports whether it does. It
// replaces the one that waits for the same date, so a frequent schedule does not pile up.
func (c *transaction) await(j *job, x *execution) bool {
	names := c.missing(j, x)
	if len(names) == 0 {
		return false
	}
	if x.Backfill == 0 {
		for _, id := range allIDs(c.t, awaitPrefix(j.Uid, x.Date)) {
			if other := c.execution(id); other.Backfill == 0 {
				c.skip(other, orrery.ReasonReplaced, x.Id)
			}
		}
	}
	x.WaitsFor = names
	c.save(x)
	c.emitExecution(x, &orrerypb.Event{Kind: EventWaiting, DueNs: x.DueNs, Date: x.Date})
	return true
}

// reviewWaits releases the waiting executions of a job with a key prefix whose jobs have ended.
func (c *transaction) reviewWaits(uid uint64, prefix string) {
	for _, id := range allIDs(c.t, prefix) {
		x := c.execution(id)
		if x == nil || !awaits(x.ExecutionRecord) {
			continue // the release of an earlier one ended it
		}
		j := c.job(uid)
		if names := c.missing(j, x); len(names) > 0 {
			x.WaitsFor = names
			c.save(x)
			continue
		}
		x.WaitsFor = nil
		c.markReleased(x)
		c.enter(j, x, nil)
	}
}

// markReleased records the end of a wait that does not count against an execution's deadline.
func (c *transaction) markReleased(x *execution) {
	x.ReleasedNs, x.ReleasedTerm = c.at, c.s.term
	c.emitExecution(x, &orrerypb.Event{Kind: EventReleased, DueNs: x.DueNs, Date: x.Date})
}

// awaits reports whether an execution is open and waits for other jobs.
func awaits(x *orrerypb.ExecutionRecord) bool {
	return len(x.WaitsFor) > 0 && x.Outcome == uint32(orrery.OutcomeNone)
}
