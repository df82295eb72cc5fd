package owed

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// MigrateJob stores the undone records that [InferUndone] finds for a job from before version 8. Call it before
// changing the job's undone records or its latest outcome. Each job is converted once, on first use, because
// converting all jobs in one log entry would take too long.
func MigrateJob(tx *txn.Tx, j *txn.Job) {
	if j.UndoneKnown || j.Deleted || !tx.Has(feature.Owed) {
		return
	}
	j.UndoneKnown = true
	tx.SaveJob(j)
	record := func(id uint64) *orrerypb.ExecutionRecord { return ExecutionRecord(tx, id) }
	for _, u := range InferUndone(tx.KV, j.JobState, record) {
		PutUndone(tx, j, u)
	}
}

// InferUndone derives undone records for a job from before version 8, which knows only how its latest runs ended. It
// returns at most two: a failure if the last run failed, and a miss if the job has missed a run since it last ran.
// record loads an execution by id, or returns nil.
func InferUndone(
	t *kv.Tx, j *orrerypb.JobState, record func(id uint64) *orrerypb.ExecutionRecord,
) (all []*orrerypb.Undone) {
	add := func(x *orrerypb.ExecutionRecord, missed bool, since, at int64) {
		u := &orrerypb.Undone{Former: true, Missed: missed, Scope: j.Scope, SinceNs: since, AtNs: at}
		if x != nil {
			u.Execution = x.Id
			u.Date = x.Date
			u.Scope = x.Scope
			u.Booking = facts.BookingKeyOf(x)
		}
		all = append(all, u)
	}
	if facts.IsFailure(j.LastOutcome) {
		add(record(j.LastFailure), false, j.LastErrorNs, j.LastErrorNs)
	}
	ran := max(j.LastSuccessNs, j.LastErrorNs)
	if job.News(j.Trouble)&job.NewsMissed == 0 || j.LastSkipNs <= ran {
		return all
	}
	var first, last *orrerypb.ExecutionRecord
	t.ScanDown(records.Skips.Of(j.Uid), "", func(key, _ string) bool {
		x := record(records.LastNumber(key))
		if x.Missed && x.ClosedNs > ran {
			first, last = x, cmp.Or(last, x)
		}
		return x.ClosedNs > ran
	})
	// If the job keeps skips and none of the recent ones is a miss, the miss happened before the last run.
	if last != nil || j.SkipsKept == 0 {
		since := cmp.Or(first.GetDueNs(), first.GetCreatedNs(), j.LastSkipNs)
		add(last, true, since, cmp.Or(last.GetClosedNs(), j.LastSkipNs))
	}
	return all
}

// ExecutionRecord returns the record of an execution as the transaction sees it, or nil if the state has no such
// execution.
func ExecutionRecord(tx *txn.Tx, id uint64) *orrerypb.ExecutionRecord {
	if x := tx.Execution(id); x != nil {
		return x.ExecutionRecord
	}
	return nil
}
