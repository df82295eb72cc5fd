package reference

import (
	"slices"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// A faulty member may or may not count for the cluster, so nothing that depends on one is demanded.

// Avoidable reports whether a step of the kind Start or Retry could be taken without the faulty members.
func (s *Scheduler) Avoidable(st Subject) bool {
	return !st.Run.pinsParts() && st.Run.seenBy() == nil && !s.mayLeaveHeadroom(st.Run) &&
		(st.Part == nil || st.Run.Def.RetryOn == "") && len(s.Choose(st)) >= st.Run.Def.count()
}

// mayWaitForFaulty reports whether a run needs a faulty member that is full, if that is still there.
func (s *Scheduler) mayWaitForFaulty(c claim, used amounts) bool {
	r := c.Run
	return !c.queues && slices.ContainsFunc(s.Members, func(m *Member) bool {
		needed := (r.Def.Everywhere && c.Part == nil) ||
			r.Def.count() > len(c.members) || slices.Contains(r.seenBy(), m.Name) ||
			(c.Part != nil && r.Def.RetryOn == scenario.RetryOnDifferent && len(c.members) == 1)
		return m.Faulty && needed && c.members != nil && s.matches(r, m) && !s.fits(r, m, used)
	})
}

// withFaulty returns a claim that has no healthy member with the faulty ones that match. If those are still there, the
// cluster keeps resources for the claim.
func (s *Scheduler) withFaulty(c claim) claim {
	if c.members == nil {
		c.members = where(s.Members, func(m *Member) bool { return m.Faulty && s.matches(c.Run, m) })
	}
	return c
}

// mayWaitAtHome reports whether the first choice among the homes of a claim may be a faulty member that is full.
func (s *Scheduler) mayWaitAtHome(c claim, used amounts) bool {
	for _, name := range c.Run.homes(c.Part) {
		m := s.member(name)
		if slices.Contains(c.members, m) {
			return false
		}
		if m.Faulty && s.matches(c.Run, m) && !s.fits(c.Run, m, used) {
			return true
		}
	}
	return false
}

// NoteStarved notes the runs that have been overtaken for too long. The agenda does so too, but it is not read while
// the cluster has faults, and what is kept for a run then stays kept afterwards.
func (s *Scheduler) NoteStarved() {
	for _, r := range where(s.open, s.beginsToStarve) {
		r.starved = true
	}
}

// NoteReservations notes what reading the agenda would note: a reservation outlasts the moment that has caused it.
func (s *Scheduler) NoteReservations() {
	if slices.ContainsFunc(s.open, s.beginsToStarve) {
		s.placementSteps()
	}
}

// beginsToStarve reports whether a run lacks several things, has waited too long, and is not yet noted as starved.
func (s *Scheduler) beginsToStarve(r *Run) bool {
	waits := r.Phase == Ready || slices.ContainsFunc(r.Parts, func(p *Part) bool { return p.State == Idle })
	if !waits || r.Def.Uses == nil || r.starved || s.Now < r.overtakenUntil() || s.lacks(r, nil) != nil {
		return false
	}
	used := s.inUse()
	members := where(s.Members, func(m *Member) bool { return s.matches(r, m) && !s.memberPaused(m, s.Now) })
	lacks := s.lacks(r, used)
	hasRoom := slices.ContainsFunc(members, func(m *Member) bool { return s.fits(r, m, used) })
	return members != nil && (len(lacks) > 1 || (len(lacks) > 0 && !hasRoom))
}

// knownToBeThere reports whether the leader must know that the member of a part can run it.
func (s *Scheduler) knownToBeThere(p *Part) bool {
	m := s.member(p.Member)
	return !m.Faulty && s.matches(p.Run, m) && !s.memberPaused(m, s.Now) &&
		s.absenceNoticed(max(s.lastPauseEnd(m), s.redefined)) < s.Now
}

// mayWaitOnFaulty reports whether the only member of a part is faulty, but may be there while it waits for resources.
func (s *Scheduler) mayWaitOnFaulty(p *Part) bool {
	return p.Run.pinsParts() && s.usesResources(p.Run) &&
		slices.ContainsFunc(s.Members, func(m *Member) bool { return m.Name == p.Member && m.Faulty })
}
