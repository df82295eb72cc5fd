package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Each execution runs for a date, which the leader computes and a chain inherits. A job remembers
// how it last ended on each recent date. If these ends do not satisfy the wait_for of a run, the
// run waits in a lane of its own, where the overlap policy does not see it.

const (
	// datesKept is the number of dates for which a job's ends are kept if its dates count: a month.
	datesKept = 32

	// fewDatesKept is that number for all other jobs: yesterday, today and tomorrow, so that a new
	// wait_for or finish_by sees what has just happened.
	fewDatesKept = 3
)

// EndsItsDate reports whether the outcome of a closed execution is that of its job on its date.
func EndsItsDate(x *txn.Execution) bool {
	return x.Outcome != uint32(orrery.OutcomeSkipped) && !x.PartOfList && !x.Completes
}

// recordEnd remembers how a job ended on a date, and releases the runs that waited for that. The
// dates furthest from today are forgotten first, so a backfill or a mistyped year displaces nothing.
func recordEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if x.Date == 0 || j.Deleted {
		return
	}
	if x.Outcome != uint32(orrery.OutcomeSucceeded) || j.Finish != nil {
		// A skipped run can no longer make up for a failure.
		tx.CheckSoon(j, x.Date)
	}
	defer ReviewWaitersOf(tx, j, x.Date)
	if !EndsItsDate(x) || stats.DroppedWithBackfill(tx, x) {
		return
	}
	waiters, kept := load.LinkedIDs(tx.KV, j.Name, load.EdgeWaits), fewDatesKept
	if len(waiters) > 0 || (tx.Has(feature.Owed) && owed.IsDated(tx, j)) {
		kept = datesKept
	}
	today := uint32(tx.Date())
	for j.Ends = txn.WithEnd(j.Ends, x); len(j.Ends) > kept; {
		if first, last := j.Ends[0]>>facts.OutcomeBits, j.Ends[len(j.Ends)-1]>>facts.OutcomeBits; first+last < 2*today {
			j.Ends = j.Ends[1:]
		} else {
			j.Ends = j.Ends[:len(j.Ends)-1]
		}
	}
	tx.SaveJob(j)
	if tx.Knob("never-release") || tx.Has(feature.Holds) {
		return
	}
	for _, uid := range waiters {
		reviewWaits(tx, uid, records.Queued.OfDate(uid, index.LaneAwaiting, x.Date))
	}
}

// ReviewWaitersOf examines the executions that wait for a job, or for one that runs after it: those for a date, or all
// if date is 0.
func ReviewWaitersOf(tx *txn.Tx, j *txn.Job, date int32) {
	if tx.Meta.Awaiting == 0 || !tx.Has(feature.Holds) || j.Deleted || tx.Knob("never-release") {
		return
	}
	for _, uid := range tx.Descendants(j, load.EdgeNeeds) {
		if awaited := tx.Job(uid); awaited != nil {
			for _, waiter := range load.LinkedIDs(tx.KV, awaited.Name, load.EdgeWaits) {
				reviewWaits(tx, waiter, pick.If(
					date == 0,
					records.Queued.Of(waiter, index.LaneAwaiting),
					records.Queued.OfDate(waiter, index.LaneAwaiting, date),
				))
			}
		}
	}
}

// Admitting keeps the dates of a job open while new executions are on their way into the indices, until done is called.
func Admitting(tx *txn.Tx, j *txn.Job) (done func()) {
	j.Admitting++
	return func() {
		j.Admitting--
		if j.Admitting == 0 && j.ReviewAfter {
			j.ReviewAfter = false
			ReviewWaitersOf(tx, j, 0)
		}
	}
}

// ReviewWaitsAfterEdit examines the executions whose wait an edit of a job may end.
func ReviewWaitsAfterEdit(tx *txn.Tx, j *txn.Job) {
	if j.Awaiting > 0 {
		reviewWaits(tx, j.Uid, records.Queued.Of(j.Uid, index.LaneAwaiting))
	}
	ReviewWaitersOf(tx, j, 0)
}

// unmetWaits returns the jobs that have not ended as the current wait_for of a job requires, on the
// date of an execution. A backfill only counts its own jobs and its own ends.
func unmetWaits(tx *txn.Tx, j *txn.Job, x *txn.Execution) (names []string) {
	if len(j.Def.Job.WaitFor) == 0 || x.Date == 0 || (waivesAll(x) && tx.Has(feature.Rechecks)) ||
		gate.Of(owed.SourceOf(x.ExecutionRecord)).WaitFor == gate.Passes || tx.Knob("ignore-wait-for") {
		return nil
	}
	backfill := load.Backfill(tx.KV, x.Backfill)
	for _, need := range j.Def.Job.WaitFor {
		awaited := tx.JobNamed(need.Job)
		if awaited == nil { // a list is being written, which creates it
			names = append(names, need.Job)
			continue
		}
		if slices.Contains(x.Waiver.GetJobs(), awaited.Uid) {
			continue
		}
		ends := awaited.Ends
		if backfill != nil {
			part := bookings.BackfillPart(backfill, awaited.Uid)
			if part == nil {
				continue
			}
			ends = part.Ends
		}
		end := facts.EndOn(ends, orrery.Date(x.Date))
		if tx.Knob("wait-for-any-date") {
			end = orrery.Outcome(awaited.LastOutcome)
		}
		if end == orrery.OutcomeNone || !need.On.Matches(end) || isDateOpen(tx, awaited, x) {
			names = append(names, need.Job)
		}
	}
	return names
}

// isDateOpen reports whether a job will run again for the date of a waiter: it, or a job that it runs after, has a run
// that was due by the waiter's time and has not ended.
func isDateOpen(tx *txn.Tx, awaited *txn.Job, waiter *txn.Execution) bool {
	if !tx.Has(feature.Holds) || tx.Knob("first-end-closes-date") {
		return false
	}
	due := cmp.Or(waiter.DueNs, waiter.CreatedNs)
	counts := func(date int32, backfill uint64) bool { return date == waiter.Date && backfill == waiter.Backfill }
	chained := func(root uint64) bool { return root < waiter.Id || waiter.Backfill != 0 } // a backfill's ids are by job
	for chain, seen := []*txn.Job{awaited}, []*txn.Job{}; len(chain) > 0; chain = chain[1:] {
		j := chain[0]
		if waiter.Backfill == 0 && (j.Admitting > 0 || facts.IsDue(facts.NextDue(j.JobState), due)) {
			j.ReviewAfter = j.Admitting > 0
			return true
		}
		for _, id := range load.OpenIDs(tx.KV, j.Uid) {
			x := tx.Execution(id)
			if counts(x.Date, x.Backfill) && (facts.IsDue(x.DueNs, due) || (len(x.Parents) > 0 && chained(x.Root))) {
				return true
			}
		}
		if j.Outbox > 0 &&
			slices.ContainsFunc(load.ChainOutboxOf(tx.KV, j.Uid), func(row *orrerypb.OutboxRow) bool {
				return counts(row.Date, row.Backfill) && chained(row.Root)
			}) {
			return true
		}
		for _, need := range j.Def.Job.Needs {
			if parent := tx.JobNamed(need.Job); parent != nil && !slices.Contains(seen, parent) {
				chain, seen = append(chain, parent), append(seen, parent)
			}
		}
	}
	return false
}

// await makes a new execution wait if the jobs in its wait_for have not ended, and reports whether
// it waits. It replaces a rival that waits for the same date, so the runs of a frequent
// schedule do not pile up.
func await(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	names := unmetWaits(tx, j, x)
	if len(names) == 0 {
		return false
	}
	if x.Backfill == 0 {
		for _, id := range owed.RivalsIn(tx, records.Queued.OfDate(j.Uid, index.LaneAwaiting, x.Date), x) {
			if other := tx.Execution(id); other.Backfill == 0 {
				Skip(tx, other, orrery.ReasonReplaced, x.Id)
			}
		}
	}
	x.WaitsFor = names
	tx.Save(x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Waiting, DueNs: x.DueNs, Date: x.Date})
	return true
}

// AwaitAgain takes back an execution that has passed wait_for, if an edit or a later end has left that unmet. It
// reports whether it has. The execution gives up its turn, and replaces no other.
func AwaitAgain(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if !tx.Has(feature.Rechecks) || tx.Knob("ask-wait-for-once") {
		return false
	}
	x.WaitsFor = unmetWaits(tx, j, x)
	if len(x.WaitsFor) == 0 {
		return false
	}
	takeBack(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{
		Kind: event.Waiting, Reason: string(orrery.ReasonUnmet), DueNs: x.DueNs, Date: x.Date,
	})
	StartQueued(tx, j)
	ReviewBackfill(tx, x.Backfill)
	return true
}

// reviewWaits examines a job's waiting executions under a key prefix, and releases those whose
// wait_for is now satisfied.
func reviewWaits(tx *txn.Tx, uid uint64, prefix string) {
	ids := records.AllIDs(tx.KV, prefix)
	if tx.Has(feature.Holds) {
		slices.Sort(ids) // by age, not by date
	}
	for _, id := range ids {
		x := tx.Execution(id)
		if x == nil || !facts.AwaitsJobs(x.ExecutionRecord) {
			continue // the release of an earlier one ended it
		}
		j := tx.Job(uid)
		switch names := unmetWaits(tx, j, x); {
		case tx.Has(feature.Holds) && (j.Deleted || j.Over || (x.Backfill != 0 && x.Backfill == tx.Stopping)):
			// It is about to be ended.
		case len(names) == 0:
			endWait(tx, j, x)
		case !slices.Equal(names, x.WaitsFor):
			x.WaitsFor = names
			tx.Save(x)
		}
	}
}

// endWait passes an execution that waited for other jobs on to the next condition.
func endWait(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.WaitsFor = nil
	MarkReleased(tx, x)
	proceed(tx, j, x, nil)
}

// MarkReleased records the end of a wait that does not count against an execution's deadline.
func MarkReleased(tx *txn.Tx, x *txn.Execution) {
	x.ReleasedNs = tx.At
	x.ReleasedTerm = tx.State.Term
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Released, DueNs: x.DueNs, Date: x.Date})
}
