package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Gossip gives the name of a failed member to the next machine that asks for it, while the old one may
// only be frozen or cut off. If the new machine does not have an attempt, the old machine may still run
// it. So each member reports its lineage, the incarnations that ran on its machine, and vouches only
// for the attempts of those incarnations.
//
// Any other attempt is an orphan. It is treated as if its member were silent: it is lost when the last
// lease of its machine has run out or, with on_lost: wait, when a person cancels it.

// vouchesFor reports whether a member can know if an attempt still runs. Older releases report no
// lineage, and are believed.
func (m *member) vouchesFor(a *attempt) bool {
	return a.admission == m.admission() && (a.held || len(m.lineage) == 0 || slices.Contains(m.lineage, a.incarnation))
}

// speaksFor reports whether an incarnation of an attempt's member is known to vouch for it. An order can reach a
// new machine before its heartbeat reaches the leader.
func (d *Dispatcher) speaksFor(a *attempt, incarnation uint64) bool {
	m := d.member(a.member)
	return incarnation == a.incarnation || (incarnation == m.incarnation && !m.unreconciled && !a.orphan)
}

// checkOrphan decides whether an attempt is an orphan, when its member has opened a session.
func (d *Dispatcher) checkOrphan(a *attempt, m *member) {
	orphan := !m.vouchesFor(a) && !a.unstarted() && !d.env.Knob(KnobTrustSuccessor)
	if orphan && !a.orphan {
		d.env.Emit(ProbeOrphan)
		a.leaseEnd = m.formerDeadline
	}
	d.setOrphan(a, orphan)
}

// setOrphan records whether an attempt is an orphan. An orphan uses no capacity of the machine that has the name.
func (d *Dispatcher) setOrphan(a *attempt, orphan bool) {
	a.orphan = orphan
	if orphan {
		d.setCost(a, 0)
	} else if a.job != nil {
		d.setCost(a, costOfJob(a.job))
	}
}

// advanceOrphan declares an orphan lost once it has certainly ended.
func (d *Dispatcher) advanceOrphan(a *attempt) {
	switch {
	case a.job.OnLost != orrery.OnLostWait:
		if d.env.Boot() >= a.leaseEnd {
			d.markLost(a, orrery.ReasonSilent)
		}
	case a.cancelling == orrery.ReasonUser && !feature.Has(d.version, feature.Orphans):
		// Later states do this themselves.
		d.markLost(a, orrery.ReasonRestarted)
	}
}

// recordOrphan updates the attempt's orphan mark in the state. The cluster's status and the next leader read that mark.
func (d *Dispatcher) recordOrphan(a *attempt) {
	if a.orphan == a.markedOrphan || a.markPending || !feature.Has(d.version, feature.Orphans) || !d.clock.Known() {
		return
	}
	a.markPending = true
	mark := &orrerypb.MarkOrphan{Attempt: a.ref(), Undo: !a.orphan}
	d.propose(&orrerypb.Command{Body: &orrerypb.Command_MarkOrphan{MarkOrphan: mark}}, markProposed{a, a.orphan})
}

type markProposed struct {
	attempt *attempt
	orphan  bool
}

// settle leaves a mark that was not applied to the next tick.
func (m markProposed) settle(_ *Dispatcher, p Proposed) {
	m.attempt.markPending = false
	if tookEffect(p) {
		m.attempt.markedOrphan = m.orphan
	}
}
