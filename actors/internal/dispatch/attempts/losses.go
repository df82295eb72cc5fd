package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Losses collects the attempts that are declared lost while one message is handled, and proposes them together. If an
// attempt has certainly not started, the command says so, and the state withdraws the attempt instead of counting it.
type Losses struct {
	lead  *leadership.State
	table *Table

	queued []loss
}

type loss struct {
	attempt *Attempt
	reason  execution.Reason
}

// declare queues the loss of an attempt, unless its loss is already pending.
func (l *Losses) declare(a *Attempt, reason execution.Reason) {
	if a.losing {
		return
	}
	a.losing = true
	l.queued = append(l.queued, loss{a, reason})
}

// DeclareSilent declares the attempts of a member lost, after the member's lease has run out. heard says that
// heartbeats still arrive, so the member only fails to receive. Three kinds of attempt stay open:
//
//   - attempts that a heard member holds, since their results will arrive;
//   - attempts of jobs with on_lost: wait, until the member leaves or is deleted;
//   - orphans, which run on another machine under a lease of their own.
func (l *Losses) DeclareSilent(m *members.Member, heard bool) {
	reason := execution.ReasonSilent
	if m.HasLeft() {
		reason = execution.ReasonShutdown
	}
	endsWaits := m.HasLeft()
	for _, a := range l.table.ofMember(m) {
		if a.job == nil {
			continue
		}
		waits := a.job.OnLost == job.OnLostWait
		stillHeld := heard && a.held
		if !a.orphan && !stillHeld && (endsWaits || !waits) {
			l.lead.Env.Emit(actor.ProbeMemberSilent)
			l.declare(a, reason)
		} else if waits && !heard {
			l.lead.Env.Emit(actor.ProbeMemberAwaited)
		}
	}
}

// withdrawOffered withdraws an unsent attempt whose member does not answer offers. If all attempts of the execution are
// unstarted first attempts, it withdraws them all, so that the execution is placed anew and starts on all its members
// together. The slots of a fan-out do not start together, so there only the one attempt is withdrawn.
func (l *Losses) withdrawOffered(a *Attempt) {
	l.declare(a, execution.ReasonSilent)
	siblings := l.table.OfExecution(a.id.Execution)
	if a.execution.GetProgress() != nil ||
		slices.ContainsFunc(siblings, func(s *Attempt) bool { return s.id.N > 1 || !s.unstarted() }) {
		return
	}
	for _, s := range siblings {
		l.declare(s, execution.ReasonSilent)
	}
}

// LostProposal is a pending Lost command.
type LostProposal struct{ batch []loss }

// Propose proposes the losses that were declared since the last call.
func (l *Losses) Propose() {
	queued := l.queued
	l.queued = nil
	for batch := range slices.Chunk(queued, l.lead.BatchSize()) {
		command := &orrerypb.Lost{}
		for _, lost := range batch {
			command.Items = append(command.Items, &orrerypb.LostItem{
				Attempt:   lost.attempt.ref(),
				Reason:    string(lost.reason),
				Unstarted: lost.attempt.unstarted(),
			})
		}
		l.lead.Propose(&orrerypb.Command{Body: &orrerypb.Command_Lost{Lost: command}}, LostProposal{batch})
	}
}

// Proposed handles the outcome of a Lost command. If the command was refused, the next tick judges the attempts again.
// If the outcome is unknown, the loss is repeated until it is applied, even if the member returns: the state may
// already have lost the attempt, and a retry may be running elsewhere.
func (l *Losses) Proposed(p LostProposal, outcome actor.Proposed) {
	for _, lost := range p.batch {
		lost.attempt.losing = actor.TookEffect(outcome)
		lost.attempt.maybeLost = lost.attempt.maybeLost || outcome.Fate == actor.FateUnknown
	}
	if outcome.Fate == actor.FateUnknown {
		l.lead.Env.Emit(actor.ProbeLossUnknown)
	}
}
