package reference

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// The cluster chooses members from what its leader knew a moment ago. These functions hold such a choice against the
// rules of placement.go, order.go and headroom.go, and leave out what may have changed since.

// moment is how long a decision may take to be carried out. What has changed since may be unknown to it.
const moment = 100 * time.Millisecond

// checkChoice returns an error unless a run, or the next attempt of a part, may be given to some members.
func (s *Scheduler) checkChoice(r *Run, p *Part, names []string) error {
	for _, m := range where(s.Members, func(m *Member) bool { return slices.Contains(names, m.Name) }) {
		if !s.matches(r, m) {
			return fmt.Errorf("%s does not match", m.Name)
		}
		if seenBy := r.homes(p); seenBy != nil && !slices.Contains(seenBy, m.Name) {
			return fmt.Errorf("only %v have seen its file", seenBy)
		}
	}
	rolling := amounts{}
	for _, roll := range where(s.open, func(o *Run) bool { return o.keeps }) {
		s.take(rolling, roll, nil, false)
	}
	if lacks := s.lacks(r, rolling); len(rolling) > 0 && lacks != nil {
		return fmt.Errorf("a roll held %s", slices.Min(lacks))
	}
	c := s.claimOf(r, p)
	steady := where(c.members, func(m *Member) bool { return !s.memberPaused(m, s.Now-moment) })
	chosen := where(s.Members, func(m *Member) bool {
		return slices.Contains(names, m.Name) && !m.Faulty && !s.memberPaused(m, s.Now)
	})
	switch {
	case p != nil && r.pinsParts() && names[0] != p.Member:
		return fmt.Errorf("it must stay on %s", p.Member)
	case p != nil && len(r.Parts) > 1 && !r.pinsParts() && !r.hasItems() && s.choose(c, s.inUse()) == nil:
		return nil // it shares the member of another part
	case len(steady) == len(c.members) &&
		slices.ContainsFunc(chosen, func(m *Member) bool { return !slices.Contains(c.members, m) }):
		return fmt.Errorf("the choice was among %v", memberNames(c.members))
	case p == nil && !r.Def.Everywhere && len(names) > r.Def.count():
		return fmt.Errorf("it asks for %d", r.Def.count())
	case len(names) < min(c.count, len(steady)), c.count > 1 && r.Def.Everywhere && len(chosen) < len(steady):
		return fmt.Errorf("it needs %d of %v", c.count, memberNames(steady))
	case p == nil && !c.queues && len(chosen) > 0:
		return s.checkTurn(r, names)
	case c.isItem() && !c.queues && len(chosen) > 0:
		return cmp.Or(s.checkHeadroom(c, chosen[0]), s.checkItemTurn(c, chosen[0]))
	}
	return nil
}

// checkTurn returns an error if a run takes what one before it in the line needs. It leaves out the runs for which
// something else has changed only a moment ago.
func (s *Scheduler) checkTurn(r *Run, names []string) error {
	var before, taken, after amounts
	for _, other := range s.open {
		if !other.aheadOf(r) || other.Phase != Ready || other.ready > s.Now-moment || s.mayLeaveHeadroom(other) {
			continue
		}
		if before == nil {
			before = s.inUse()
			after = s.inUse()
			taken = amounts{}
			s.take(taken, r, names, false)
			s.take(after, r, names, false)
		}
		c, needed := s.claimOf(other, nil), amounts{}
		s.take(needed, other, memberNames(c.members), false)
		changed := max(c.By, s.resized, s.redefined) > s.Now-moment
		for at := range needed {
			changed = changed || (taken[at] == 0 && s.freed[at] > s.Now-moment)
		}
		if changed || s.choose(c, before) == nil || s.lacks(other, nil) != nil || s.mayWaitAtHome(c, before) {
			continue
		}
		if s.mayWaitForAll(c, before) {
			continue
		}
		lacked := s.lacks(other, before)
		displaced := lacked == nil && !s.keptFrom(other, before) && !s.keptForStarved(other, before) &&
			(s.choose(c, after) == nil || s.lacks(other, after) != nil)
		starved := len(lacked) == 1 &&
			slices.ContainsFunc(lacked, func(name string) bool { return taken[site{"", name}] > 0 })
		if displaced || starved {
			return fmt.Errorf("%v was before it in the line", other)
		}
	}
	return nil
}

// mayWaitForAll reports whether a run for all members may be waiting for a faulty one that is full.
func (s *Scheduler) mayWaitForAll(c claim, used amounts) bool {
	return c.Run.Def.Everywhere && !c.queues && slices.ContainsFunc(s.Members, func(m *Member) bool {
		return m.Faulty && s.matches(c.Run, m) && !s.fits(c.Run, m, used)
	})
}

func (r *Run) aheadOf(other *Run) bool {
	return r.rank() > other.rank() || (r.rank() == other.rank() && r.number < other.number)
}

// keptFrom reports whether a run cannot start because one before it in the line lacks only a resource that both use.
func (s *Scheduler) keptFrom(r *Run, used amounts) bool {
	cluster, _ := s.uses(r)
	return slices.ContainsFunc(s.open, func(o *Run) bool {
		lacks := s.lacks(o, used)
		return o.Phase == Ready && o.aheadOf(r) && len(lacks) == 1 && cluster[lacks[0]] > 0 &&
			s.lacks(o, nil) == nil && s.choose(s.claimOf(o, nil), used) != nil
	})
}

// keptForStarved reports whether a run cannot start because its resources are kept for one before it in the line, which
// has been overtaken for too long.
func (s *Scheduler) keptForStarved(r *Run, used amounts) bool {
	return slices.ContainsFunc(s.line(), func(c claim) bool {
		o := c.Run
		waits := c.At <= s.Now && !o.holdsResources() && (s.choose(c, used) == nil || s.lacks(o, used) != nil)
		if !waits || !o.starved || !o.aheadOf(r) || s.lacks(o, nil) != nil {
			return false
		}
		kept := maps.Clone(used)
		s.take(kept, o, s.choose(c, nil), false)
		return s.lacks(r, kept) != nil
	})
}

// checkItemTurn returns an error if an item takes the last room from a run or another list that was before it, and
// needs nothing but that. It leaves out those for which something has changed only a moment ago.
func (s *Scheduler) checkItemTurn(c claim, m *Member) error {
	if len(s.sitesWithHeadroom(c.Run, m)) == 0 {
		return nil
	}
	c.load = c.Run.load()
	h := s.headrooms()
	before, after := s.inUse(), s.inUse()
	s.take(after, c.Run, []string{m.Name}, false)
	for _, other := range s.line() {
		r := other.Run
		settled := max(other.By, r.itemEnded, s.redefined) < s.Now-moment
		alike := r.Def.Uses == nil && other.count == 1 && !other.queues && slices.Contains(other.members, m) &&
			(s.quotaOf(r) == "" || r.Def.Scope == c.Run.Def.Scope) && (c.leavesHeadroom() || !other.leavesHeadroom())
		isFirst := other.Part == nil || (other.isItem() && other.Part.N == 0)
		if r == c.Run || !settled || !alike || !isFirst || s.compareClaims(other, c) >= 0 ||
			s.mayWaitAtHome(other, before) {
			continue
		}
		had, has := s.withHeadroom(other, h, before), s.withHeadroom(other, h, after)
		if s.fits(r, m, had) && s.lacks(r, had) == nil && (s.choose(other, has) == nil || s.lacks(r, has) != nil) {
			return fmt.Errorf("%v was before it in the line", r)
		}
	}
	return nil
}

// checkHeadroom returns an error if an item takes headroom. What other runs have got a moment ago does not count.
func (s *Scheduler) checkHeadroom(c claim, m *Member) error {
	if !c.leavesHeadroom() || s.redefined > s.Now-moment {
		return nil
	}
	used, items := amounts{}, amounts{}
	for _, r := range s.open {
		var members []string
		for _, p := range r.Parts {
			if p.State < Idle && !r.Def.Elsewhere && (r == c.Run || p.assigned < s.Now-moment) {
				members = append(members, p.Member)
			}
		}
		s.take(used, r, members, false)
		if r.leavesHeadroom() {
			s.take(items, r, members, false)
		}
	}
	s.take(used, c.Run, []string{m.Name}, false)
	sizes := s.sitesWithHeadroom(c.Run, m)
	for _, at := range []site{{m.Name, slots}, {"", s.quotaOf(c.Run)}} {
		if size := sizes[at]; size > 0 && items[at] > 0 && size-used[at] < headroom(size) {
			return fmt.Errorf("it had to leave %d of the %d %s free", headroom(size), size, at.resource)
		}
	}
	return nil
}

// mayLeaveHeadroom reports whether items of a higher priority than a run's wait, and leave headroom.
func (s *Scheduler) mayLeaveHeadroom(r *Run) bool {
	waited := func(p *Part) bool { return p.waits() || p.assigned > s.Now-moment }
	return slices.ContainsFunc(s.open, func(o *Run) bool {
		return o.leavesHeadroom() && o.rank() > r.rank() && slices.ContainsFunc(o.Parts, waited)
	})
}

// noteFreed notes when the resources of an attempt were given back.
func (s *Scheduler) noteFreed(p *Part) {
	held := amounts{}
	s.take(held, p.Run, []string{p.Member}, false)
	for at := range held {
		s.freed[at] = s.Now
	}
}

func memberNames(members []*Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}
