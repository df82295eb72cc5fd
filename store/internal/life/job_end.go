package life

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// When a job is over, from version 3 on:
//
// After its expires_at, a job is no longer due and no longer runs after others. It stays, with
// its history, until it is deleted.
//
// An ephemeral job ends with its first success: the same entry deletes it, or, while other jobs
// need it, marks it as over and deletes it with the last of them. Until then its executions
// never overlap, whatever the policy, or two could succeed. A run that began before an edit
// counts if the job still does the same work: see [orrery.Job.SameWork]. Only an edit of its
// work or schedule restarts a job that is over; a restore, or disabling and enabling it, does
// not.
//
// Before version 3 the Janitor deleted both kinds some time later.

// Deprecated: Use [orrery.ReasonOver].
const ReasonOver = orrery.ReasonOver

// completesEphemeral reports whether a successful execution completes its ephemeral job.
func completesEphemeral(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	return tx.Has(feature.JobEnds) && !j.Deleted && j.Def.Record.Job.Ephemeral && !tx.Knob("ephemeral-goes-on") &&
		x.Def.Job.SameWork(j.Def.Job)
}

// retire ends an ephemeral job.
func retire(tx *txn.Tx, j *txn.Job) {
	if _, needed := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !needed {
		Remove(tx, j, orrery.ReasonOver)
		return
	}
	if !j.Over {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobOver})
	}
	j.Over = true
	j.NextNs = 0
	j.Blocked = true
	tx.SaveJob(j)
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() && !facts.IsRunning(x.ExecutionRecord) {
			StopAttempts(tx, x, orrery.ReasonOver)
		}
	}
	j.Blocked = false
	if tx.Has(feature.Rechecks) { // a due time that is dropped no longer keeps a date open
		ReviewWaitersOf(tx, j, 0)
	}
}

// DeleteUnneeded deletes the jobs in needs that are over and that no other job needs any more. While a
// list of jobs is written, the deletion is deferred to the end of the list.
func DeleteUnneeded(tx *txn.Tx, needs []orrery.Need) {
	if tx.DeferDeletes {
		tx.Deferred = append(tx.Deferred, needs...)
		return
	}
	for _, need := range needs {
		j := tx.JobNamed(need.Job)
		if j == nil || !j.Over {
			continue
		}
		if _, needed := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !needed {
			Remove(tx, j, orrery.ReasonOver)
		}
	}
}

// IsOver reports whether a job is over, and so no longer runs after others.
func IsOver(tx *txn.Tx, j *txn.Job) bool {
	expires := j.Def.Record.Job.ExpiresAtNs
	return tx.Has(feature.JobEnds) && (j.Over || (expires != 0 && expires <= tx.At))
}

// MigrateExpiries keeps the jobs that version 2 was about to delete, except ephemeral ones
// that have succeeded in their current version.
func MigrateExpiries(tx *txn.Tx) {
	var rows []string
	var done []*txn.Job
	tx.KV.Scan(records.Expiries.Prefix, "", func(key, _ string) bool {
		rows = append(rows, key)
		return true
	})
	for _, key := range rows {
		tx.KV.Del(key)
		if records.Expiries.Time(key) > tx.At {
			continue // not an ephemeral job that has succeeded: the key of such a job has the time of that success
		}
		if j := tx.Job(records.LastNumber(key)); j.Def.Record.Job.Ephemeral && j.LastSuccessNs > j.Def.Record.UpdatedNs {
			done = append(done, j)
		}
	}
	for _, j := range tx.Jobs {
		j.Expiry = 0
	}
	for _, j := range done {
		if !j.Deleted {
			retire(tx, j)
		}
	}
}
