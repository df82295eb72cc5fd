package store

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Before version 8, a job only knew how its latest runs had ended. Its undone work is inferred from that until it
// next changes, as a raise cannot process all jobs at once.

// adoptFormer stores what is inferred about a job, unless it has its records already.
func (c *transaction) adoptFormer(j *job) {
	if j.UndoneKnown || j.Deleted || !c.Has(feature.Owed) {
		return
	}
	j.UndoneKnown = true
	c.saveJob(j)
	for _, u := range formerUndone(c.Tx, j.JobState, c.recordOf) {
		c.putUndone(j, u)
	}
}

// recordOf returns the record of an execution, or nil.
func (c *transaction) recordOf(id uint64) *orrerypb.ExecutionRecord {
	if x := c.execution(id); x != nil {
		return x.ExecutionRecord
	}
	return nil
}

// formerUndone returns the failure of a job's last run, and its latest miss unless it has run since.
func formerUndone(
	t *tx, j *orrerypb.JobState, record func(id uint64) *orrerypb.ExecutionRecord,
) (all []*orrerypb.Undone) {
	add := func(x *orrerypb.ExecutionRecord, missed bool, since, at int64) {
		u := &orrerypb.Undone{Former: true, Missed: missed, Scope: j.Scope, SinceNs: since, AtNs: at}
		if x != nil {
			u.Execution = x.Id
			u.Date = x.Date
			u.Scope = x.Scope
			u.Booking = BookingKeyOf(x)
		}
		all = append(all, u)
	}
	if isFailure(j.LastOutcome) {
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
