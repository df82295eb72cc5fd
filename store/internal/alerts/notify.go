package alerts

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// The kinds of notifications.
const (
	NotificationBefore = "before" // an execution starts: its first attempt is assigned
	NotificationAfter  = "after"  // an execution that was not skipped has closed
	NotificationClosed = "closed" // likewise, in version 1: whether or not it is wanted
	NotificationMissed = "missed" // an execution did not start in time
	NotificationSlow   = "slow"   // an execution takes too long
	NotificationLate   = "late"   // a job's finish_by cannot hold; it is about no execution
)

func Outbox(tx *txn.Tx) notices.Outbox {
	return notices.Outbox{Context: &tx.Context, Teams: tx.State.Teams()}
}

// Notifies returns what the members send about the jobs of a scope.
func Notifies(tx *txn.Tx, scope string) orrery.ClusterNotify {
	return stateNotifies(tx.State, tx.KV, tx.Meta, scope)
}

func stateNotifies(s *txn.State, t *kv.Tx, meta *orrerypb.StateMeta, scope string) orrery.ClusterNotify {
	var cluster orrery.Scope // stored receivers ask for the same as those of a scope
	if feature.Has(meta.Version, feature.Receivers) && t.Count(records.Secrets.Prefix) > 0 {
		cluster.Notify = secrets.ReceiverServices(t)
	}
	return s.Catalog.Scope(scope).Notifies(cluster.Notifies(wire.ToConfig(meta.Config).Notify))
}

// NotifyStart adds a row to the outbox for each receiver of the start of an execution.
func NotifyStart(tx *txn.Tx, x *txn.Execution) {
	if !tx.Has(feature.StartNotices) {
		return
	}
	notify := x.Def.Job.Notify
	own, members := notify.NotifiesStart(Notifies(tx, x.Scope))
	if own {
		QueueNotice(tx, x, &orrerypb.Notification{Kind: NotificationBefore, Webhook: x.Def.Record.Job.Notify.Before})
	}
	if members {
		n := &orrerypb.Notification{Kind: NotificationBefore}
		if tx.Has(feature.Alerts) {
			n.Audience = uint32(notify.StartAudience())
		}
		QueueNotice(tx, x, n)
	}
}

// NotifyEnd is like NotifyStart, for the end of an execution that was not skipped.
func NotifyEnd(tx *txn.Tx, x *txn.Execution, end orrery.Occasion) {
	switch {
	case !tx.Has(feature.StartNotices):
		Outbox(tx).Add(&orrerypb.Notification{
			Kind:      NotificationClosed,
			Job:       x.JobName,
			Execution: x.Id,
			Outcome:   x.Outcome,
		})
		return
	case tx.Has(feature.Alerts):
		notifyOccasion(tx, x, NotificationAfter, orrery.Reason(x.Reason), end)
		return
	}
	notify := x.Def.Job.Notify
	own, members := notify.NotifiesEnd(Notifies(tx, x.Scope), orrery.Outcome(x.Outcome))
	if own {
		QueueNotice(tx, x, &orrerypb.Notification{
			Kind:    NotificationAfter,
			Reason:  x.Reason,
			Webhook: x.Def.Record.Job.Notify.After,
		})
	}
	if members {
		QueueNotice(tx, x, &orrerypb.Notification{Kind: NotificationAfter, Reason: x.Reason})
	}
}

// QueueNotice adds a row with everything needed to send it. Its webhook is that of the version
// that the execution fired under, or nil for the members' own.
func QueueNotice(tx *txn.Tx, x *txn.Execution, n *orrerypb.Notification) {
	n.Job = x.JobName
	n.Uid = x.Uid
	n.Execution = x.Id
	n.Outcome = x.Outcome
	n.Scope = x.Scope
	if tx.Has(feature.NoticeRecord) {
		n.Record = summaryOf(tx, x)
		n.Admin = n.Webhook != nil && x.Def.Record.Admin
	}
	Outbox(tx).Add(n)
}

// maxNoticeSlots is the maximum number of slots in a notification.
const maxNoticeSlots = 100

// summaryOf returns the part of an execution that notifications report: the outcome of each slot, and
// the output of the first slot with the execution's outcome. It is never larger than the record.
// Before version 6 it has only that slot.
func summaryOf(tx *txn.Tx, x *txn.Execution) *orrerypb.ExecutionRecord {
	summary := &orrerypb.ExecutionRecord{
		Id:          x.Id,
		JobName:     x.JobName,
		Cause:       x.Cause,
		DueNs:       x.DueNs,
		Date:        x.Date,
		StartedNs:   x.StartedNs,
		Outcome:     x.Outcome,
		Reason:      x.Reason,
		SkippedToNs: x.SkippedToNs,
		Watch:       x.Watch,
		WaitsFor:    x.WaitsFor,
		Pause:       x.Pause,
		Scope:       x.Scope,
		Elsewhere:   x.Elsewhere,
		Progress:    proto.CloneOf(x.Progress),
		Problem:     x.Problem,
	}
	summary.FormerOutcome = x.FormerOutcome
	SummarizeAbsent(summary, x)
	if gate.AwaitsApproval(x.ExecutionRecord) {
		summary.Approval = &orrerypb.Approval{Digest: x.Approval.Digest} // a question is only sent while it is open
	}
	if tx.Has(feature.Holds) {
		summary.Backfill = x.Backfill
		summary.Held = x.Held
		summary.HeldBy = x.HeldBy
	}
	if tx.Has(feature.NoticeOrigin) {
		addOrigin(tx, summary, x)
	}
	if len(x.Slots) == 0 {
		return summary
	}
	decisive := max(0, slices.IndexFunc(x.Slots, func(s *orrerypb.SlotRecord) bool { return s.Outcome == x.Outcome }))
	for i, slot := range x.Slots {
		if i != decisive && (!tx.Has(feature.NoticeSlots) || len(summary.Slots) >= maxNoticeSlots) {
			continue
		}
		if i != decisive && x.Progress != nil && !facts.IsFailure(slot.Outcome) { // the counts stand for the others
			continue
		}
		copied := &orrerypb.SlotRecord{N: slot.N, Member: slot.Member, Outcome: slot.Outcome}
		if slot.Item != nil {
			copied.Item = &orrerypb.Item{
				Index: slot.Item.Index,
				Text:  fmt.Sprintf("%.*s", MaxNoticeItem, slot.Item.Text),
			}
		}
		if last := facts.LastAttempt(slot); last != nil {
			copied.Attempts = []*orrerypb.AttemptRecord{last}
			if i != decisive {
				copied.Attempts[0] = withoutOutput(last)
			}
		}
		summary.Slots = append(summary.Slots, copied)
	}
	return summary
}

// addOrigin adds an execution's given values, of secret ones only the names, and the booking that
// started it. That of a repair or a dependent is its root's.
func addOrigin(tx *txn.Tx, summary *orrerypb.ExecutionRecord, x *txn.Execution) {
	first := x
	if facts.BookingKeyOf(x.ExecutionRecord) == "" && x.Root != 0 && x.Root != x.Id {
		first = cmp.Or(tx.Execution(x.Root), x)
	}
	summary.Booking = facts.BookingKeyOf(first.ExecutionRecord)
	summary.Source = first.Source
	summary.Given = WithoutSecrets(x.Given)
}

// WithoutSecrets returns values with only the names of the sealed ones; nil for nil.
func WithoutSecrets(values *orrerypb.Values) *orrerypb.Values {
	if values == nil {
		return nil
	}
	shown := &orrerypb.Values{Plain: values.Plain, Sealed: map[string][]byte{}}
	for name := range values.Sealed {
		shown.Sealed[name] = nil
	}
	return shown
}

// withoutOutput copies the end of an attempt.
func withoutOutput(a *orrerypb.AttemptRecord) *orrerypb.AttemptRecord {
	end := &orrerypb.AttemptRecord{
		N:          a.N,
		Member:     a.Member,
		AssignedNs: a.AssignedNs,
		EndedNs:    a.EndedNs,
		Outcome:    a.Outcome,
		Reason:     a.Reason,
	}
	if r := a.Result; r != nil {
		end.Result = &orrerypb.Result{
			Succeeded:  r.Succeeded,
			ExitCode:   r.ExitCode,
			Reason:     r.Reason,
			StartedNs:  r.StartedNs,
			FinishedNs: r.FinishedNs,
		}
	}
	return end
}

// MaxNoticeItem is how many characters of an item a notification keeps: enough to recognize it.
const MaxNoticeItem = 128
