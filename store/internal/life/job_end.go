package life

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A job ends when it is deleted, or when it is over. A job can be over in two ways.
//
// After its expires_at, a job is no longer due and no longer runs after other jobs. The job and its history stay until
// someone deletes the job.
//
// An ephemeral job is deleted by its first success. While other jobs depend on it, it is only marked as over, and is
// deleted with the last of those jobs. Its executions never overlap, whatever its policy says, because two could then
// succeed. Only an edit of its work or its schedule restarts it; a restore does not, nor does disabling and enabling
// it.

// IsOver reports whether a job has expired, or is ephemeral and has succeeded. Such a job no longer runs for its
// parents or its bookings.
func IsOver(tx *txn.Tx, j *txn.Job) bool {
	expires := j.Def.Record.Job.ExpiresAtNs
	return j.Over || (expires != 0 && expires <= tx.At)
}

// RemoveJob deletes a job, frees its name and cancels its waiting executions. Running attempts may finish, but get no
// retry. The job's record stays, marked as deleted, until nothing refers to it. reason goes into the event.
func RemoveJob(tx *txn.Tx, j *txn.Job, reason execution.Reason) {
	j.Deleted = true // first, so that the executions that close below start no others of this job
	j.NextNs = 0
	history.DisownCut(tx, j.Cut)
	tx.KV.Del(records.Names.Key(j.Name))
	catalog.ReindexJob(tx, j, j.Def)
	catalog.EndFailurePause(tx, j)
	owed.ClearUndone(tx, j)
	alerts.RenewFinishCheck(tx, j)
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.JobDeleted, Reason: string(reason)})
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		// Closing one execution may end its backfill, which skips later executions in the list.
		if x := tx.Execution(id); x != nil && !x.Closed() {
			abandon(tx, x)
		}
	}
	if !tx.DeferDeletes { // a list does that once for all its jobs
		alerts.KeepLastWebhooks(tx, j)
	}
	for _, version := range catalog.KeptVersions(tx.KV, j.Uid, j.Oldest, j.Version) {
		history.DropVersionIfUnused(tx, j, version)
	}
	tx.DropJobIfUnused(j)
	DeleteUnneeded(tx, slices.Concat(j.Def.Job.Needs, j.Def.Job.WaitFor))
}

// abandon cancels the waiting parts of an execution whose job is deleted. The execution closes at once, unless a member
// still runs one of its attempts.
func abandon(tx *txn.Tx, x *txn.Execution) {
	switch {
	case !facts.HasSlots(x.ExecutionRecord):
		Close(tx, x, execution.OutcomeCancelled, execution.ReasonDeleted)
	case x.Elsewhere: // a deleted job accepts no pings, so the end would never be reported
		StopAttempts(tx, x, execution.ReasonDeleted)
	default:
		attempts.CloseWaiting(tx, x, execution.OutcomeCancelled)
		CloseIfDone(tx, x)
	}
}

// completesEphemeral reports whether a successful execution ends its job, because the job is ephemeral. An execution of
// an older version counts only if the job still does the same work; see [job.Job.SameWork].
func completesEphemeral(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	return !j.Deleted && j.Def.Record.Job.Ephemeral && !tx.Knob("ephemeral-goes-on") &&
		x.Def.Job.SameWork(j.Def.Job)
}

// retireEphemeral deletes an ephemeral job that has succeeded. If other jobs depend on the job, it is marked as over
// instead, and its executions that are not running are cancelled.
func retireEphemeral(tx *txn.Tx, j *txn.Job) {
	if _, needed := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !needed {
		RemoveJob(tx, j, execution.ReasonOver)
		return
	}
	if !j.Over {
		tx.EmitJob(j, &orrerypb.Event{Kind: event.JobOver})
	}
	j.Over = true
	j.NextNs = 0
	j.QueueBlocked = true // cancelling one execution must not start the next
	tx.SaveJob(j)
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x != nil && !x.Closed() && !facts.IsRunning(x.ExecutionRecord) {
			StopAttempts(tx, x, execution.ReasonOver)
		}
	}
	j.QueueBlocked = false
	// waiters may have waited for the due time that was dropped above
	ReviewWaitersOf(tx, j, 0)
}

// DeleteUnneeded deletes the ephemeral jobs among needs that have succeeded, and on which no job depends any more.
// While a list of jobs is being written it only notes them in tx.Deferred, because a later job of the list may need
// them.
func DeleteUnneeded(tx *txn.Tx, needs []job.Need) {
	if tx.DeferDeletes {
		tx.DeferredDeletes = append(tx.DeferredDeletes, needs...)
		return
	}
	for _, need := range needs {
		j := tx.JobNamed(need.Job)
		if j == nil || !j.Over {
			continue
		}
		if _, needed := records.FirstID(tx.KV, records.Edges.Of(j.Name)); !needed {
			RemoveJob(tx, j, execution.ReasonOver)
		}
	}
}
