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

// addStray has the execution of a stray read. One that is not looked up is cancelled, which is always safe.
func (d *Dispatcher) addStray(m *member, ref *orrerypb.AttemptRef) {
	if m.remote() && len(m.strays) >= maxStrays {
		return
	}
	id, fence := wire.ToAttempt(ref)
	d.env.Emit(ProbeStray)
	s := &stray{member: m, ref: ref, cancel: !m.mayClaim()}
	m.strays[fence] = s
	if !s.cancel {
		d.strays[id.Execution] = append(d.strays[id.Execution], s)
		d.toRead[id.Execution] = true
	}
}

// forgetStray forgets a stray that its member no longer runs.
func (d *Dispatcher) forgetStray(member string, ref *orrerypb.AttemptRef) {
	if m := d.members[member]; m != nil {
		delete(m.strays, orrery.Fence(ref.GetFence()))
	}
}

// cancelStrays sends CancelAttempt for a member's strays that must end.
func (d *Dispatcher) cancelStrays(m *member) {
	for _, fence := range sortedFences(m.strays) {
		if s := m.strays[fence]; s.cancel {
			d.cancelStray(s)
		}
	}
}

func (d *Dispatcher) cancelStray(s *stray) {
	s.cancel = true
	d.send(s.member, &orrerypb.CancelAttempt{Term: d.term, Attempt: s.ref, Reason: string(orrery.ReasonSilent)})
}

// resolveStrays decides about the strays of an execution that was read. A stray is cancelled if
// another start could overlap with it, or if its execution was cancelled. Otherwise it may
// finish, and its result is added to its record.
func (d *Dispatcher) resolveStrays(id orrery.ExecutionID, je store.JobExecution) {
	for _, s := range d.strays[id] {
		switch fence := orrery.Fence(s.ref.GetFence()); {
		case s.member.strays[fence] != s: // it has ended, or its session has
		case strayMayFinish(je, s.ref):
			delete(s.member.strays, fence)
		default:
			d.cancelStray(s)
		}
	}
	delete(d.strays, id)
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
	return job.Overlap != orrery.OverlapAllow ||
		(job.OnLost == orrery.OnLostRetry && job.Retry.Again(n, orrery.OutcomeLost))
}

func sortedFences[V any](m map[orrery.Fence]V) []orrery.Fence { return slices.Sorted(maps.Keys(m)) }
