package supervisor

import (
	"errors"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Permits let an agent take back a start from a supervisor that does not answer. A permit is a deadline a few seconds
// ahead, which the agent renews as long as the supervisor answers.
//
//	supervisor: write the start to the journal, then check the permit, then begin
//	agent:      let the last permit expire, then read the journal, then withdraw the starts that it lacks
//
// So either the agent finds the record, or the supervisor finds the permit expired. The attempt then waits for the next
// permit, which lists the withdrawn starts. If the connection ends first, a withdrawal may have been lost with it, so
// the attempt is refused.

// ErrSilent is the cause with which a withdrawn start is refused.
var ErrSilent = errors.New("the supervisor does not respond")

var errAgentGone = errors.New("the agent has ended before the attempt could begin")

// setPermit handles a permit of the agent a.
func (s *Supervisor) setPermit(a *session, permit *supervisorpb.Permit) {
	for _, fence := range permit.GetWithdrawn() {
		p := s.processes[execution.Fence(fence)]
		if p == nil || p.step >= recording {
			continue
		}
		p.refusal = ErrSilent.Error()
		if p.step == waiting {
			s.refuse(p, p.refusal)
		}
	}
	a.permit = time.Duration(permit.GetUntilBootNs())
	s.permitChanged.Broadcast()
}

// awaitPermit returns nil once p has a valid permit, or an error if p must never begin. It releases mu while it waits.
func (s *Supervisor) awaitPermit(p *process) error {
	for {
		switch {
		case p.reason != "" || p.step >= recording:
			return errStopped
		case p.refusal != "":
			return errors.New(p.refusal)
		case p.orderedBy == nil || p.orderedBy.permit == 0: // agents of older releases withdraw nothing
			return nil
		case s.boot() < p.orderedBy.permit:
			return nil
		case p.orderedBy != s.agent:
			p.refusal = errAgentGone.Error()
			return errAgentGone
		}
		s.permitChanged.Wait()
		if p.step == starting && s.pastStartDeadline(p) {
			s.stop(p, execution.ReasonStartDeadline)
		}
	}
}
