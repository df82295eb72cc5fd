package history

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job's history contains its latest runs, up to its limit, and the latest failure. From
// version 3 on, skips are stored separately: otherwise a job that is due each second during a
// long run would lose its history in seconds.

// SkipsKept is how many skip records a job keeps at most: each covers a span of due times, or
// one manual request.
const SkipsKept = 20

// SetSkipsApart reorders a history from before version 3 when it first changes: a raise cannot
// process all histories at once.
func SetSkipsApart(tx *txn.Tx, j *txn.Job) {
	if j.SkipsApart || !tx.Has(feature.SkipsApart) {
		return
	}
	j.SkipsApart = true
	var latest uint64 // index of the entry with which a run failed
	for _, id := range records.AllIDs(tx.KV, records.Runs.Of(j.Uid)) {
		x := tx.Execution(id)
		switch orrery.Outcome(x.Outcome) {
		case orrery.OutcomeSkipped:
			x.Skips = 1
			tx.Save(x)
			j.SkipCount++
			j.LastSkipNs = max(j.LastSkipNs, x.ClosedNs)
		case orrery.OutcomeFailed, orrery.OutcomeLost:
			if x.ClosedIndex >= latest {
				latest = x.ClosedIndex
				j.LastFailure = id
			}
		}
	}
	tx.SaveJob(j)
}

// KeepSkip adds a skip to the history. It extends the previous record if they only differ in
// their due times and no job runs after this one.
func KeepSkip(tx *txn.Tx, j *txn.Job, x *txn.Execution) {
	j.SkipCount++
	j.LastSkipNs = tx.At
	created := x.Counts == index.Counts{} // by the command that skips it
	_, parent := records.FirstID(tx.KV, records.Edges.Of(j.Name))
	last := tx.Execution(j.LastSkip)
	if created && !parent && last != nil && extendsSkip(last.ExecutionRecord, x.ExecutionRecord) {
		last.SkippedToNs = max(x.DueNs, x.SkippedToNs)
		last.Skips++
		last.ClosedNs = x.ClosedNs
		last.ClosedIndex = x.ClosedIndex
		x.Gone = true
		tx.Save(last)
		Archive(tx, last)
		tx.SaveJob(j)
		return
	}
	x.Skips = 1
	tx.Save(x)
	Archive(tx, x)
	if created {
		j.LastSkip = x.Id
	}
	tx.SaveJob(j)
}

// extendsSkip reports whether a skip follows the last one directly, with the same reason and
// blocker. last_skip shows that no other execution came in between.
func extendsSkip(last, x *orrerypb.ExecutionRecord) bool {
	return x.DueNs > last.DueNs && x.Cause == last.Cause && orrery.CauseKind(x.Cause) == orrery.CauseScheduled &&
		x.Reason == last.Reason && x.Blocker == last.Blocker && x.Pause == last.Pause && x.JobVersion == last.JobVersion &&
		(!x.Owed || facts.SameWork(last, x))
}
