package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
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
func (c *transaction) completesEphemeral(j *job, x *execution) bool {
	return c.Has(feature.JobEnds) && !j.Deleted && j.def.Record.Job.Ephemeral && !c.Knob("ephemeral-goes-on") &&
		x.def.Job.SameWork(j.def.Job)
}

// staysOver reports whether a job that was over stays so in its next version.
func staysOver(former, next *Definition) bool {
	var settings orrery.ClusterConfig // the defaults, so that the result does not depend on the cluster's settings
	return next.Job.Ephemeral && next.Job.SameWork(former.Job) &&
		next.Job.WithDefaults(settings).SameSchedule(former.Job.WithDefaults(settings))
}

// retire ends an ephemeral job.
func (c *transaction) retire(j *job) {
	if _, needed := records.FirstID(c.Tx, records.Edges.Of(j.Name)); !needed {
		c.remove(j, orrery.ReasonOver)
		return
	}
	if !j.Over {
		c.emitJob(j, &orrerypb.Event{Kind: EventJobOver})
	}
	j.Over = true
	j.NextNs = 0
	j.blocked = true
	c.saveJob(j)
	for _, id := range openIDs(c.Tx, j.Uid) {
		if x := c.execution(id); x != nil && !x.closed() && !isRunning(x.ExecutionRecord) {
			c.stopAttempts(x, orrery.ReasonOver)
		}
	}
	j.blocked = false
	if c.Has(feature.Rechecks) { // a due time that is dropped no longer keeps a date open
		c.reviewWaitersOf(j, 0)
	}
}

// deleteUnneeded deletes the jobs in needs that are over and that no other job needs any more. While a
// list of jobs is written, the deletion is deferred to the end of the list.
func (c *transaction) deleteUnneeded(needs []orrery.Need) {
	if c.deferDeletes {
		c.deferred = append(c.deferred, needs...)
		return
	}
	for _, need := range needs {
		j := c.jobNamed(need.Job)
		if j == nil || !j.Over {
			continue
		}
		if _, needed := records.FirstID(c.Tx, records.Edges.Of(j.Name)); !needed {
			c.remove(j, orrery.ReasonOver)
		}
	}
}

// keepsExpired reports whether expired jobs are kept.
func (c *transaction) keepsExpired() bool {
	return c.Has(feature.JobEnds) && !c.Knob("expiry-deletes")
}

// isOver reports whether a job is over, and so no longer runs after others.
func (c *transaction) isOver(j *job) bool {
	expires := j.def.Record.Job.ExpiresAtNs
	return c.Has(feature.JobEnds) && (j.Over || (expires != 0 && expires <= c.At))
}

// overlapOf returns the overlap policy of a job, which depends on the state's version.
func overlapOf(def *Definition, hasJobEnds bool) orrery.Overlap {
	if hasJobEnds && def.Record.Job.Ephemeral && def.Job.Overlap == orrery.OverlapAllow {
		return orrery.OverlapSkip
	}
	return def.Job.Overlap
}

// migrateExpiries keeps the jobs that version 2 was about to delete, except ephemeral ones
// that have succeeded in their current version.
func (c *transaction) migrateExpiries() {
	var rows []string
	var done []*job
	c.Tx.Scan(records.Expiries.Prefix, "", func(key, _ string) bool {
		rows = append(rows, key)
		return true
	})
	for _, key := range rows {
		c.Tx.Del(key)
		if records.Expiries.Time(key) > c.At {
			continue // not an ephemeral job that has succeeded: the key of such a job has the time of that success
		}
		if j := c.job(records.LastNumber(key)); j.def.Record.Job.Ephemeral && j.LastSuccessNs > j.def.Record.UpdatedNs {
			done = append(done, j)
		}
	}
	for _, j := range c.jobs {
		j.expiry = 0
	}
	for _, j := range done {
		if !j.Deleted {
			c.retire(j)
		}
	}
}

// expiryOf returns when a state before version 3 may delete a job: ephemeral ones after their
// first success, others after the end of their schedule; 0 means never.
func expiryOf(j *orrerypb.JobState, def *Definition, hasJobEnds bool) int64 {
	switch {
	case j.Deleted || hasJobEnds:
		return 0
	case def.Record.Job.Ephemeral && j.SuccessCount > 0:
		return j.LastSuccessNs
	}
	return def.Record.Job.ExpiresAtNs
}
