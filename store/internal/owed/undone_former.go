package owed

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Before version 8, a job only knew how its latest runs had ended. Its undone work is inferred from that until it
// next changes, as a raise cannot process all jobs at once.

// AdoptFormer stores what is inferred about a job, unless it has its records already.
func AdoptFormer(tx *txn.Tx, j *txn.Job) {
	if j.UndoneKnown || j.Deleted || !tx.Has(feature.Owed) {
		return
	}
	j.UndoneKnown = true
	tx.SaveJob(j)
	for _, u := range FormerUndone(tx.KV, j.JobState, func(id uint64) *orrerypb.ExecutionRecord { return RecordOf(tx, id) }) {
		PutUndone(tx, j, u)
	}
}

// RecordOf returns the record of an execution, or nil.
func RecordOf(tx *txn.Tx, id uint64) *orrerypb.ExecutionRecord {
	if x := tx.Execution(id); x != nil {
		return x.ExecutionRecord
	}
	return nil
}

// FormerUndone returns the failure of a job's last run, and its latest miss unless it has run since.
func FormerUndone(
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
	if orrery.News(j.Trouble)&orrery.NewsMissed == 0 || j.LastSkipNs <= ran {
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
	if last != nil || j.SkipsKept == 0 { // otherwise the miss is older than its last run
		since := cmp.Or(first.GetDueNs(), first.GetCreatedNs(), j.LastSkipNs)
		add(last, true, since, cmp.Or(last.GetClosedNs(), j.LastSkipNs))
	}
	return all
}
