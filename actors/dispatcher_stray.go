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
	d.toRead[id.Execution] = true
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

func sortedFences[V any](m map[orrery.Fence]V) []orrery.Fence { return slices.Sorted(maps.Keys(m)) }
