package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// A member that comes back lists its attempts, and the state may have declared some of them lost. Each such stray is
// looked up. If it is the last of its slot, the state must have its result, or must have resumed it, before the member
// gets work: that work could be its retry, or a run that it excludes.
//
//	unread ──▶ reading ──▶ reporting ──Finish or Resume is applied──▶ forgotten
//	              ├──────▶ tolerated: its loss is final, but it may finish unless its execution is cancelled
//	              └──────▶ cancelled: the member gets work once it has reported the end, if that may still count
//	                       or if a repair could start beside it

// stray is an attempt that a member holds although the state does not count it as running.
type stray struct {
	member  *member
	ref     *orrerypb.AttemptRef
	step    strayStep
	ended   bool // its member has a result
	awaited bool // it is cancelled, but its member gets no work until it has ended
	offered bool // a Resume was applied, with or without an effect
}

type strayStep uint8

const (
	strayUnread    strayStep = iota // a tick has it read
	strayReading                    // it is in Dispatcher.strays
	strayReporting                  // its result or its Resume is on the way
	strayTolerated                  // it runs on, and counts for nothing
	strayCancelled                  // it must end
)

// resumes reports whether the state can take back a loss.
func (d *Dispatcher) resumes() bool { return feature.Has(d.version, feature.Resume) }

// awaitsReport reports whether the state may lack something that a member has come back with.
func (d *Dispatcher) awaitsReport(m *member) bool {
	if len(m.strays) == 0 || !d.resumes() || d.env.Knob(knobPlaceBeforeReport) {
		return false
	}
	for _, s := range m.strays {
		if s.holdsUpMember() {
			return true
		}
	}
	return false
}

func (s *stray) holdsUpMember() bool {
	return s.step != strayTolerated && (s.step != strayCancelled || s.awaited)
}

// addStrays adds those in a member's inventory.
func (d *Dispatcher) addStrays(m *member) {
	for _, h := range m.inventory {
		if m.attempts[orrery.Fence(h.GetAttempt().GetFence())] == nil {
			d.addStray(m, h.GetAttempt(), h.GetEnded())
		}
	}
}

// addStray has the execution of a stray read. One beyond its member's claims waits for a tick. If it cannot be resumed
// anyway, it is cancelled instead, which is always safe.
func (d *Dispatcher) addStray(m *member, ref *orrerypb.AttemptRef, ended bool) {
	if (m.remote() && len(m.strays) >= maxStrays) || (ended && !d.resumes()) {
		return
	}
	if !ended {
		d.env.Emit(ProbeStray)
	}
	s := &stray{member: m, ref: ref, ended: ended}
	m.strays[orrery.Fence(ref.GetFence())] = s
	if m.mayClaim() {
		d.lookUp(s)
	} else if !d.resumes() {
		s.step = strayCancelled
	}
}

// keepAsStray follows an attempt whose member came back while its loss was being committed. a may be nil.
func (d *Dispatcher) keepAsStray(a *attempt, lost *orrerypb.Event) {
	if a == nil || !a.held || !d.resumes() {
		return
	}
	reason := orrery.Reason(lost.GetReason())
	isAbandoned := reason == orrery.ReasonShutdown && feature.Has(d.version, feature.Abandoned)
	if reason != orrery.ReasonSilent && !isAbandoned {
		return
	}
	if m := d.member(a.member); m.session != 0 && !m.unreconciled {
		d.addStray(m, a.ref(), a.ended)
	}
}

func (d *Dispatcher) lookUp(s *stray) {
	id, _ := wire.ToAttempt(s.ref)
	s.step = strayReading
	d.strays[id.Execution] = append(d.strays[id.Execution], s)
	d.readSlot(id.Execution, id.Slot)
}

// lookUpStrays has the unread strays of a member read, as far as its claims reach.
func (d *Dispatcher) lookUpStrays(m *member) {
	for _, fence := range sortedFences(m.strays) {
		if s := m.strays[fence]; s.step == strayUnread && m.mayClaim() {
			d.lookUp(s)
		}
	}
}

// strayEnded notes that a member has sent a result, and reports whether the member's work waits for it.
func (d *Dispatcher) strayEnded(member string, ref *orrerypb.AttemptRef) (awaited bool) {
	m := d.members[member]
	if m == nil {
		return false
	}
	s := m.strays[orrery.Fence(ref.GetFence())]
	if s == nil || !s.holdsUpMember() || !d.resumes() {
		d.forgetStray(member, ref)
		return false
	}
	s.ended = true
	if s.step == strayCancelled {
		s.step = strayReporting
	}
	return s.step == strayReporting
}

// resultApplied forgets the stray that waited for a result.
func (d *Dispatcher) resultApplied(item *orrerypb.FinishItem) {
	if m := d.members[item.GetMember()]; m != nil {
		if s := m.strays[orrery.Fence(item.GetAttempt().GetFence())]; s != nil && s.ended {
			d.forgetStray(m.name, s.ref)
		}
	}
}

// forgetStray forgets a stray that needs nothing more.
func (d *Dispatcher) forgetStray(member string, ref *orrerypb.AttemptRef) {
	m, fence := d.members[member], orrery.Fence(ref.GetFence())
	if m == nil || m.strays[fence] == nil {
		return
	}
	delete(m.strays, fence)
	d.offerWork(m)
}

// offerWork places waiting work once no stray holds up a member.
func (d *Dispatcher) offerWork(m *member) {
	if d.resumes() && !d.awaitsReport(m) {
		d.capacityFreed = true
		d.advance()
	}
}

// cancelStrays sends CancelAttempt for a member's strays that must end.
func (d *Dispatcher) cancelStrays(m *member) {
	for _, fence := range sortedFences(m.strays) {
		if s := m.strays[fence]; s.step == strayCancelled {
			d.cancelStray(s)
		}
	}
}

// cancelTolerated cancels some of the strays that were left to finish.
func (d *Dispatcher) cancelTolerated(covers func(*orrerypb.AttemptRef) bool) {
	for _, m := range d.membersByName() {
		for _, fence := range sortedFences(m.strays) {
			if s := m.strays[fence]; s.step == strayTolerated && covers(s.ref) {
				d.cancelStray(s)
			}
		}
	}
}

func (d *Dispatcher) cancelStray(s *stray) {
	s.step = strayCancelled
	d.send(s.member, &orrerypb.CancelAttempt{Term: d.term, Attempt: s.ref, Reason: string(orrery.ReasonSilent)})
}

// resolveStrays decides about the strays of an execution that was read.
func (d *Dispatcher) resolveStrays(id orrery.ExecutionID, je store.JobExecution) {
	strays := d.strays[id]
	delete(d.strays, id)
	for _, s := range strays {
		slot := int(s.ref.GetSlot())
		switch {
		case s.member.strays[orrery.Fence(s.ref.GetFence())] != s: // it has ended, or its session has
		case je.Slot(slot) == nil && slices.Contains(d.slotsToRead[id], slot):
			d.strays[id] = append(d.strays[id], s) // the next read has its slot
		default:
			d.resolveStray(s, je)
		}
	}
}

// resolveStray cancels a running stray if another start could overlap with it, or if its execution was cancelled.
// Otherwise it is resumed. If the state refuses that, its loss is final: an exclusive one is cancelled too, and any
// other may finish. Its result is then added to its record.
func (d *Dispatcher) resolveStray(s *stray, je store.JobExecution) {
	resumable := d.resumes() && s.isLastAndLost(je)
	switch {
	case s.member.attempts[orrery.Fence(s.ref.GetFence())] != nil: // it was resumed
		d.forgetStray(s.member.name, s.ref)
	case s.ended && resumable:
		s.step = strayReporting
	case !s.ended && !strayMayFinish(je, s.ref):
		mayCount := je.Definition != nil && !isCancelled(je, s.ref)
		s.awaited = resumable && (mayCount || je.Execution.GetRepairedBy() != 0)
		d.cancelStray(s)
		d.capacityFreed = d.capacityFreed || (d.resumes() && !s.awaited)
	case resumable && !s.offered:
		d.proposeResume(s)
	case s.ended || !d.resumes():
		d.forgetStray(s.member.name, s.ref)
	case resumable && je.Definition.Job.Delivery == orrery.DeliveryExclusive:
		s.awaited = true
		d.cancelStray(s)
	default:
		s.step = strayTolerated
		d.offerWork(s.member)
	}
}

// isLastAndLost reports whether a stray is its member's own, is lost without a result, and has no successor.
func (s *stray) isLastAndLost(je store.JobExecution) bool {
	attempts := je.Slot(int(s.ref.GetSlot())).GetAttempts()
	if len(attempts) == 0 {
		return false
	}
	a := attempts[len(attempts)-1]
	return a.GetFence() == s.ref.GetFence() && a.GetMember() == s.member.name &&
		a.GetAdmission() == s.member.admission() && a.GetOutcome() == uint32(orrery.OutcomeLost) && a.GetResult() == nil
}

func (d *Dispatcher) proposeResume(s *stray) {
	if !d.clock.Known() {
		s.step = strayUnread
		return
	}
	s.step = strayReporting
	m := s.member
	resume := &orrerypb.Resume{
		Attempt: s.ref,
		Place:   &orrerypb.Place{Member: m.name, Incarnation: m.incarnation, Admission: m.admission()},
	}
	d.propose(&orrerypb.Command{Body: &orrerypb.Command_Resume{Resume: resume}}, resumeProposed{s})
}

type resumeProposed struct{ stray *stray }

// settle has the stray read again, so that a resumed attempt counts before its member gets work. A Resume that was not
// applied is left to the next tick.
func (r resumeProposed) settle(d *Dispatcher, p Proposed) {
	r.stray.step = strayUnread
	r.stray.offered = tookEffect(p)
	if r.stray.offered {
		d.lookUp(r.stray)
	}
}

// attemptResumed mirrors an attempt that is no longer lost. The read also drops its retry, and the slots that have
// given back their turn.
func (d *Dispatcher) attemptResumed(e *orrerypb.Event) {
	id, fence := wire.ToAttempt(e.GetAttempt())
	a := d.assigned(id, fence, e.GetMember(), e.GetIncarnation())
	a.admission = e.GetAdmission()
	if m := d.member(a.member); m.session != 0 && m.incarnation == a.incarnation {
		d.setHeld(a, true)
	}
	d.readSlot(id.Execution, id.Slot)
	d.rereadSlots(id.Execution)
}

// isCancelled reports whether the execution of an attempt is cancelled, or its slot alone.
func isCancelled(je store.JobExecution, ref *orrerypb.AttemptRef) bool {
	return je.Execution.GetCancelling() != "" || je.Slot(int(ref.GetSlot())).GetCancelling()
}

func strayMayFinish(je store.JobExecution, ref *orrerypb.AttemptRef) bool {
	if je.Execution == nil || je.Definition == nil || isCancelled(je, ref) {
		return false // cancelled, or the job's settings are no longer known
	}
	job := je.Definition.Job
	id, _ := wire.ToAttempt(ref)
	return job.Delivery != orrery.DeliveryExclusive || !restartable(job, je.Execution, id)
}

// restartable reports whether another start could follow if an attempt is lost: by a retry, because the
// job's next execution or its next slot gets the turn, or because another job gets its resources.
func restartable(job orrery.Job, x *orrerypb.ExecutionRecord, id orrery.AttemptID) bool {
	if job.OnLost == orrery.OnLostWait {
		return false
	}
	for name := range job.Uses {
		if !orrery.BuiltinResource(name) {
			return true
		}
	}
	return limitsOverlap(job) || (jobs.HasStrictLimits(&job) && passesTurnOn(job, x.GetProgress(), id.Slot)) ||
		(job.OnLost == orrery.OnLostRetry && job.Retry.Again(id.N, orrery.OutcomeLost))
}

// limitsOverlap reports whether a job limits how many of its executions run, lost ones included.
func limitsOverlap(job orrery.Job) bool {
	return job.Overlap != orrery.OverlapAllow || (job.MaxParallel > 0 && jobs.HasStrictLimits(&job))
}

// passesTurnOn reports whether the loss of a slot may let a later one start that parallel holds back. p may be nil.
func passesTurnOn(job orrery.Job, p *orrerypb.Progress, slot int) bool {
	return p.GetParallel() < p.GetSlots() && slot+1 < int(p.GetSlots()) && job.StopAfter != 1
}

func sortedFences[V any](m map[orrery.Fence]V) []orrery.Fence { return slices.Sorted(maps.Keys(m)) }
