package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Gossip gives the name of a failed member to the next machine that asks for it, although the old machine may only be
// frozen or cut off. So if the new machine does not have an attempt, the old machine may still run it. Each member
// therefore reports its lineage, the incarnations that have run on its machine, and vouches only for the attempts that
// were assigned to those incarnations.
//
// Any other attempt under the member's name is an orphan. An orphan is treated as if its member were silent: it is lost
// when the last lease of its machine has run out or, with on_lost: wait, when a person cancels it.

// isVouchedFor reports whether the machine that now has the member's name can know if the attempt still runs. Older
// releases report no lineage, and are believed.
func (a *Attempt) isVouchedFor() bool {
	lineage := a.member.Session.Lineage
	return a.admission == a.member.Admission() &&
		(a.held || len(lineage) == 0 || slices.Contains(lineage, a.incarnation))
}

// speaksFor reports whether an incarnation of an attempt's member is known to vouch for the attempt. An order can reach
// a new machine before that machine's first heartbeat reaches the leader, and its refusal then proves nothing.
func (t *Table) speaksFor(a *Attempt, incarnation uint64) bool {
	return incarnation == a.incarnation ||
		(incarnation == a.member.Session.Incarnation && !t.on(a.member).unreconciled && !a.orphan)
}

// checkOrphan decides whether an attempt is an orphan, after its member has asked for a session.
func (t *Table) checkOrphan(a *Attempt) {
	orphan := !a.isVouchedFor() && !a.unstarted() && !t.lead.Env.Knob(actor.KnobTrustSuccessor)
	if orphan && !a.orphan {
		t.lead.Env.Emit(actor.ProbeOrphan)
		a.leaseEnd = a.member.Session.FormerDeadline
	}
	t.setOrphan(a, orphan)
}

// setOrphan records whether an attempt is an orphan. An orphan uses no capacity of the machine that now has the name.
func (t *Table) setOrphan(a *Attempt, orphan bool) {
	a.orphan = orphan
	if orphan {
		t.SetCost(a, 0)
	} else if a.job != nil {
		t.SetCost(a, job.Cost(a.job))
	}
}

// advanceOrphan declares an orphan lost once its machine's lease has run out, unless its job waits for the member.
func (o *Orders) advanceOrphan(a *Attempt) {
	if a.job.OnLost != job.OnLostWait {
		if o.lead.Uptime() >= a.leaseEnd && !o.table.awaitsLongLease(a) {
			o.losses.declare(a, execution.ReasonSilent)
		}
	}
}

// MarkProposal is a pending MarkOrphan command.
type MarkProposal struct {
	attempt *Attempt
	orphan  bool // the command sets the mark, instead of removing it
}

// proposeOrphanMark makes the state agree on whether an attempt is an orphan. The cluster's status and the next leader
// read that mark.
func (o *Orders) proposeOrphanMark(a *Attempt) {
	if a.orphan == a.markedOrphan || a.markPending || !o.lead.Clock.Known() {
		return
	}
	a.markPending = true
	mark := &orrerypb.MarkOrphan{Attempt: a.ref(), Undo: !a.orphan}
	o.lead.Propose(&orrerypb.Command{Body: &orrerypb.Command_MarkOrphan{MarkOrphan: mark}}, MarkProposal{a, a.orphan})
}

// MarkProposed handles the outcome of a MarkOrphan command. The next tick repeats a command that was not applied.
func (o *Orders) MarkProposed(p MarkProposal, outcome actor.Proposed) {
	p.attempt.markPending = false
	if actor.TookEffect(outcome) {
		p.attempt.markedOrphan = p.orphan
	}
}
