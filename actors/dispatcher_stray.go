package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// stray is an attempt that a member runs although the state has declared it lost.
type stray struct {
	member *member
	ref    *orrerypb.AttemptRef
	cancel bool // it must be cancelled
}

func (d *Dispatcher) addStray(m *member, ref *orrerypb.AttemptRef) {
	id, fence := wire.ToAttempt(ref)
	d.env.Emit(ProbeStray)
	d.strays[fence] = stray{member: m, ref: ref}
	d.wanted[id.Execution] = true
}

func (d *Dispatcher) forgetStrays(m *member) {
	maps.DeleteFunc(d.strays, func(_ orrery.Fence, s stray) bool { return s.member == m })
}

// cancelStrays sends CancelAttempt for a member's strays that must end.
func (d *Dispatcher) cancelStrays(m *member) {
	for _, fence := range sortedFences(d.strays) {
		if s := d.strays[fence]; s.member == m && s.cancel {
			d.send(m, &orrerypb.CancelAttempt{Term: d.term, Attempt: s.ref, Reason: string(orrery.ReasonSilent)})
		}
	}
}

// resolveStrays decides about the strays of an execution that was read. A stray is cancelled if
// another start could overlap with it, or if its execution was cancelled. Otherwise it may
// finish, and its result is added to its record.
func (d *Dispatcher) resolveStrays(id orrery.ExecutionID, je store.JobExecution) {
	for _, fence := range sortedFences(d.strays) {
		s := d.strays[fence]
		if orrery.ExecutionID(s.ref.GetExecution()) != id {
			continue
		}
		if strayMayFinish(je, s.ref) {
			delete(d.strays, fence)
			continue
		}
		s.cancel = true
		d.strays[fence] = s
		d.cancelStrays(s.member)
	}
}

func strayMayFinish(je store.JobExecution, ref *orrerypb.AttemptRef) bool {
	if je.Execution == nil || je.Definition == nil || je.Execution.GetCancelling() != "" {
		return false // cancelled, or the job's settings are no longer known
	}
	job := je.Definition.Job
	return job.Delivery != orrery.DeliveryExclusive || !restartable(job, int(ref.GetN()))
}

// restartable reports whether another start could follow if a slot's n-th attempt is lost: by a
// retry, because the overlap policy allows the job's next execution, or because another job gets its
// resources.
func restartable(job orrery.Job, n int) bool {
	if job.OnLost == orrery.OnLostWait {
		return false
	}
	for name := range job.Uses {
		if !orrery.BuiltinResource(name) {
			return true
		}
	}
	return job.Overlap != orrery.OverlapAllow || job.OnLost == orrery.OnLostRetry && job.Retry.Again(n, orrery.OutcomeLost)
}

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
	d.edits.ref = d.query(func(ref uint64) any { return ReadJob{ReplyTo: DispatcherName, Ref: ref, Name: d.edits.name} })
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
		now := restartable(*a.job, a.id.N)
		if a.job.OnLost != orrery.OnLostWait {
			now = now || def.Job.Overlap != orrery.OverlapAllow
		}
		if now != a.restartable {
			d.env.Emit(ProbeRestartableAfter)
			a.restartable, a.updated = now, true
			d.drive(a)
		}
	}
}

func sortedFences[V any](m map[orrery.Fence]V) []orrery.Fence { return slices.Sorted(maps.Keys(m)) }
