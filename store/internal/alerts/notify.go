package alerts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The values of Notification.Kind.
const (
	NotificationBefore = "before" // an execution starts: its first attempt is assigned
	NotificationAfter  = "after"  // an execution that was not skipped has closed
	NotificationClosed = "closed" // version 1's form of "after", queued even if no receiver wants it
	NotificationMissed = "missed" // an execution did not start in time
	NotificationSlow   = "slow"   // an execution takes too long
	NotificationLate   = "late"   // a job will miss its finish_by; the notification names no execution
)

// NotifyStart queues a notification that an execution has started: one for the job's own webhook and one for the
// shared receivers, each only if it is wanted.
func NotifyStart(tx *txn.Tx, x *txn.Execution) {
	notify := x.Def.Job.Notify
	own, members := notify.NotifiesStart(Subscriptions(tx, x.Scope))
	if own {
		Enqueue(tx, x, &orrerypb.Notification{Kind: NotificationBefore, Webhook: x.Def.Record.Job.Notify.Before})
	}
	if members {
		n := &orrerypb.Notification{Kind: NotificationBefore}
		n.Audience = uint32(notify.StartAudience())
		Enqueue(tx, x, n)
	}
}

// NotifyEnd queues the wanted notifications that an execution has ended. The execution must not be a skip. end is the
// result of [RecordEnd].
func NotifyEnd(tx *txn.Tx, x *txn.Execution, end job.Occasion) {
	if onlyRestatesFailure(x) {
		return
	}
	notifyOccasion(tx, x, NotificationAfter, execution.Reason(x.Reason), end)

}

// onlyRestatesFailure reports whether x is a repair that has run nothing, and fails only because items are still
// undone, as when a person marks one of two failed items as done.
func onlyRestatesFailure(x *txn.Execution) bool {
	return x.Repairs != 0 && x.Reason == string(execution.ReasonIncomplete) && !work.HasStarted(x.ExecutionRecord)
}

// notifyOccasion queues a notification about an execution for the job's own webhook and for the shared receivers, each
// only if it wants to hear of the occasion. It reports whether anything was queued.
func notifyOccasion(tx *txn.Tx, x *txn.Execution, kind string, reason execution.Reason, o job.Occasion) bool {
	own, members := x.Def.Job.Receivers(Subscriptions(tx, x.Scope), o)
	if own {
		Enqueue(tx, x, &orrerypb.Notification{
			Kind:     kind,
			Reason:   string(reason),
			Webhook:  x.Def.Record.Job.Notify.After,
			Recovers: uint32(o.Recovers &^ job.NewsStuck),
		})
	}
	mailsOutput := kind == NotificationAfter && x.Def.Job.Notify.Output && hasOutput(tx, x)
	if members != job.AudienceNone || mailsOutput {
		Enqueue(tx, x, &orrerypb.Notification{
			Kind:        kind,
			Reason:      string(reason),
			Audience:    uint32(members),
			Recovers:    uint32(o.Recovers),
			MailsOutput: mailsOutput,
		})
	}
	return own || members != job.AudienceNone
}

// hasOutput reports whether the last attempt of any slot has printed something. That of a failure always has: its reason.
func hasOutput(tx *txn.Tx, x *txn.Execution) bool {
	return slices.ContainsFunc(tx.Slots(x), func(slot *orrerypb.SlotRecord) bool {
		return len(facts.LastAttempt(slot).GetResult().GetOutput()) > 0
	})
}

// Enqueue completes n with the identity and a summary of the execution, and adds n to the outbox. The notification can
// thus be sent even after the execution has left the history. The caller sets n.Webhook from the job version that the
// execution runs under, or leaves it nil to address the shared receivers.
func Enqueue(tx *txn.Tx, x *txn.Execution, n *orrerypb.Notification) {
	n.Job = x.JobName
	n.Uid = x.Uid
	n.Execution = x.Id
	n.Outcome = x.Outcome
	n.Scope = x.Scope
	n.Record = summaryOf(tx, x)
	n.Admin = n.Webhook != nil && x.Def.Record.Admin
	followLastWebhook(tx, x, n)
	Outbox(tx).Add(n)
}

// Outbox returns the queue of notifications that wait to be sent, for changes within tx.
func Outbox(tx *txn.Tx) notices.Outbox {
	return notices.Outbox{Context: &tx.Context, Teams: tx.State.Teams()}
}

// Subscriptions returns which notifications the shared receivers want about the jobs of a scope. It combines the
// cluster's settings, the receivers that are stored as secrets, and the scope's own receivers.
func Subscriptions(tx *txn.Tx, scope string) job.ClusterNotify {
	return subscriptionsIn(tx.State, tx.KV, tx.Meta, scope)
}

// subscriptionsIn is [Subscriptions] without a transaction, so that queries can use it.
func subscriptionsIn(s *txn.State, t *kv.Tx, meta *orrerypb.StateMeta, scope string) job.ClusterNotify {
	// Receivers that are stored as secrets want the same notifications as a scope's receivers, so treat them as a
	// scope.
	var cluster access.Scope
	if t.Count(records.Secrets.Prefix) > 0 {
		cluster.Notify = secrets.ReceiverServices(t)
	}
	return s.Catalog.Scope(scope).Notifies(cluster.Notifies(wire.ToConfig(meta.Config).Notify))
}
