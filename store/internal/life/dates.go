package life

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job remembers its latest outcome on each recent date, for wait_for and finish_by to read. An outcome releases no
// waiter while the date is still open, which means that the job will run for that date again.

const (
	// datesKept is for how many dates a job remembers its outcome if other jobs wait for it, or if each of its
	// dates must be done: a month.
	datesKept = 32

	// fewDatesKept is for how many dates any other job remembers its outcome: yesterday, today and tomorrow,
	// so that a newly added wait_for or finish_by sees what has just happened.
	fewDatesKept = 3
)

// EndsItsDate reports whether the outcome of a closed execution counts as its job's outcome for the date. It does not
// if the execution was skipped, was started for only some items, or only completes a roll on members that were absent.
func EndsItsDate(x *txn.Execution) bool {
	return x.Outcome != uint32(execution.OutcomeSkipped) && !x.PartOfList && !x.Completes
}

// recordDateOutcome stores the outcome of a closed execution as its job's outcome for the date, and rechecks the
// executions that wait for the job. The dates furthest from today are forgotten first, so a backfill or a mistyped year
// displaces no recent date.
func recordDateOutcome(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if x.Date == 0 || j.Deleted {
		return
	}
	if x.Outcome != uint32(execution.OutcomeSucceeded) || j.Finish != nil {
		// Have finish_by checked. Even a skip matters: the execution might have made up for an earlier failure.
		tx.RecheckFinishBy(j, x.Date)
	}
	// Waiters are rechecked even if no outcome is stored, because the execution may have kept the date open.
	defer ReviewWaitersOf(tx, j, x.Date)
	if !EndsItsDate(x) || stats.DroppedWithBackfill(tx, x) || owed.LeavesDateOwed(tx, j, x) {
		return
	}
	waiters, kept := load.LinkedIDs(tx.KV, j.Name, load.EdgeWaits), fewDatesKept
	if len(waiters) > 0 || owed.IsDated(tx, j) {
		kept = datesKept
	}
	today := uint32(tx.Date())
	for j.Ends = txn.WithEnd(j.Ends, x); len(j.Ends) > kept; {
		first, last := j.Ends[0]>>facts.OutcomeBits, j.Ends[len(j.Ends)-1]>>facts.OutcomeBits
		if first+last < 2*today {
			j.Ends = j.Ends[1:]
		} else {
			j.Ends = j.Ends[:len(j.Ends)-1]
		}
	}
	tx.SaveJob(j)
}

// isDateOpen reports whether an awaited job will run again for a waiter's date. It will if the job, or a job before it
// in its chain, has unfinished work that was due no later than the waiter: an undecided due time, an open execution, or
// a chained execution that is yet to be created.
//
// For example, a report at 06:00 waits for an hourly import. The import's success at 05:00 does not release the report
// while the import of 06:00 is open. The import of 07:00 does not delay the report.
func isDateOpen(tx *txn.Tx, awaited *txn.Job, waiter *txn.Execution) bool {
	if tx.Knob("first-end-closes-date") {
		return false
	}
	due := cmp.Or(waiter.DueNs, waiter.CreatedNs)
	counts := func(date int32, backfill uint64) bool { return date == waiter.Date && backfill == waiter.Backfill }
	// A chain counts if it began before the waiter. A backfill allots ids job by job, so all its chains count.
	chained := func(root uint64) bool { return root < waiter.Id || waiter.Backfill != 0 }
	for chain, seen := []*txn.Job{awaited}, []*txn.Job{}; len(chain) > 0; chain = chain[1:] {
		j := chain[0]
		if waiter.Backfill == 0 && (j.Admitting > 0 || facts.IsDue(facts.NextDue(j.JobState), due)) {
			j.ReviewWaitersAfter = j.Admitting > 0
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

// KeepDatesOpen keeps all dates of a job open until done is called. It bridges the moment in which a due time is
// decided but its execution is not saved yet: a waiter would find neither, and start too early. Calls may nest. The
// outermost done rechecks the waiters if any was kept waiting meanwhile.
func KeepDatesOpen(tx *txn.Tx, j *txn.Job) (done func()) {
	j.Admitting++
	return func() {
		j.Admitting--
		if j.Admitting == 0 && j.ReviewWaitersAfter {
			j.ReviewWaitersAfter = false
			ReviewWaitersOf(tx, j, 0)
		}
	}
}
