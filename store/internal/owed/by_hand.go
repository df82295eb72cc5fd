package owed

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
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
	if x.Occurrence != 0 || x.Elsewhere || !tx.Has(feature.RunsByHand) || tx.Knob("catch-up-beside-manual") {
		return 0
	}
	isFor := func(date int32, created int64) bool {
		return date == x.Date && created >= x.DueNs && (until == 0 || created < until)
	}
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

// isRegularByHand reports whether a person has asked for x, or for the run that it retries, and x does all that a due
// time of its date would do.
func isRegularByHand(tx *txn.Tx, x *txn.Execution) bool {
	return work.KeyOf(x).Covers(work.Key{Date: x.Date}) && len(x.Parents) == 0 && !x.PartOfList && !x.Completes &&
		!x.Redoes && isAskedFor(tx, x)
}

// noteByHand remembers the closed execution x if it may make up for a due time that is not decided yet. The history may
// be too short for that.
func noteByHand(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	wasOverdue := facts.IsDue(facts.NextDue(j.JobState), x.CreatedNs)
	if !wasOverdue || !tx.Has(feature.RunsByHand) || !isRegularByHand(tx, x) || !hasDoneWork(tx, x) {
		return
	}
	j.ByHand = append(j.ByHand, &orrerypb.SuccessByHand{Execution: x.Id, Date: x.Date, CreatedNs: x.CreatedNs})
	j.ByHand = j.ByHand[max(0, len(j.ByHand)-maxByHand):]
	tx.SaveJob(j)
}

// hasDoneWork reports whether x has succeeded, or is no repair and has failed for only some of its items or members.
func hasDoneWork(tx *txn.Tx, x *txn.Execution) bool {
	if !facts.IsFailure(x.Outcome) || x.Repairs != 0 {
		return x.Outcome == uint32(orrery.OutcomeSucceeded)
	}
	return slices.ContainsFunc(tx.Slots(x), func(slot *orrerypb.SlotRecord) bool {
		return slot.Outcome == uint32(orrery.OutcomeSucceeded)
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
