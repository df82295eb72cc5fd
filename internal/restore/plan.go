// Package restore has the terms of restoring a snapshot: what the operator chooses, what the archive knows of the time
// since the snapshot, and the plan that names all effects. The store does the work, in store/internal/backup.
package restore

import (
	"cmp"
	"slices"
)

// Effect is what a restore does to something. The values are part of the API.
type Effect string

// The effects.
const (
	Run        Effect = "run"        // it starts, now or at its time
	Hold       Effect = "hold"       // it may have run, and waits for a person
	Stop       Effect = "stop"       // an execution is cancelled
	Continue   Effect = "continue"   // an execution keeps running
	Skip       Effect = "skip"       // it is known to have run, or to be cancelled
	Unreadable Effect = "unreadable" // it was encrypted with another key
	Drop       Effect = "drop"       // it is gone afterwards
	Revive     Effect = "revive"     // the snapshot has it, and the cluster does not
	Revert     Effect = "revert"     // it gets the content that it has in the snapshot
	Keep       Effect = "keep"       // it stays as in the cluster, although the snapshot differs
)

// Effects lists all effects, the most urgent first.
var Effects = []Effect{Run, Hold, Stop, Continue, Skip, Unreadable, Drop, Revive, Revert, Keep}

// The kinds of things that a plan names, besides calendars, pauses, resources and scopes.
const (
	KindJob          = "job"
	KindBooking      = "booking"
	KindTrigger      = "trigger" // the calls, files and messages that arrived before the restore
	KindExecution    = "execution"
	KindBackfill     = "backfill"
	KindNotification = "notification"
	KindSecret       = "secret"
	KindToken        = "token"
	KindLogin        = "login"
	KindWorker       = "worker"
	KindRoles        = "roles"     // of a scope
	KindReceivers    = "receivers" // of a scope
	KindSettings     = "settings"
)

// Reason tells apart changes with the same effect and kind. The values are part of the API.
type Reason string

// The reasons. Most changes need none.
const (
	HasRun       Reason = "has_run"        // the cluster or the archive knows its run
	Cancelled    Reason = "cancelled"      // since the snapshot
	NotDue       Reason = "not_due"        // a booking waits for its time
	StillWaits   Reason = "still_waits"    // the cluster knows that a booking has not run
	Since        Reason = "since"          // it was made since the snapshot
	WasOpen      Reason = "was_open"       // it was running or waiting in the snapshot
	Revoked      Reason = "revoked"        // it was revoked, removed or changed since the snapshot
	NotInCluster Reason = "not_in_cluster" // only the snapshot has it, and it stays out
	Outdated     Reason = "outdated"       // a secret has changed since, and its new value is lost
	Rebooked     Reason = "rebooked"       // a booking was replaced since, and its new time and values are lost
	Retried      Reason = "retried"        // it was retried since, and the end of that is not known
	Follows      Reason = "follows"        // a job was to run after an execution
	Enabled      Reason = "enabled"        // a job is disabled now, and enabled afterwards
	Renamed      Reason = "renamed"        // a job has another name in the snapshot
	Changed      Reason = "changed"        // the lost cluster has changed or deleted a job or pause since
	Unread       Reason = "unread"         // the archive may know what has become of a booking, but cannot be read yet
	CallKey      Reason = "call_key"       // a secret lets a webhook's caller start a job
	OfCaller     Reason = "caller"         // the admin who restores would lose access without this entry
)

// Change is one effect on some things of a kind.
type Change struct {
	Effect Effect
	Kind   string
	Reason Reason
	Job    string   // that the bookings or executions belong to, or the present name of a renamed job; "": they are of another kind
	Count  int      // at least 1
	Names  []string // of the first of them
}

// The limits on names keep a plan to a few megabytes.
const (
	namesAlways   = 20 // of each change
	namesOfChange = 10_000
	namesOfPlan   = 100_000
)

// Plan is all that a restore does, besides skipping due times. The zero value does nothing.
type Plan struct {
	Own    bool   // the snapshot is of this cluster, or of one that this cluster has succeeded since
	Access Access // whose access the cluster has afterwards

	LocksOut bool // the caller is not an admin of the cluster afterwards

	Drill bool // see [Options.Drill]

	// Refusal says why the restored state must not be used, or is nil.
	Refusal error

	// Archived is what the archive knew; nil: none was read.
	Archived *Evidence

	changes map[changeKey]*Change
	names   int
}

type changeKey struct {
	effect    Effect
	kind, job string
	reason    Reason
}

// Add notes an effect on one thing. The count and the names of c are ignored.
func (p *Plan) Add(c Change, name string) {
	key := changeKey{c.Effect, c.Kind, c.Job, c.Reason}
	if p.changes == nil {
		p.changes = map[changeKey]*Change{}
	}
	if p.changes[key] == nil {
		p.changes[key] = &Change{Effect: c.Effect, Kind: c.Kind, Job: c.Job, Reason: c.Reason}
	}
	change := p.changes[key]
	change.Count++
	if len(change.Names) < namesAlways || (len(change.Names) < namesOfChange && p.names < namesOfPlan) {
		change.Names = append(change.Names, name)
		p.names++
	}
}

// Changes returns the changes by effect, kind, job and reason. Their names are shared.
func (p *Plan) Changes() []Change {
	all := make([]Change, 0, len(p.changes))
	for _, c := range p.changes {
		all = append(all, *c)
	}
	slices.SortFunc(all, func(a, b Change) int {
		return cmp.Or(
			cmp.Compare(slices.Index(Effects, a.Effect), slices.Index(Effects, b.Effect)),
			cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Reason, b.Reason),
		)
	})
	return all
}
