package stats

import (
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// recentKept is how many run times of its latest successes a job stores exactly, besides its histograms. Fifteen cover
// two weeks of a daily job.
const recentKept = 15

// RecordRunTime adds the time between the start and the finish of result to the run times of the execution's job. A
// result without a start counts as zero. Lost and cancelled attempts are ignored, because they do not predict how long
// the next run takes. If the job's median grows, the leader is asked to check the finish_by deadlines that depend on
// the job.
func RecordRunTime(tx *txn.Tx, x *txn.Execution, outcome execution.Outcome, result *orrerypb.Result) {
	stopped := x.Cancelling != "" && facts.StoppedOutcome(x.Cancelling) == execution.OutcomeCancelled
	unneeded := tx.State.NoHistory && tx.Meta.FinishChecks == 0
	if unneeded || stopped || outcome == execution.OutcomeLost {
		return
	}
	j, ran := tx.Job(x.Uid), time.Duration(0)
	if result.GetStartedNs() != 0 {
		ran = time.Duration(result.GetFinishedNs() - result.GetStartedNs())
	}
	hasDeadlines, oldMedian := tx.Meta.FinishChecks > 0, time.Duration(0)
	if hasDeadlines { // only finish_by depends on medians
		oldMedian = spans.Median(j.JobState)
	}
	j.Succeeded, j.Failed = spans.Add(j.Succeeded, j.Failed, outcome, ran)
	if outcome == execution.OutcomeSucceeded {
		j.RecentMs = append(j.RecentMs[max(0, len(j.RecentMs)+1-recentKept):],
			uint32(min(max(ran.Milliseconds(), 0), math.MaxUint32)))
	}
	tx.SaveJob(j)
	if hasDeadlines && spans.Median(j.JobState) > oldMedian {
		tx.RecheckFinishBy(j, 0)
	}
}

// RecordUsualItems stores in the job how many items a closed execution had, and the mean run time of one item. The
// execution's own run time cannot tell that, because it depends on how many items ran in parallel. If no item was
// timed, the previous mean stays. x must have fanned out.
func RecordUsualItems(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	var sum, n int64
	for _, slot := range tx.Slots(x) {
		result := facts.LastAttempt(slot).GetResult()
		if result.GetStartedNs() != 0 && slot.Outcome != uint32(execution.OutcomeCancelled) {
			sum, n = sum+max(result.FinishedNs-result.StartedNs, 0), n+1
		}
	}
	mean := j.UsualItems.GetMeanNs()
	if n > 0 {
		mean = sum / n
	}
	j.UsualItems = &orrerypb.UsualItems{Count: x.Progress.Slots, MeanNs: mean}
	tx.SaveJob(j)
}

// RunTimes returns histograms of how long a job's successful and failed attempts ran. An empty histogram is nil. If
// the job stores no histograms, as before version 5, they are computed from its history.
func RunTimes(s *txn.State, j *orrerypb.JobState) (succeeded, failed *orrerypb.Spans) {
	if j.GetSucceeded() != nil || j.GetFailed() != nil {
		return j.GetSucceeded(), j.GetFailed()
	}
	s.KV.View(func(t *kv.Tx) {
		for _, id := range records.AllIDs(t, records.Runs.Of(j.GetUid())) {
			for _, slot := range load.Execution(t, id).GetSlots() {
				for _, a := range slot.GetAttempts() {
					ran := time.Duration(a.GetResult().GetFinishedNs() - a.GetResult().GetStartedNs())
					switch {
					case a.GetResult().GetStartedNs() == 0:
					case a.GetOutcome() == uint32(execution.OutcomeSucceeded),
						a.GetOutcome() == uint32(execution.OutcomeFailed):
						succeeded, failed = spans.Add(succeeded, failed, execution.Outcome(a.GetOutcome()), ran)
					}
				}
			}
		}
	})
	return succeeded, failed
}
