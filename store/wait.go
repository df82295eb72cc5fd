package store

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Each execution runs for a date, which the leader computes and a chain inherits. A job remembers
// how it last ended on each recent date. If these ends do not satisfy the wait_for of a run, the
// run waits in a lane of its own, where the overlap policy does not see it.

// date returns the date of the current command, in UTC.
func (c *transaction) date() orrery.Date { return orrery.DateOf(wire.Time(c.At), time.UTC) }

// dateToStore returns the date to store with an execution.
func (c *transaction) dateToStore(date int32) int32 {
	if !c.Has(feature.Dates) {
		return 0
	}
	return date
}

// dateAt is like dateToStore, for the i-th date of a list. Commands of older leaders have no dates.
func (c *transaction) dateAt(dates []int32, i int) int32 {
	if i >= len(dates) {
		return 0
	}
	return c.dateToStore(dates[i])
}

const (
	// datesKept is the number of dates for which a job's ends are kept if its dates count: a month.
	datesKept = 32

	// fewDatesKept is that number for all other jobs: yesterday, today and tomorrow, so that a new
	// wait_for or finish_by sees what has just happened.
	fewDatesKept = 3

	// outcomeBits is the size of the outcome in an end. The date is in the bits above it.
	outcomeBits = 3
)

// findEnd returns the position of a date among ends, which are sorted by date.
func findEnd(ends []uint32, date orrery.Date) (int, bool) {
	return slices.BinarySearchFunc(ends, date, func(end uint32, date orrery.Date) int {
		return int(end>>outcomeBits) - int(date)
	})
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

// endsItsDate reports whether the outcome of a closed execution is that of its job on its date.
func endsItsDate(x *execution) bool {
	return x.Outcome != uint32(orrery.OutcomeSkipped) && !x.PartOfList && !x.Completes
}

// recordEnd remembers how a job ended on a date, and releases the runs that waited for that. The
// dates furthest from today are forgotten first, so a backfill or a mistyped year displaces nothing.
func (c *transaction) recordEnd(j *job, x *execution) {
	if x.Date == 0 || j.Deleted {
		return
	}
	if x.Outcome != uint32(orrery.OutcomeSucceeded) || j.Finish != nil {
		// A skipped run can no longer make up for a failure.
		c.checkSoon(j, x.Date)
	}
	defer c.reviewWaitersOf(j, x.Date)
	if !endsItsDate(x) || c.droppedWithBackfill(x) {
		return
	}
	waiters, kept := linkedIDs(c.Tx, j.Name, edgeWaits), fewDatesKept
	if len(waiters) > 0 || (c.Has(feature.Owed) && c.isDated(j)) {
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
	if c.Knob("never-release") || c.Has(feature.Holds) {
		return
	}
	for _, uid := range waiters {
		c.reviewWaits(uid, records.Queued.OfDate(uid, laneAwaiting, x.Date))
	}
}

// reviewWaitersOf examines the executions that wait for a job, or for one that runs after it: those for a date, or all
// if date is 0.
func (c *transaction) reviewWaitersOf(j *job, date int32) {
	if c.Meta.Awaiting == 0 || !c.Has(feature.Holds) || j.Deleted || c.Knob("never-release") {
		return
	}
	for _, uid := range c.descendants(j, edgeNeeds) {
		if awaited := c.job(uid); awaited != nil {
			for _, waiter := range linkedIDs(c.Tx, awaited.Name, edgeWaits) {
				c.reviewWaits(waiter, ifElse(
					date == 0,
					records.Queued.Of(waiter, laneAwaiting),
					records.Queued.OfDate(waiter, laneAwaiting, date),
				))
			}
		}
	}
}

// admitting keeps the dates of a job open while new executions are on their way into the indices, until done is called.
func (c *transaction) admitting(j *job) (done func()) {
	j.admitting++
	return func() {
		j.admitting--
		if j.admitting == 0 && j.reviewAfter {
			j.reviewAfter = false
			c.reviewWaitersOf(j, 0)
		}
	}
}

// reviewWaitsAfterEdit examines the executions whose wait an edit of a job may end.
func (c *transaction) reviewWaitsAfterEdit(j *job) {
	if j.Awaiting > 0 {
		c.reviewWaits(j.Uid, records.Queued.Of(j.Uid, laneAwaiting))
	}
	c.reviewWaitersOf(j, 0)
}

// unmetWaits returns the jobs that have not ended as the current wait_for of a job requires, on the
// date of an execution. A backfill only counts its own jobs and its own ends.
func (c *transaction) unmetWaits(j *job, x *execution) (names []string) {
	if len(j.def.Job.WaitFor) == 0 || x.Date == 0 || (waivesAll(x) && c.Has(feature.Rechecks)) ||
		gate.Of(sourceOf(x.ExecutionRecord)).WaitFor == gate.Passes || c.Knob("ignore-wait-for") {
		return nil
	}
	backfill := loadBackfill(c.Tx, x.Backfill)
	for _, need := range j.def.Job.WaitFor {
		awaited := c.jobNamed(need.Job)
		if awaited == nil { // a list is being written, which creates it
			names = append(names, need.Job)
			continue
		}
		if slices.Contains(x.Waiver.GetJobs(), awaited.Uid) {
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
		if c.Knob("wait-for-any-date") {
			end = orrery.Outcome(awaited.LastOutcome)
		}
		if end == orrery.OutcomeNone || !need.On.Matches(end) || c.isDateOpen(awaited, x) {
			names = append(names, need.Job)
		}
	}
	return names
}

// isDateOpen reports whether a job will run again for the date of a waiter: it, or a job that it runs after, has a run
// that was due by the waiter's time and has not ended.
func (c *transaction) isDateOpen(awaited *job, waiter *execution) bool {
	if !c.Has(feature.Holds) || c.Knob("first-end-closes-date") {
		return false
	}
	due := cmp.Or(waiter.DueNs, waiter.CreatedNs)
	counts := func(date int32, backfill uint64) bool { return date == waiter.Date && backfill == waiter.Backfill }
	chained := func(root uint64) bool { return root < waiter.Id || waiter.Backfill != 0 } // a backfill's ids are by job
	for chain, seen := []*job{awaited}, []*job{}; len(chain) > 0; chain = chain[1:] {
		j := chain[0]
		if waiter.Backfill == 0 && (j.admitting > 0 || isDue(dueOf(j.JobState), due)) {
			j.reviewAfter = j.admitting > 0
			return true
		}
		for _, id := range openIDs(c.Tx, j.Uid) {
			x := c.execution(id)
			if counts(x.Date, x.Backfill) && (isDue(x.DueNs, due) || (len(x.Parents) > 0 && chained(x.Root))) {
				return true
			}
		}
		if j.Outbox > 0 &&
			slices.ContainsFunc(outboxOf(c.Tx, j.Uid), func(row *orrerypb.OutboxRow) bool {
				return counts(row.Date, row.Backfill) && chained(row.Root)
			}) {
			return true
		}
		for _, need := range j.def.Job.Needs {
			if parent := c.jobNamed(need.Job); parent != nil && !slices.Contains(seen, parent) {
				chain, seen = append(chain, parent), append(seen, parent)
			}
		}
	}
	return false
}

// byHand reports whether a user asked for this very execution.
func byHand(x *execution) bool {
	return orrery.CauseKind(x.Cause) == orrery.CauseManual || orrery.CauseKind(x.Cause) == orrery.CauseRepair
}

// await makes a new execution wait if the jobs in its wait_for have not ended, and reports whether
// it waits. It replaces a rival that waits for the same date, so the runs of a frequent
// schedule do not pile up.
func (c *transaction) await(j *job, x *execution) bool {
	names := c.unmetWaits(j, x)
	if len(names) == 0 {
		return false
	}
	if x.Backfill == 0 {
		for _, id := range c.rivalsIn(records.Queued.OfDate(j.Uid, laneAwaiting, x.Date), x) {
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

// awaitAgain takes back an execution that has passed wait_for, if an edit or a later end has left that unmet. It
// reports whether it has. The execution gives up its turn, and replaces no other.
func (c *transaction) awaitAgain(j *job, x *execution) bool {
	if !c.Has(feature.Rechecks) || c.Knob("ask-wait-for-once") {
		return false
	}
	x.WaitsFor = c.unmetWaits(j, x)
	if len(x.WaitsFor) == 0 {
		return false
	}
	c.takeBack(x)
	c.emitExecution(x, &orrerypb.Event{
		Kind: EventWaiting, Reason: string(orrery.ReasonUnmet), DueNs: x.DueNs, Date: x.Date,
	})
	c.release(j)
	c.reviewBackfill(x.Backfill)
	return true
}

// reviewWaits examines a job's waiting executions under a key prefix, and releases those whose
// wait_for is now satisfied.
func (c *transaction) reviewWaits(uid uint64, prefix string) {
	ids := records.AllIDs(c.Tx, prefix)
	if c.Has(feature.Holds) {
		slices.Sort(ids) // by age, not by date
	}
	for _, id := range ids {
		x := c.execution(id)
		if x == nil || !awaitsJobs(x.ExecutionRecord) {
			continue // the release of an earlier one ended it
		}
		j := c.job(uid)
		switch names := c.unmetWaits(j, x); {
		case c.Has(feature.Holds) && (j.Deleted || j.Over || (x.Backfill != 0 && x.Backfill == c.stopping)):
			// It is about to be ended.
		case len(names) == 0:
			c.endWait(j, x)
		case !slices.Equal(names, x.WaitsFor):
			x.WaitsFor = names
			c.save(x)
		}
	}
}

// endWait passes an execution that waited for other jobs on to the next condition.
func (c *transaction) endWait(j *job, x *execution) {
	x.WaitsFor = nil
	c.markReleased(x)
	c.proceed(j, x, nil)
}

// markReleased records the end of a wait that does not count against an execution's deadline.
func (c *transaction) markReleased(x *execution) {
	x.ReleasedNs = c.At
	x.ReleasedTerm = c.s.term
	c.emitExecution(x, &orrerypb.Event{Kind: EventReleased, DueNs: x.DueNs, Date: x.Date})
}

// awaitsJobs reports whether an execution is open and waits for other jobs.
func awaitsJobs(x *orrerypb.ExecutionRecord) bool {
	return len(x.WaitsFor) > 0 && x.Outcome == uint32(orrery.OutcomeNone)
}
