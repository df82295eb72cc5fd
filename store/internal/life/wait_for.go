package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Each execution is for a calendar date. The leader computes the date, and the later executions of a chain inherit it.
// A job's wait_for names other jobs that must have ended for the same date. Until those jobs have ended, the execution
// is a waiter: it stays in index.LaneAwaiting, a part of its job's queue that the overlap policy ignores.

// awaitJobs makes the new execution x wait if its job's wait_for is not met, and reports whether x waits. Unless x
// belongs to a backfill, x replaces the job's earlier waiters for the same date, so that the executions of a frequent
// schedule do not pile up. The replaced waiters are skipped. Waiters of backfills are never replaced, nor are those
// that [owed.AreRivals] rules out.
func awaitJobs(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	names := unmetWaits(tx, j, x)
	if len(names) == 0 {
		return false
	}
	if x.Backfill == 0 {
		for _, id := range owed.RivalsIn(tx, records.Queued.OfDate(j.Uid, index.LaneAwaiting, x.Date), x) {
			if other := tx.Execution(id); other.Backfill == 0 {
				Skip(tx, other, execution.ReasonReplaced, x.Id)
			}
		}
	}
	x.WaitsFor = names
	tx.SaveExecution(x)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Waiting, DueNs: x.DueNs, Date: x.Date})
	return true
}

// recheckWaitFor makes x wait for other jobs again, if an edit or a newer outcome has left the wait_for of x's job
// unmet. It reports whether x waits. If so, x gives up the turn that the overlap policy gave it, and the job's next
// queued execution may start. Unlike a new execution in awaitJobs, x replaces no other waiter.
func recheckWaitFor(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if tx.Knob("ask-wait-for-once") {
		return false
	}
	x.WaitsFor = unmetWaits(tx, j, x)
	if len(x.WaitsFor) == 0 {
		return false
	}
	revokeTurn(tx, x)
	tx.EmitExecution(x, &orrerypb.Event{
		Kind: event.Waiting, Reason: string(execution.ReasonUnmet), DueNs: x.DueNs, Date: x.Date,
	})
	StartQueued(tx, j)
	ReviewBackfill(tx, x.Backfill)
	return true
}

// unmetWaits returns the names of the jobs that an execution must wait for, by its job's current wait_for. These jobs
// lack the required outcome on the execution's date, or will run again for that date. Within a backfill, only the
// backfill's own jobs and outcomes count.
func unmetWaits(tx *txn.Tx, j *txn.Job, x *txn.Execution) (names []string) {
	if len(j.Def.Job.WaitFor) == 0 || x.Date == 0 || waivesAll(x) ||
		gate.Of(gate.SourceOf(x.ExecutionRecord)).WaitFor == gate.Passes || tx.Knob("ignore-wait-for") {
		return nil
	}
	backfill := load.Backfill(tx.KV, x.Backfill)
	for _, need := range j.Def.Job.WaitFor {
		awaited := tx.JobNamed(need.Job)
		if awaited == nil { // a list of jobs is being written, and the awaited job comes later in the list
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
		end := facts.EndOn(ends, schedule.Date(x.Date))
		if tx.Knob("wait-for-any-date") {
			end = execution.Outcome(awaited.LastOutcome)
		}
		if end == execution.OutcomeNone || !need.On.Matches(end) || isDateOpen(tx, awaited, x) {
			names = append(names, need.Job)
		}
	}
	return names
}

// ReviewWaitersOf rechecks the executions that wait for the job j, or for any job that depends on j through needs, and
// releases the executions whose wait_for is now met. Only waiters for the given date are checked, or all waiters if
// date is 0.
//
// The jobs that depend on j are included because unfinished work of j also holds back their waiters: see isDateOpen.
// For example, load needs extract, and report waits for load. While an earlier execution of extract for report's date
// is open, load may run again for that date, so report waits even if load has already succeeded once. When that
// execution of extract ends, report must be rechecked, although its wait_for does not name extract.
func ReviewWaitersOf(tx *txn.Tx, j *txn.Job, date int32) {
	if tx.Meta.Awaiting == 0 || j.Deleted || tx.Knob("never-release") {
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

// ReviewWaitsAfterEdit rechecks the waits that an edit of a job may end: those of the job's own executions, and those
// of executions that wait for the job.
func ReviewWaitsAfterEdit(tx *txn.Tx, j *txn.Job) {
	if j.Awaiting > 0 {
		reviewWaits(tx, j.Uid, records.Queued.Of(j.Uid, index.LaneAwaiting))
	}
	ReviewWaitersOf(tx, j, 0)
}

// reviewWaits rechecks the waiters of the job uid whose index keys have the given prefix. Each waiter continues if its
// wait_for is met, and otherwise records which jobs are still missing.
func reviewWaits(tx *txn.Tx, uid uint64, prefix string) {
	ids := records.AllIDs(tx.KV, prefix)
	slices.Sort(ids) // oldest first; the index is ordered by date
	for _, id := range ids {
		x := tx.Execution(id)
		if x == nil || !facts.AwaitsJobs(x.ExecutionRecord) {
			continue // releasing an earlier waiter has closed or released this one
		}
		j := tx.Job(uid)
		switch names := unmetWaits(tx, j, x); {
		case j.Deleted || j.Over || (x.Backfill != 0 && x.Backfill == tx.StoppingBackfill):
			// The waiter must not start: a caller is ending its job or its backfill.
		case len(names) == 0:
			endWait(tx, j, x)
		case !slices.Equal(names, x.WaitsFor):
			x.WaitsFor = names
			tx.SaveExecution(x)
		}
	}
}

// endWait ends an execution's wait for other jobs, and takes it through the remaining conditions.
func endWait(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	x.WaitsFor = nil
	MarkReleased(tx, x)
	admitAfterWaitFor(tx, j, x, nil)
}
