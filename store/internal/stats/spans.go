package stats

import (
	"math"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// recentKept is how many run times of a job are kept exactly: two weeks of a daily job.
const recentKept = 15

// Spans returns how long the attempts of a job ran, from its record, or from its history if
// they ran before the cluster was raised to version 5 of Apply.
func Spans(s *txn.State, j *orrerypb.JobState) (succeeded, failed *orrerypb.Spans) {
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
					case a.GetOutcome() == uint32(orrery.OutcomeSucceeded),
						a.GetOutcome() == uint32(orrery.OutcomeFailed):
						succeeded, failed = spans.Add(succeeded, failed, orrery.Outcome(a.GetOutcome()), ran)
					}
				}
			}
		}
	})
	return succeeded, failed
}

// KeepSpan records how long an attempt ran, by its member's monotonic clock. Lost and cancelled attempts
// are ignored: they do not predict the next.
func KeepSpan(tx *txn.Tx, x *txn.Execution, how orrery.Outcome, result *orrerypb.Result) {
	stopped := x.Cancelling != "" && facts.StoppedOutcome(x.Cancelling) == orrery.OutcomeCancelled
	if !tx.Has(feature.Spans) || (tx.State.NoHistory && tx.Meta.FinishChecks == 0) || stopped || how == orrery.OutcomeLost {
		return
	}
	j, ran := tx.Job(x.Uid), time.Duration(0)
	if result.GetStartedNs() != 0 {
		ran = time.Duration(result.GetFinishedNs() - result.GetStartedNs())
	}
	promised, before := tx.Meta.FinishChecks > 0, time.Duration(0)
	if promised { // only finish_by depends on medians
		before = spans.Median(j.JobState)
	}
	j.Succeeded, j.Failed = spans.Add(j.Succeeded, j.Failed, how, ran)
	if how == orrery.OutcomeSucceeded && tx.Has(feature.Holds) {
		j.RecentMs = append(j.RecentMs[max(0, len(j.RecentMs)+1-recentKept):],
			uint32(min(max(ran.Milliseconds(), 0), math.MaxUint32)))
	}
	tx.SaveJob(j)
	if promised && spans.Median(j.JobState) > before {
		tx.CheckSoon(j, 0)
	}
}

// KeepUsualItems records how many items an execution had, and how long they ran. Its span covers them all, and so
// depends on parallel and on the members.
func KeepUsualItems(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	var sum, n int64
	for _, slot := range tx.Slots(x) {
		result := facts.LastAttempt(slot).GetResult()
		if result.GetStartedNs() != 0 && slot.Outcome != uint32(orrery.OutcomeCancelled) {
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
