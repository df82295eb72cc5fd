package alerts

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/stats"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Commands lists the commands that report and acknowledge problems.
var Commands = []txn.Command{
	slowCommand, stuckCommand, countCallsCommand, acknowledgeCommand, acknowledgeProblemCommand,
}

// RecordEnd updates a job's trouble for an execution that has just closed, and returns the occasion to pass to
// [NotifyEnd]: the outcome, any new problems, and the problems from which the job has recovered. settled says that the
// execution has completed work that was undone or late.
//
// Call RecordEnd before [stats.CountEnd], because the trouble may be inferred from the job's previous outcome.
func RecordEnd(tx *txn.Tx, j *txn.Job, x *txn.Execution, settled bool) job.Occasion {
	o := job.Occasion{Ended: execution.Outcome(x.Outcome)}
	if o.Ended == execution.OutcomeSkipped {
		return o
	}
	switch outdated := stats.IsOutdated(tx, j, x); {
	case outdated && facts.IsFailure(x.Outcome):
		o.News = job.NewsFailure
	case outdated: // a newer run has already determined the job's trouble
	case facts.IsFailure(x.Outcome):
		o.News = job.NewsFailure
		if len(x.Slots) == 0 && x.Progress == nil && !x.Missed && x.Problem == "" {
			o.News |= job.NewsMissed // the execution failed without ever starting
		}
		addTrouble(tx, j, o.News)
	case x.Backfill != 0 && !settled:
		// A backfill's run for one date is no recovery from a problem on another date.
		addTrouble(tx, j, 0)
	case o.Ended == execution.OutcomeSucceeded && !otherIsSlowOrStuck(tx, j, x) && !tx.Knob("forget-trouble"):
		o.Recovers = tryRecover(tx, j)
	}
	return o
}

// addTrouble adds problems to a job's trouble, and saves the job. A new problem also ends the job's status as
// dismissed. With news 0, it only stores the trouble that the job's latest outcome implies, so that the trouble
// survives the next outcome.
func addTrouble(tx *txn.Tx, j *txn.Job, news job.News) {
	j.Trouble = uint32(facts.TroubleOf(j.JobState) | news)
	j.Dismissed = j.Dismissed && news == 0
	tx.SaveJob(j)
}

// tryRecover clears a job's trouble after a success, and returns the problems that have ended. While the job is late
// or has undone work, the trouble stays and the result is 0.
func tryRecover(tx *txn.Tx, j *txn.Job) (problems job.News) {
	unacknowledgeCured(tx, j)
	if j.Late != nil || HasUndoneRuns(tx, j) {
		addTrouble(tx, j, 0)
		return 0
	}
	problems = facts.TroubleOf(j.JobState)
	j.Trouble = 0
	j.MissedNs = 0
	j.Dismissed = false
	j.Stuck = nil
	return problems
}

// HasUndoneRuns reports whether any of a job's own runs has left work undone, including work whose record was dropped
// for lack of room. Work that never ran because its chain stopped at an earlier job does not count. Nor do outdated
// successes, or members that were left out, or a failure's alert would stay open for as long as any member is drained.
func HasUndoneRuns(tx *txn.Tx, j *txn.Job) (has bool) {
	if j.Undone > 0 {
		load.ScanUndone(tx.KV, j.Uid, func(u *orrerypb.Undone) bool {
			has = u.Behind == 0 && u.Reason != items.ReasonLeftOut && u.Reason != work.ReasonOutdated
			return !has
		})
	}
	return has || j.UndoneDropped > 0
}

// MissedAgain is the least time between two notifications that a job keeps missing its runs. Without it, a job that is
// due every minute would send a message every minute. It is shorter than a day, so that each miss of a daily job is
// reported, and alerts that expire after a day are renewed.
const MissedAgain = 20 * time.Hour

// ReportMissed marks an execution as not having started in time, adds the miss to the job's trouble, and queues a
// notification, at most once per [MissedAgain] until the job recovers. An execution is reported only once, whatever
// happens to it later. Runs of backfills are ignored, because they are late on purpose. The caller saves the
// execution.
//
// Typical misses are a due time that passed without a catch-up, and a run that found no member or passed its start
// deadline. An ordinary skip by the overlap policy is no miss: if the blocking execution is slow, that has its own
// alert.
func ReportMissed(tx *txn.Tx, j *txn.Job, x *txn.Execution, reason execution.Reason) {
	if x.Missed || x.Backfill != 0 {
		return
	}
	x.Missed = true
	addTrouble(tx, j, job.NewsMissed)
	tx.EmitExecution(x, &orrerypb.Event{
		Kind:        event.Missed,
		Reason:      string(reason),
		DueNs:       x.DueNs,
		SkippedToNs: x.SkippedToNs,
	})
	if j.MissedNs != 0 && tx.At-j.MissedNs < int64(MissedAgain) {
		return
	}
	if notifyOccasion(tx, x, NotificationMissed, reason, job.Occasion{News: job.NewsMissed}) {
		j.MissedNs = tx.At
		tx.SaveJob(j)
	}
}

// ReportAway reports a roll as missed if it is about to succeed without members that were away. Like any undone work,
// those members delay the job's recovery. The caller saves the execution.
func ReportAway(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	if items.Count(x.Others, items.Away.Is) > 0 {
		ReportMissed(tx, j, x, execution.Reason(items.ReasonAway))
	}
}
