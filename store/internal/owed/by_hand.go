package owed

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A pause holds the due time of 02:00, and at 03:00 a person runs the job by hand. The catch-up after the pause would
// do the same work, so it is skipped. That is decided only when the catch-up fires, because until then the manual run
// may fail or be cancelled. If it has failed for only some items or members, the catch-up is skipped too: it would repeat
// the others, and the failure stays listed for its retry. A run from before the due time makes up for nothing, just as
// without a pause.

// maxByHand bounds the successes that a job remembers. It covers a daily job that is paused for two months.
const maxByHand = 64

// MadeUpBy returns the execution that has done or is doing the work of the new catch-up x, or 0. If the next due time
// is for the same date, until is that time, so that one run makes up for one due time. Otherwise it is 0.
func MadeUpBy(tx *txn.Tx, j *txn.Job, x *txn.Execution, until int64) uint64 {
	if !mayBeMadeUp(tx, x) {
		return 0
	}
	isFor := work.Overdue{Date: x.Date, Due: x.DueNs, Until: until}.IsMadeUpBy
	for _, s := range j.ByHand {
		if isFor(s.Date, s.CreatedNs) {
			return s.Execution
		}
	}
	for _, id := range firstOpenIDs(tx.KV, j.Uid) {
		if open := tx.Execution(id); isFor(open.Date, open.CreatedNs) && open.Cancelling == "" && isRegularByHand(tx, open) {
			return id
		}
	}
	return 0
}

// NoteItemRuns records in the new catch-up x which manual executions stand for some of its items. When x starts, it leaves
// out the items that these have done by then. until is as for [MadeUpBy].
func NoteItemRuns(tx *txn.Tx, j *txn.Job, x *txn.Execution, until int64) {
	if j.Def.Job.Each.IsZero() || !mayBeMadeUp(tx, x) {
		return
	}
	isFor := work.Overdue{Date: x.Date, Due: x.DueNs, Until: until}.IsMadeUpBy
	ids := slices.Concat(load.AllClosedIDs(tx.KV, j.Uid), firstOpenIDs(tx.KV, j.Uid))
	slices.Sort(ids)
	for _, id := range slices.Backward(ids) {
		run := tx.Execution(id)
		if run.CreatedNs < x.DueNs {
			break
		}
		isForItems := run.PartOfList && execution.CauseKind(run.Cause) == execution.CauseManual
		if isForItems && isFor(run.Date, run.CreatedNs) && hasInputOf(run, x) {
			x.ItemRuns = append(x.ItemRuns, id)
		}
	}
}

// hasInputOf reports whether the command of run is known to get the same values as that of x.
func hasInputOf(run, x *txn.Execution) bool {
	if run.Def == nil { // its version is gone
		return run.Given == nil
	}
	return inputOf(run) == inputOf(x)
}

// mayBeMadeUp reports whether a person's run can do work of the catch-up x.
func mayBeMadeUp(tx *txn.Tx, x *txn.Execution) bool {
	return x.Occurrence == 0 && !x.Elsewhere && !tx.Knob("catch-up-beside-manual")
}

// isRegularByHand reports whether a person has asked for x, or for the run that it retries, and x does all that a due
// time of its date would do.
func isRegularByHand(tx *txn.Tx, x *txn.Execution) bool {
	return work.DoesWholeDate(x.ExecutionRecord) && isAskedFor(tx, x)
}

// IsSkipMadeUp reports whether people have done the work of the due times that d skips, so that these are not missed. A
// person's success since the last of them must be for its date, and no earlier date may be owed. A run that is still
// open ends the miss when it succeeds.
func IsSkipMadeUp(tx *txn.Tx, j *txn.Job, d *orrerypb.Decision) bool {
	n := len(d.SkippedDates)
	if n == 0 || len(j.ByHand) == 0 || countsEachDueTime(j, d) {
		return false
	}
	use := useOfDates(tx, j)
	isOwed := func(date int32) bool { return use.owes(tx, j, date) && !hasSucceededOn(j.JobState, date) }
	last := work.Overdue{Date: d.SkippedDates[n-1], Due: d.SkippedToNs}
	makesUp := func(s *orrerypb.SuccessByHand) bool { return last.IsMadeUpBy(s.Date, s.CreatedNs) }
	return slices.ContainsFunc(j.ByHand, makesUp) && !slices.ContainsFunc(d.SkippedDates[:n-1], isOwed)
}

// countsEachDueTime reports whether j has for_date, and the due times around the end of the skip in d are so close that
// a date has several. A run by hand makes up for none of those.
func countsEachDueTime(j *txn.Job, d *orrerypb.Decision) bool {
	next := d.NextNs
	if len(d.Fires) > 0 {
		next = d.Fires[0].DueNs
	}
	areClose := func(a, b int64) bool { return a < b && time.Duration(b-a) <= frequentWithin }
	return j.Def.Job.ForDate.Shift() != 0 && (areClose(d.SkippedFromNs, d.SkippedToNs) || areClose(d.SkippedToNs, next))
}

// noteByHand remembers the closed execution x if it may make up for a due time that is not decided yet. The history may
// be too short for that.
func noteByHand(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	wasOverdue := facts.IsDue(facts.NextDue(j.JobState), x.CreatedNs)
	if !wasOverdue || !isRegularByHand(tx, x) || !hasDoneWork(tx, x) {
		return
	}
	j.ByHand = append(j.ByHand, &orrerypb.SuccessByHand{Execution: x.Id, Date: x.Date, CreatedNs: x.CreatedNs})
	j.ByHand = j.ByHand[max(0, len(j.ByHand)-maxByHand):]
	tx.SaveJob(j)
}

// hasDoneWork reports whether x has succeeded, or is no repair and has failed for only some of its items or members.
func hasDoneWork(tx *txn.Tx, x *txn.Execution) bool {
	if !facts.IsFailure(x.Outcome) || x.Repairs != 0 {
		return x.Outcome == uint32(execution.OutcomeSucceeded)
	}
	return slices.ContainsFunc(tx.Slots(x), func(slot *orrerypb.SlotRecord) bool {
		return slot.Outcome == uint32(execution.OutcomeSucceeded)
	})
}

// ForgetByHand drops the successes that can make up for no due time any more, after the head of j has moved.
func ForgetByHand(tx *txn.Tx, j *txn.Job) {
	if len(j.ByHand) == 0 {
		return
	}
	j.ByHand = slices.DeleteFunc(j.ByHand, func(s *orrerypb.SuccessByHand) bool {
		return !facts.IsDue(facts.NextDue(j.JobState), s.CreatedNs)
	})
	tx.SaveJob(j)
}
