package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Orders tells members to run, cancel or update their attempts, and handles their answers. Any order may be lost, so
// each tick derives the necessary order from the attempt's fields again, and members ignore repetitions.
type Orders struct {
	lead        *leadership.State
	members     *members.Table
	clocks      *clocks.Keeper
	table       *Table
	losses      *Losses
	strays      *Strays
	eligibility *Eligibility
	results     *Results

	resends actor.Resends // the RunAttempt orders that are repeated before the next tick
}

// advance takes the next step for an attempt, or repeats the last step. It may be called at any time.
func (o *Orders) advance(a *Attempt) {
	m := a.member
	if a.losing || a.ended || a.job == nil || o.table.on(m).unreconciled {
		return // the attempt is ending, or too little is known about it yet
	}
	o.proposeOrphanMark(a)

	// The reasons to give an attempt up come first, so that no order starts an attempt that is about to be lost.
	switch {
	case a.maybeLost:
		o.losses.declare(a, execution.ReasonSilent)
	case a.orphan:
		o.advanceOrphan(a)
	case a.unstarted() && !m.IsHeldBy(a.admission):
		o.losses.declare(a, execution.ReasonRefused)
	case !m.HasSession() && a.unstarted() && o.lead.Uptime() >= m.Session.Deadline:
		o.losses.declare(a, execution.ReasonSilent) // even with on_lost: wait, as there is no process to wait for
	case !m.HasSession(): // either the member returns, or DeclareSilent decides
	case !a.held && a.incarnation < m.Session.Incarnation && !o.lead.Env.Knob(actor.KnobIgnoreIncarnation):
		o.lead.Env.Emit(actor.ProbeMemberRestarted)
		if a.unstarted() {
			o.losses.declare(a, execution.ReasonRestarted)
		} else {
			o.sendRun(a, nil) // the new incarnation refuses the order, and reports whether the attempt ever started
		}
	case a.offer != 0 && o.eligibility.isAbsent(m) && a.unstarted():
		o.losses.withdrawOffered(a)
	case a.cancelling != "":
		o.sendCancel(a, a.cancelling)
	case !a.held:
		o.deliver(a)
	case a.updated:
		o.members.Send(m, &orrerypb.UpdateAttempt{Term: o.lead.Term, Attempt: a.ref(), Restartable: a.restartable})
	}
}

// AdvanceAll takes or repeats the next step for each attempt of a member, and repeats the cancellations of its strays.
func (o *Orders) AdvanceAll(m *members.Member) {
	for _, a := range o.table.ofMember(m) {
		o.advance(a)
	}
	o.strays.repeatCancels(m)
}

// advanceUnsent sends the attempts that have waited for capacity on a member, oldest first, until the member is full.
func (o *Orders) advanceUnsent(m *members.Member) {
	for a := o.table.takeUnsent(m); a != nil; a = o.table.takeUnsent(m) {
		o.advance(a)
	}
}

// IsStale reports whether a timer is for an early repetition that is over.
func (o *Orders) IsStale(t actor.Resend) bool { return o.resends.Stale(t) }

// Resend repeats a RunAttempt before the next tick, unless the member has answered it.
func (o *Orders) Resend(t actor.Resend) {
	a := o.table.byFence[t.Fence()]
	answered := a == nil || a.held
	o.resends.Fired(o.lead.Env, t, answered)
	if !answered {
		o.advance(a)
	}
}

// Cancel handles the event that an execution is being cancelled, and stops the execution's attempts and tolerated
// strays. If the event names an attempt, only the slot of that attempt is cancelled.
func (o *Orders) Cancel(e *orrerypb.Event) {
	covers := func(ref *orrerypb.AttemptRef) bool {
		return ref.GetExecution() == e.GetExecution() &&
			(e.GetAttempt() == nil || ref.GetSlot() == e.GetAttempt().GetSlot())
	}
	o.strays.cancelTolerated(covers)
	for _, a := range o.table.OfExecution(execution.ID(e.GetExecution())) {
		if covers(a.ref()) {
			a.cancelling = execution.Reason(e.GetReason())
			o.advance(a)
		}
	}
}

// sendCancel tells a member to stop an attempt. A member that does not hold the attempt will never start it afterwards,
// and its answer says whether the attempt has ever started.
func (o *Orders) sendCancel(a *Attempt, reason execution.Reason) {
	o.members.Send(a.member, &orrerypb.CancelAttempt{
		Term:        o.lead.Term,
		Attempt:     a.ref(),
		Reason:      string(reason),
		Incarnation: a.incarnation,
	})
}

// Started records that a member holds an attempt. It ignores the word of any but the member's current incarnation,
// since the attempt may not have survived the restart.
func (o *Orders) Started(msg *orrerypb.AttemptStarted) {
	a := o.table.subjectOf(msg)
	if a == nil || a.held || msg.GetIncarnation() != a.member.Session.Incarnation {
		return
	}
	o.table.setHeld(a, true)
	o.advance(a)
}

// Refused declares an attempt lost at once, because its member does not run the attempt and never will. The attempt has
// never started either, unless the reason is that the member has restarted.
func (o *Orders) Refused(msg *orrerypb.AttemptRefused) {
	a := o.table.subjectOf(msg)
	if a == nil || !o.table.speaksFor(a, msg.GetIncarnation()) {
		return
	}
	o.lead.Env.Emit(actor.ProbeAttemptRefused)
	if msg.GetReason() == string(execution.ReasonRestarted) {
		o.losses.declare(a, execution.ReasonRestarted)
		return
	}
	a.refused = true
	if !o.expectsRefusal(a) {
		o.eligibility.noteRefusal(a.member) // the member would probably refuse the next attempt too
	}
	o.losses.declare(a, execution.ReasonRefused)
}

// expectsRefusal reports whether the leader knows why a member refuses an attempt: the attempt is being cancelled, or
// the member may not or cannot run the job.
func (o *Orders) expectsRefusal(a *Attempt) bool {
	if a.cancelling != "" {
		return true
	}
	if a.job == nil {
		return false
	}
	return !o.lead.Catalog.Confinement(a.job).Admits(a.member.Candidate()) || !o.mayRevealJob(a) ||
		a.member.Report.Outdated || (o.lead.Clock.Known() && o.members.IsPaused(a.member, o.members.Pauses()))
}
