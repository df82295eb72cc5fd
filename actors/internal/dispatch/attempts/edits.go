package attempts

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/store"
)

// Edits compares edited jobs with their running attempts. An execution keeps the version of the job under which it was
// created, but the current version decides whether the job's next execution may start. If an edit forbids overlaps, for
// example, the loss of a running attempt now lets a waiting execution start. The attempt has become restartable, and
// its member must be told.
type Edits struct {
	lead   *leadership.State
	table  *Table
	orders *Orders

	wanted map[string]bool // the names of the jobs that have yet to be requested; one job is read at a time
	ref    uint64          // the reference of the pending query; 0 if there is none
}

// JobEdited reads the new version of a job, if the job has open attempts.
func (e *Edits) JobEdited(name string, uid job.UID) {
	if e.table.perJob[uid] > 0 {
		e.want(name)
	}
}

// ReadConfig has the Store send the cluster's settings, which every JobRead contains.
func (e *Edits) ReadConfig() { e.want(actor.ConfigOnly) }

// checkInherited reads the job of an attempt that was found during the takeover, if an edit under the previous leader
// could have made the attempt restartable.
func (e *Edits) checkInherited(a *Attempt) {
	if !e.table.IsComplete() && a.job.Delivery == job.DeliveryExclusive && !a.restartable {
		e.want(a.execution.GetJobName())
	}
}

func (e *Edits) want(job string) {
	e.wanted[job] = true
	e.readNext()
}

func (e *Edits) readNext() {
	if e.ref != 0 || len(e.wanted) == 0 {
		return
	}
	name := slices.Min(slices.Collect(maps.Keys(e.wanted)))
	delete(e.wanted, name)
	e.ref = e.lead.Query(func(ref uint64) any {
		return actor.ReadJob{ReplyTo: actor.DispatcherName, Ref: ref, Name: name}
	})
}

// Awaits reports whether ref is the reference of the pending query.
func (e *Edits) Awaits(ref uint64) bool { return ref == e.ref }

// JobRead applies the current version of a job to its attempts, and requests the next job. def is nil if the job does
// not exist.
func (e *Edits) JobRead(def *store.Definition) {
	e.ref = 0
	if def != nil {
		e.updateAttempts(def)
	}
	e.readNext()
}

// updateAttempts notifies the members whose attempts of a job have become restartable, or no longer are.
func (e *Edits) updateAttempts(def *store.Definition) {
	for _, fence := range sortedFences(e.table.byFence) {
		a := e.table.byFence[fence]
		if a.job == nil || a.execution.GetUid() != def.Record.GetUid() {
			continue
		}
		restartable := isRestartable(*a.job, a.execution, a.id)
		if a.job.OnLost != job.OnLostWait {
			restartable = restartable || limitsOverlap(def.Job)
		}
		if restartable != a.restartable {
			e.lead.Env.Emit(actor.ProbeRestartableAfter)
			a.restartable = restartable
			a.updated = true
			e.orders.advance(a)
		}
	}
}
