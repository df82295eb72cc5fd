package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// TakeWaiting returns the strays that have waited for an execution to be read. The caller must pass each to
// [Strays.Resolve].
func (t *Strays) TakeWaiting(id execution.ID) []*Stray {
	strays := t.reading[id]
	delete(t.reading, id)
	return strays
}

// Resolve decides what becomes of a stray, given its execution. je is zero if the execution no longer exists.
//
// A running stray is cancelled if its execution was cancelled, or if it must not overlap with a start that its loss has
// allowed. Otherwise the state is asked to resume it. If the state declines, the loss is final. A stray of an exclusive
// job is then cancelled too. Any other stray may finish, and its result is added to the record of the lost attempt.
func (t *Strays) Resolve(s *Stray, je store.JobExecution) (unblocked bool) {
	if t.byMember[s.member][fenceOf(s.ref)] != s { // the stray or its member's session has ended during the read
		return false
	}
	id, _ := wire.ToAttempt(s.ref)
	if je.Slot(id.Slot) == nil && t.reads.WillRead(id.Execution, id.Slot) { // the next read has the stray's slot
		t.reading[id.Execution] = append(t.reading[id.Execution], s)
		return false
	}
	resumable := s.isLatestAndLost(je)
	switch {
	case t.table.isAssigned(s.member, s.ref): // the state has resumed the attempt
		return t.remove(s)
	case s.ended && resumable:
		s.step = strayReporting
	case !s.ended && !s.mayFinish(je):
		mayCount := je.Definition != nil && !s.isCancelledIn(je)
		s.awaited = resumable && (mayCount || je.Execution.GetRepairedBy() != 0)
		t.cancel(s)
	case resumable && !s.resumeTried:
		t.proposeResume(s)
	case s.ended:
		return t.remove(s)
	case resumable && je.Definition.Job.Delivery == job.DeliveryExclusive:
		s.awaited = true
		t.cancel(s)
	default:
		s.step = strayTolerated
		return t.isUnblocked(s.member)
	}
	return false
}

// isLatestAndLost reports whether the state has the stray as the latest attempt of its slot, assigned to the member
// that claims it, and lost without a result.
func (s *Stray) isLatestAndLost(je store.JobExecution) bool {
	attempts := je.Slot(int(s.ref.GetSlot())).GetAttempts()
	if len(attempts) == 0 {
		return false
	}
	a := attempts[len(attempts)-1]
	return a.GetFence() == s.ref.GetFence() && a.GetMember() == s.member.Name &&
		a.GetAdmission() == s.member.Admission() && a.GetOutcome() == uint32(execution.OutcomeLost) &&
		a.GetResult() == nil
}

// isCancelledIn reports whether the stray's whole execution is cancelled, or the stray's slot alone.
func (s *Stray) isCancelledIn(je store.JobExecution) bool {
	return je.Execution.GetCancelling() != "" || je.Slot(int(s.ref.GetSlot())).GetCancelling()
}

// mayFinish reports whether it is safe to let the stray run on. Without the job's definition, that cannot be known.
func (s *Stray) mayFinish(je store.JobExecution) bool {
	if je.Execution == nil || je.Definition == nil || s.isCancelledIn(je) {
		return false
	}
	j := je.Definition.Job
	id, _ := wire.ToAttempt(s.ref)
	return j.Delivery != job.DeliveryExclusive || !isRestartable(j, je.Execution, id)
}

// ResumeProposal is a pending Resume command.
type ResumeProposal struct{ stray *Stray }

// proposeResume asks the state to take back the loss of a stray. Without a time for the stamp, a later tick tries
// again.
func (t *Strays) proposeResume(s *Stray) {
	if !t.lead.Clock.Known() {
		s.step = strayUnread
		return
	}
	s.step = strayReporting
	resume := &orrerypb.Resume{Attempt: s.ref, Place: s.member.Place()}
	t.lead.Propose(&orrerypb.Command{Body: &orrerypb.Command_Resume{Resume: resume}}, ResumeProposal{s})
}

// Proposed handles the outcome of a Resume command. The stray blocks its member until the execution has been read
// again, so that a resumed attempt counts with its resources before the member gets work. If the command was not
// applied, the next tick starts over.
func (t *Strays) Proposed(p ResumeProposal, outcome actor.Proposed) {
	p.stray.step = strayUnread
	p.stray.resumeTried = actor.TookEffect(outcome)
	if p.stray.resumeTried {
		t.read(p.stray)
	}
}
