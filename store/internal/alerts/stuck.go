package alerts

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// stuckRun returns the open execution of a job that was notified as stuck and has not moved on since, or else 0. A
// waiter for the same date stands for the one that it has replaced.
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

// WantsStuck reports whether a receiver is to be notified that an execution is stuck: about one of a job at a time.
func WantsStuck(s *txn.State, t *kv.Tx, j *orrerypb.JobState, x *orrerypb.ExecutionRecord) bool {
	cluster := stateNotifies(s, t, s.Meta, x.Scope)
	_, members := s.Definition(t, x.Uid, x.JobVersion).Job.Receivers(cluster, orrery.Occasion{News: jobs.NewsStuck})
	return members == orrery.AudienceAll && stuckRun(t, j) == 0
}

// otherIsStuck reports whether another open execution of the job was notified as stuck.
func otherIsStuck(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if orrery.News(j.Trouble)&jobs.NewsStuck == 0 {
		return false
	}
	id := stuckRun(tx.KV, j.JobState)
	return id != 0 && id != x.Id
}

// hasOpenFrom reports whether an execution of the job that existed at a time has not ended.
func hasOpenFrom(tx *txn.Tx, j *txn.Job, at int64) bool {
	return slices.ContainsFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		x := tx.Execution(id)
		return !x.Closed() && x.CreatedNs <= at
	})
}

var stuckCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Stuck]{
	Since:     feature.Stuck,
	AdminOnly: true,
	Apply:     reportStuck,
	NoAudit:   apply.Internal,
})

// reportStuck handles the leader's report that an execution is stuck.
func reportStuck(tx *txn.Tx, command *orrerypb.Stuck) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil || x.Closed() || facts.AwaitsJobs(x.ExecutionRecord) != (command.Awaited != "") {
		return apply.Unchanged()
	}
	j := tx.Job(x.Uid)
	if j.Deleted || !WantsStuck(tx.State, tx.KV, j.JobState, x.ExecutionRecord) {
		return apply.Unchanged()
	}
	j.Stuck = command
	AddTrouble(tx, j, jobs.NewsStuck)
	tx.EmitExecution(x, &orrerypb.Event{Kind: attention.EventStuck})
	QueueNotice(tx, x, &orrerypb.Notification{Kind: attention.EventStuck, Stuck: command})
	return apply.Changed()
}
