package alerts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// KeepLastWebhooks writes the webhooks of jobs that this command has deleted into their waiting notifications. While a
// job exists, the leader finds a corrected webhook in its definition. Afterwards only the notifications can have it.
// Notifications from a scope that the job has left stay as they are.
//
// It reads the whole outbox, so a command that deletes many jobs should pass them all at once.
func KeepLastWebhooks(tx *txn.Tx, deleted ...*txn.Job) {
	edited := map[uint64]*txn.Job{}
	for _, j := range deleted {
		notify := j.Def.Record.Job.GetNotify()
		if j.Version > 1 && (notify.GetBefore().GetUrl() != "" || notify.GetAfter().GetUrl() != "") {
			edited[j.Uid] = j
		}
	}
	if len(edited) == 0 {
		return
	}
	isEdited := func(uid uint64) bool { return edited[uid] != nil }
	for _, n := range slices.Collect(Outbox(tx).OwnRows(isEdited)) {
		j := edited[n.Uid]
		notify := j.Def.Record.Job.Notify
		last := pick.If(n.Kind == NotificationBefore, notify.Before, notify.After)
		if last.GetUrl() != "" && n.Scope == j.Scope {
			n.Webhook = last
			n.Admin = j.Def.Record.Admin
			Outbox(tx).Replace(n)
		}
	}
}

// followLastWebhook gives a new notification the webhook of those that wait, if its execution has outlived both an edit
// and the deletion of its job. Otherwise the leader would take the former webhook for a correction of the waiting ones.
func followLastWebhook(tx *txn.Tx, x *txn.Execution, n *orrerypb.Notification) {
	if n.Webhook == nil {
		return
	}
	if j := tx.Job(x.Uid); j == nil || !j.Deleted || j.Version == x.JobVersion {
		return
	}
	for waiting := range Outbox(tx).OwnRows(func(uid uint64) bool { return uid == x.Uid }) {
		if waiting.Scope == n.Scope && (waiting.Kind == NotificationBefore) == (n.Kind == NotificationBefore) {
			n.Webhook = waiting.Webhook
			n.Admin = waiting.Admin
			return
		}
	}
}
