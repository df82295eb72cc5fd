package alerts

import (
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/spans"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StartSlowTimer sets the time after which a starting execution counts as slow. It sets no timer if no receiver wants
// the alert, or the job has neither a threshold nor a usual duration. Nor does it if the execution was already
// reported as slow, and starts again after a withdrawn attempt. The caller saves the execution.
func StartSlowTimer(tx *txn.Tx, x *txn.Execution) {
	if x.Watch.GetSlow() {
		return
	}
	notify := x.Def.Job.Notify
	own, members := notify.Receivers(Subscriptions(tx, x.Scope), job.Occasion{News: job.NewsSlow})
	if !own && members == job.AudienceNone {
		return
	}
	if after, usual := notify.Slow(spans.UsualMaximum(tx.Job(x.Uid).JobState)); after > 0 {
		x.Watch = &orrerypb.Watch{SetNs: tx.At, Term: tx.State.Term, ForNs: int64(after), Usual: usual}
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.Watched, ForNs: x.Watch.ForNs})
	}
}

var slowCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Slow]{
	AdminOnly: true,
	Apply:     reportSlow,
	NoAudit:   apply.Internal,
})

// reportSlow applies the leader's report that the timer of [StartSlowTimer] has expired: it marks the execution as
// slow, and queues the notifications. A repeated report, or one about a closed execution, changes nothing.
func reportSlow(tx *txn.Tx, command *orrerypb.Slow) *orrerypb.Answer {
	x := tx.Execution(command.Execution)
	if x == nil || x.Closed() || x.Watch == nil || x.Watch.Slow {
		return apply.Unchanged()
	}
	x.Watch.Slow = true
	tx.SaveExecution(x)
	addTrouble(tx, tx.Job(x.Uid), job.NewsSlow)
	tx.EmitExecution(x, &orrerypb.Event{Kind: event.Slow, ForNs: x.Watch.ForNs})
	notifyOccasion(tx, x, NotificationSlow, "", job.Occasion{News: job.NewsSlow})
	return apply.Changed()
}

// otherIsSlowOrStuck reports whether an open execution of the job, other than x, was reported as slow or stuck, which
// delays the job's recovery. A slow execution that has ended once and was reopened does not count.
func otherIsSlowOrStuck(tx *txn.Tx, j *txn.Job, x *txn.Execution) bool {
	if otherIsStuck(tx, j, x) {
		return true
	}
	if job.News(j.Trouble)&job.NewsSlow == 0 {
		return false
	}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		other := tx.Execution(id)
		if id != x.Id && other.GetWatch().GetSlow() && !facts.IsReopened(other.ExecutionRecord) {
			return true
		}
	}
	return false
}
