package sim

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// A member talks to the leader directly, and nobody relays for it. So a member of the core is as broken as its link to
// a leader outside the core. docs/fix/troubleshooting.md states this limit.

// dropCutOffFromCore removes the members from the core that a remaining fault separates from the leader. Workers stay
// if they are so many that the leader must hand over, which it never does for remote workers.
func (w *World) dropCutOffFromCore() {
	h := w.history
	i := slices.IndexFunc(w.members, func(m *member) bool { return m.leadsOutside(h) })
	if i < 0 {
		return
	}
	leader := w.members[i]
	cutOff := func(m *member) bool {
		return h.InCore(m.name) && (separated(h, leader.name, m.name) || m.stalledTo(leader) || leader.stalledTo(m))
	}
	workers, unreached := 0, 0
	for _, m := range w.members {
		if !m.server && m.remote == nil {
			workers++
			if cutOff(m) {
				unreached++
			}
		}
	}
	mustHandOver := unreached > 1 && 2*unreached > workers
	rest := slices.DeleteFunc(slices.Clone(h.Core), func(name string) bool {
		m := w.named[name]
		return cutOff(m) && (m.server || m.remote != nil || !mustHandOver)
	})
	if len(rest) > 0 { // an empty core would mean all members
		h.Core = rest
	}
}

// failLeadersDisk makes a disk error that stays with a leader outside the core strike at once. That leader hands over
// at its first error, and the core can only settle afterwards. By chance alone, that might be at any later time.
func (w *World) failLeadersDisk() {
	isDiskError := func(f *scenario.Fault) bool { return f.Verb == scenario.DiskError }
	for _, m := range w.members {
		if m.leadsOutside(w.history) && slices.ContainsFunc(m.degradations, isDiskError) {
			m.ledAtHeal = true
			m.applyDegradations()
		}
	}
}

// leadsOutside reports whether m is outside the core, and works as the leader.
func (m *member) leadsOutside(h *promise.History) bool {
	if h.InCore(m.name) || !m.server || !m.up() || m.lane.paused {
		return false
	}
	_, leads := m.agent.Leading()
	return leads
}

// stalledTo reports whether the messages of m for another member wait behind a frame that is too large for their link.
// Of a real agent, only the repetitions of that frame are seen.
func (m *member) stalledTo(other *member) bool {
	const repeatedWithin = 30 * time.Second // by TCP, or on a new connection
	w := m.world
	if !m.up() || !other.up() || !w.net.Narrowed(m.name, other.name) {
		return false
	}
	if agent, ok := m.agent.(*modelAgent); ok {
		return agent.stalled[other.name] == other.lane
	}
	at, lost := w.tooLarge[netsim.Link{From: m.name, To: other.name}]
	return lost && w.now < at+repeatedWithin
}

// separated reports whether a link between two members is cut now, in either direction.
func separated(h *promise.History, a, b string) bool {
	return slices.ContainsFunc(h.Faults, func(f promise.Fault) bool {
		verb := scenario.Verb(f.Verb)
		return f.To < 0 && (verb == scenario.Partition || verb == scenario.Clog) &&
			slices.Contains(f.Members, a) && slices.Contains(f.Members, b) &&
			slices.Contains(f.Others, a) != slices.Contains(f.Others, b)
	})
}
