package api

import (
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/restore"
)

// RestoreChange is one effect of a restore on some things of a kind.
type RestoreChange struct {
	Effect string   `json:"effect" enum:"run,hold,stop,continue,skip,unreadable,drop,revive,revert,keep" doc:"most urgent first"`
	Kind   string   `json:"kind" doc:"job, booking, trigger, execution, backfill, notification, secret, token, login, worker, roles, receivers, settings, calendar, pause, resource or scope"`
	Job    string   `json:"job,omitempty" doc:"job that the bookings or executions belong to; with the reason renamed, the job's present name"`
	Count  int      `json:"count"`
	Names  []string `json:"names" doc:"up to 10,000 of them, and fewer once the plan has 100,000: keys, ids or names; of triggers, their jobs"`
	Reason string   `json:"reason,omitempty" enum:"has_run,cancelled,not_due,still_waits,since,was_open,revoked,not_in_cluster,outdated,rebooked,retried,follows,enabled,renamed,changed,call_key,caller"`
	Why    string   `json:"why" doc:"the effect and its reason, as a clause"`
}

// NamesShown is how many names of a change fit a line.
const NamesShown = 5

// FirstNames returns the first names, and the number of the others.
func (c RestoreChange) FirstNames() string {
	shown := c.Names[:min(len(c.Names), NamesShown)]
	if more := c.Count - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}

func fromChange(c restore.Change) RestoreChange {
	change := RestoreChange{
		Effect: string(c.Effect), Kind: c.Kind, Job: c.Job, Count: c.Count, Names: c.Names, Reason: string(c.Reason),
	}
	for _, w := range changeWords {
		if w.effect == c.Effect && w.reason == c.Reason && (w.kind == "" || w.kind == c.Kind) {
			change.Why = w.why
			break
		}
	}
	return change
}

// changeWords words the changes. The first row that fits counts, and one without a kind fits all.
var changeWords = []struct {
	effect restore.Effect
	kind   string
	reason restore.Reason
	why    string
}{
	{restore.Run, restore.KindTrigger, "", "files and messages that are not known to have run start now, and may run twice"},
	{restore.Run, "", "", "starts now, although it may have run"},
	{restore.Run, restore.KindJob, restore.HasRun, "is due again for a date that has run under another schedule: to prevent that, pause before the restore, and run orrery job skip after it"},
	{restore.Run, "", restore.Rebooked, "was booked again since, but starts at its old time, with its old values"},
	{restore.Run, "", restore.Retried,
		"starts now, although it was retried after the snapshot, with an unknown outcome"},
	{restore.Run, "", restore.NotDue, "starts at its time"},
	{restore.Run, "", restore.StillWaits, "has not run, and starts at its time"},
	{restore.Run, "", restore.WasOpen, "starts, or follows on_lost, although it may have run"},
	{restore.Hold, restore.KindTrigger, "", "earlier files and messages are held if they may have run; " +
		"the broker does not redeliver an acknowledged message, even if its execution was lost"},
	{restore.Hold, "", "", "may have run, or have been cancelled"},
	{restore.Hold, restore.KindExecution, "", "stands for a due time that may have run"},
	{restore.Hold, restore.KindExecution, restore.Since, "began after the snapshot, and its outcome is unknown"},
	{restore.Hold, restore.KindExecution, restore.Retried,
		"is a retry that began after the snapshot, and its outcome is unknown"},
	{restore.Hold, "", restore.Rebooked, "was booked again since, and has its old time and values: book it again before you release it"},
	{restore.Hold, "", restore.Retried, "was retried after the snapshot, and the outcome is unknown"},
	{restore.Hold, "", restore.Unread,
		"waits until the archive can be read, which may show that it has run or was cancelled"},
	{restore.Hold, "", restore.Changed, "its job was changed or deleted since: apply that change again before you release it"},
	{restore.Stop, "", restore.Since, "began after the snapshot, and is cancelled"},
	{restore.Stop, "", restore.WasOpen, "was open in the snapshot, and may have run since"},
	{restore.Continue, "", "", "is open now, and stays so"},
	{restore.Skip, restore.KindExecution, restore.HasRun, "has ended since the snapshot, and keeps its outcome"},
	{restore.Skip, KindPause, restore.HasRun,
		"is new, and skips a due time whose date has run under another schedule: orrery resume lets it run"},
	{restore.Skip, "", restore.HasRun, "has run since the snapshot"},
	{restore.Skip, "", restore.Cancelled, "was cancelled or skipped since the snapshot"},
	{restore.Unreadable, restore.KindBooking, "", "has a value that was encrypted with another encrypt key: cancel it, and book it again"},
	{restore.Unreadable, "", "", "was encrypted with another encrypt key: its jobs fail until it is set again"},
	{restore.Drop, restore.KindBooking, "", "waits in this cluster, and will not run"},
	{restore.Drop, restore.KindBooking, restore.HasRun, "has run, but the snapshot lacks its job: the same key would run again"},
	{restore.Drop, restore.KindTrigger, restore.Since, "webhook calls since the snapshot are lost unless the archive has them: check the latest with the caller"},
	{restore.Drop, restore.KindExecution, restore.Retried,
		"was retried after the snapshot, with an unknown outcome, so that retry is recorded as lost: check it"},
	{restore.Drop, "", "", "is in this cluster now, and the restore removes it"},
	{restore.Drop, restore.KindExecution, restore.Since,
		"was started by hand after the snapshot, and its outcome is unknown: check it"},
	{restore.Drop, restore.KindExecution, restore.Follows, "the job was to run after this execution of its parent, " +
		"and may have run: it is skipped, and listed as needing attention unless the job has run since"},
	{restore.Drop, restore.KindBackfill, restore.NotInCluster, "ends: orrery job backfill lists the dates that are left"},
	{restore.Drop, restore.KindSecret, restore.Revoked, "is the key of a webhook or the address of a receiver, and was changed or deleted since: set it again if you need it"},
	{restore.Drop, "", restore.Since, "was booked after the snapshot, and no execution is known: check it, and book it again"},
	{restore.Drop, "", restore.Changed, "was set or changed since, and that is lost: run orrery pause before the restore, and set it again"},
	{restore.Drop, "", restore.Revoked, "was revoked or changed since the snapshot, and does not come back"},
	{restore.Drop, "", restore.NotInCluster, "is only in the snapshot, and does not come back"},
	{restore.Revive, restore.KindToken, "", "is valid, even if it was revoked and the archive has no record of that"},
	{restore.Revive, restore.KindWorker, "",
		"may connect, even if it was deleted and the archive has no record of that"},
	{restore.Revive, restore.KindNotification, "", "waits to be sent, although it may already have been sent"},
	{restore.Revive, "", "", "comes from the snapshot"},
	{restore.Revive, "", restore.Outdated, "was changed or deleted since, and has its old value: set or delete it again"},
	{restore.Revive, "", restore.CallKey, "lets callers start jobs: set it again if it was rotated since"},
	{restore.Revert, "", "", "reverts to its version in the snapshot"},
	{restore.Revert, "", restore.Enabled, "reverts to its version in the snapshot, where it is enabled"},
	{restore.Revert, "", restore.Renamed, "reverts to its version in the snapshot, where it has this name"},
	{restore.Revert, "", restore.Changed, "was edited, renamed, disabled or deleted since, but runs as in the snapshot: run orrery pause before the restore, and change it again"},
	{restore.Keep, restore.KindRoles, restore.OfCaller, "the group, address or pipeline that makes you an admin keeps that role"},
	{restore.Keep, "", restore.OfCaller, "you are using it, so it stays valid, under this name"},
	{restore.Keep, "", "", "stays as in this cluster, although the snapshot differs"},
}
