package life

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/cache"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/dues"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Close gives an open execution its outcome, and carries out everything that follows: history, counters, child jobs,
// notifications, and the start of executions that have waited. Any slots of the execution must be closed and back in
// its record; [CloseIfDone] sees to that. Afterwards x can still be read, but may have left the history.
//
// Close is recursive: a waiter that it releases may be skipped, and a backfill that it cancels closes more executions,
// all before the outer call continues. A work queue would be flatter, but would emit events and allot ids in another
// order, and old logs must replay to the same state. For the same reason, even steps that do not depend on each other
// must keep their order.
func Close(tx *txn.Tx, x *txn.Execution, outcome execution.Outcome, reason execution.Reason) {
	j := tx.Job(x.Uid)

	// 1. Write the end into the execution. Almost every later step reads the outcome from there.
	if outcome == execution.OutcomeSucceeded {
		alerts.ReportAway(tx, j, x) // like every miss, before the execution has an outcome
	}
	if owed.DropsDueTime(x, reason) {
		alerts.ReportMissed(tx, j, x, reason)
	}
	chains.AbandonFollowUp(tx, x, reason)
	x.Outcome = uint32(outcome)
	x.Reason = string(reason)
	owed.YieldDueTime(x)
	owed.NoteTakenOver(tx, x)
	owed.NoteDoneMeanwhile(tx, x)
	chains.WithdrawValues(tx, x)
	x.ClosedNs = tx.At
	x.ClosedIndex = tx.Index
	x.Ready = false
	x.ReadyNs = 0
	x.TookNs = runTime(x.ExecutionRecord)
	// Slow alerts and finish_by predict how long a whole list takes, so a repair or a choice of items is no sample. An
	// execution that does not fan out was sampled when its attempts ended.
	if x.Progress.GetStarted() > 0 && x.Repairs == 0 && !x.Chosen {
		stats.RecordRunTime(tx, x, outcome, &orrerypb.Result{StartedNs: tx.At - x.TookNs, FinishedNs: tx.At})
		stats.RecordUsualItems(tx, j, x)
	}

	// 2. Update the due time, the job's count for pause_after and the booking, and take the output for child jobs out
	// of the slots. ApplyPauseAfter and TakeHandedOutput both change the execution, so they must precede phase 4, which
	// copies the execution for the archive.
	if outcome == execution.OutcomeSkipped {
		dues.Unfire(tx, j, x)
	}
	catalog.ApplyPauseAfter(tx, j, x)
	bookings.End(tx, j, x)
	handed := chains.TakeHandedOutput(tx, x)

	// 3. Move the execution from the indices of open executions to the history. From here on it neither occupies its
	// job nor keeps its date open, which phases 7 to 9 rely on.
	switch {
	case tx.State.NoHistory:
		history.Drop(tx, x)
	case outcome == execution.OutcomeSkipped:
		history.AddSkip(tx, j, x)
	default:
		tx.SaveExecution(x)
		history.Archive(tx, x)
	}

	// 4. Count and announce the end. Track comes first: a success that makes up for an earlier failure is notified as a
	// recovery. RecordEnd reads the job's previous outcome, which CountEnd overwrites. Nothing so far starts or closes
	// another execution, so this end is counted and announced before any end that it causes.
	settled := owed.Track(tx, j, x)
	for _, key := range settled.Bookings {
		bookings.Dismiss(tx, j, key)
	}
	for _, old := range settled.Repaired {
		chains.ShortenRepair(tx, old)
	}
	end := alerts.RecordEnd(tx, j, x, settled.Any)
	stats.CountEnd(tx, j, x)
	stats.CountDay(tx, outcome)
	tx.State.EndCounts.Add(tx.At, cache.EndKind{Scope: x.Scope, Outcome: outcome})
	tx.EmitClosed(x)
	bookings.CountInBackfill(tx, j, x)

	// 5. Queue the child jobs and the notifications. Approvals are reviewed after the chain has handed its new values
	// down. A record that stands for a span of skipped due times triggers no child.
	if x.SkippedToNs == 0 {
		chains.ContinueAfter(tx, x, handed)
		reviewApprovalsAfterRepair(tx, x)
	}
	// A reopened execution that ends as it did before has been notified already.
	if outcome != execution.OutcomeSkipped && x.Outcome != x.FormerOutcome {
		alerts.NotifyEnd(tx, x, end)
	}

	// 6. Release the executions whose wait_for names this job. The children must be queued by now: a queued child keeps
	// its date open, so a waiter for that child does not start on an older outcome.
	recordDateOutcome(tx, j, x)

	// 7. Remove what is no longer needed. Trimming must follow phase 5, which marks the executions to spare: the last
	// failure, and those with undone work. An ephemeral job and a failed backfill must end before phase 9, which would
	// otherwise start their next execution.
	history.Trim(tx, j)
	if outcome == execution.OutcomeSucceeded && !stats.PartiallyFailed(tx, x) && completesEphemeral(tx, j, x) {
		retireEphemeral(tx, j)
	}
	history.DropVersionIfUnused(tx, j, x.JobVersion)
	stopBackfillOnFailure(tx, x)

	// 8. Pass the turn on. Executions that already wait go before new follow-ups. The backfill is reviewed last,
	// because children and follow-ups can add to its open executions, and it ends when it has none.
	if items.IsRoll(x.ExecutionRecord) {
		// A roll has follow-ups only in other jobs. They come first, because an emptied roll closes as soon as it has its
		// turn, and its own follow-ups must wait for them.
		admitFollowUps(tx, x)
	}
	StartQueued(tx, j)
	admitFollowUps(tx, x)
	ReviewBackfill(tx, x.Backfill)
}

// runTime returns how long a closed execution ran, in nanoseconds, or 0 if it had no attempt. For a fan-out, that is
// the time from its start to its end. Otherwise it is the time of the longest slot, including retries.
//
// A slot's last attempt is timed by its member's monotonic clock, if the result has times. Everything else is timed by
// the leaders' timestamps.
func runTime(x *orrerypb.ExecutionRecord) (longest int64) {
	if x.Progress.GetStarted() > 0 {
		return max(0, x.ClosedNs-x.StartedNs)
	}
	for _, slot := range x.Slots {
		if last := facts.LastAttempt(slot); last != nil {
			ran := last.EndedNs - last.AssignedNs
			if result := last.Result; result.GetStartedNs() != 0 && result.FinishedNs != 0 {
				ran = result.FinishedNs - result.StartedNs
			}
			longest = max(longest, ran+max(0, last.AssignedNs-slot.Attempts[0].AssignedNs))
		}
	}
	return longest
}

// admitFollowUps creates the follow-ups that the end of an execution makes possible. A follow-up is an automatic repair
// in a job that follows its parent item by item. For example, if item b fails in the parent, the child runs only a and
// c. Once a repair of the parent succeeds for b, a follow-up runs b in the child.
func admitFollowUps(tx *txn.Tx, ended *txn.Execution) {
	for items.HasRows(ended.ExecutionRecord) {
		old := chains.NextToFollowUp(tx, load.Tree(tx.KV, ended.Root), ended)
		if old == nil {
			return
		}
		x := chains.NewRepair(tx, old)
		x.FollowUp = true
		x.Author = nil
		x.RequestId = ""
		x.Given = sharedValues(x)
		if tx.Knob("follow-up-runs-all") {
			chains.RerunRows(x, old.ExecutionRecord, items.Rows(old.ExecutionRecord))
		} else {
			chains.RerunRows(x, old.ExecutionRecord, nil)
		}
		bookings.FollowInBackfill(tx, x, old, ended)
		Admit(tx, tx.Job(x.Uid), x, nil)
	}
}

// sharedValues returns the given values of a follow-up that apply to all items. It drops parameters that each item
// takes from its own result in the parent: a person who overrode such a parameter did so for other items.
func sharedValues(x *txn.Execution) *orrerypb.Values {
	j := &x.Def.Job
	parent := values.FollowedParent(j, x.Parents)
	if x.Given == nil || parent == nil {
		return x.Given
	}
	shared := job.SharedParams(j, job.Given{}, wire.ToParent(parent)).Names()
	values := proto.CloneOf(x.Given)
	maps.DeleteFunc(values.Plain, func(name, _ string) bool { return !slices.Contains(shared, name) })
	maps.DeleteFunc(values.Sealed, func(name string, _ []byte) bool { return !slices.Contains(shared, name) })
	return values
}
