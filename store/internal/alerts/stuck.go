package alerts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution is stuck if it is not expected to end by itself: it hangs, or it waits for a job that will not run. The
// leader detects that. The state remembers one stuck execution for each job, to avoid repeating the notification.

var stuckCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Stuck]{
	AdminOnly: true,
	Apply:     reportStuck,
	NoAudit:   apply.Internal,
})

// reportStuck applies the leader's report that an execution is stuck: it stores the report in the job, and queues a
// notification. The report is ignored if the execution has since closed, or has begun or ceased to wait for other
// jobs.
func reportStuck(tx *txn.Tx, command *orrerypb.Stuck) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil || x.Closed() || facts.AwaitsJobs(x.ExecutionRecord) != (command.Awaited != "") {
		return apply.Unchanged()
	}
	j := tx.Job(x.Uid)
	if j.Deleted || !ShouldReportStuck(tx.State, tx.KV, j.JobState, x.ExecutionRecord) {
		return apply.Unchanged()
	}
	j.Stuck = command
	addTrouble(tx, j, job.NewsStuck)
	tx.EmitExecution(x, &orrerypb.Event{Kind: attention.EventStuck})
	Enqueue(tx, x, &orrerypb.Notification{Kind: attention.EventStuck, Stuck: command})
	return apply.Changed()
}

// ShouldReportStuck reports whether a notification should be sent if x is stuck: the shared receivers want such
// alerts, and no execution of the job that was reported earlier is still stuck.
func ShouldReportStuck(s *txn.State, t *kv.Tx, j *orrerypb.JobState, x *orrerypb.ExecutionRecord) bool {
	cluster := subscriptionsIn(s, t, s.Meta, x.Scope)
	_, members := s.Definition(t, x.Uid, x.JobVersion).Job.Receivers(cluster, job.Occasion{News: job.NewsStuck})
	return members == job.AudienceAll && stuckRun(t, j) == 0
}

// stuckRun returns the id of the job's execution that was reported as stuck and still is, or 0. If the report was
// about waiting for another job, any execution that waits for the same date counts, because a newer execution may have
// replaced the reported one.
func stuckRun(t *kv.Tx, j *orrerypb.JobState) (id uint64) {
	switch {
	case j.Stuck == nil:
	case j.Stuck.Awaited != "":
		id, _ = records.FirstID(t, records.Queued.OfDate(j.Uid, index.LaneAwaiting, j.Stuck.Date))
	case slices.Contains(load.OpenIDs(t, j.Uid), j.Stuck.Execution):
		id = j.Stuck.Execution
	}
	return id
}

// otherIsStuck reports whether an open execution of the job, other than x, was reported as stuck.
func otherIsStuck(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if job.News(j.Trouble)&job.NewsStuck == 0 {
		return false
	}
	id := stuckRun(tx.KV, j.JobState)
	return id != 0 && id != x.Id
}
