package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store"
)

// edits are the jobs whose current version must be compared with their running attempts. An
// execution keeps the version that it fired under, but the current one decides whether the next
// execution may start.
type edits struct {
	jobs map[string]bool // to be read
	ref  uint64          // of the pending query
	name string          // of the pending query
}

// configName stands for the cluster's settings among the jobs to read: no job has this name,
// and every answer contains the settings.
const configName = ""

func (d *Dispatcher) configSet() {
	d.edits.jobs[configName] = true
	d.readEdited()
}

// jobEdited rereads a running job, whose new version may allow an overlap that the old one did not.
func (d *Dispatcher) jobEdited(name string, uid orrery.UID) {
	if d.running[uid] > 0 {
		d.edits.jobs[name] = true
		d.readEdited()
	}
}

// followEdits checks an attempt whose job may have been edited under the previous leader.
func (d *Dispatcher) followEdits(a *attempt) {
	if !d.mirrored && a.job.Delivery == orrery.DeliveryExclusive && !a.restartable {
		d.edits.jobs[a.execution.GetJobName()] = true
		d.readEdited()
	}
}

func (d *Dispatcher) readEdited() {
	if d.edits.ref != 0 || len(d.edits.jobs) == 0 {
		return
	}
	d.edits.name = slices.Min(slices.Collect(maps.Keys(d.edits.jobs)))
	delete(d.edits.jobs, d.edits.name)
	d.edits.ref = d.query(func(ref uint64) any {
		return ReadJob{ReplyTo: DispatcherName, Ref: ref, Name: d.edits.name}
	})
}

func (d *Dispatcher) jobRead(m JobRead) {
	d.edits.ref = 0
	d.config = m.Config.WithDefaults()
	if m.Definition != nil {
		d.applyEdit(m.Definition)
	}
	d.readEdited()
}

// applyEdit notifies the members whose attempts became restartable, or no longer are.
func (d *Dispatcher) applyEdit(def *store.Definition) {
	for _, fence := range sortedFences(d.attempts) {
		a := d.attempts[fence]
		if a.job == nil || a.execution.GetUid() != def.Record.GetUid() {
			continue
		}
		now := restartable(*a.job, a.execution, a.id)
		if a.job.OnLost != orrery.OnLostWait {
			now = now || limitsOverlap(def.Job)
		}
		if now != a.restartable {
			d.env.Emit(ProbeRestartableAfter)
			a.restartable = now
			a.updated = true
			d.advanceAttempt(a)
		}
	}
}
