package reference

import "maps"

// This file models the headroom of docs/reference/waiting-reference.md: the quarter of a member's slots, and of a scope's quota, that the
// items of a long list must leave free for other work.

// headroom returns how much of a capacity (a member's slots or a scope's quota) items must leave free for other work: a
// quarter and at least 1, but never the whole capacity.
func headroom(of int) int { return min(of-1, max(1, of/4)) }

// leavesHeadroom reports whether the run's items must leave some capacity free for other work. That applies if the run
// has a list of items, and its job sets no "parallel" limit.
func (r *Run) leavesHeadroom() bool {
	return r.hasItems() && r.Def.Parallel.N == 0
}

// leavesHeadroom reports whether the waiting work c must leave some capacity free for other work. The first item of a
// run is exempt, and starts like any other run.
func (c claim) leavesHeadroom() bool { return c.Part != nil && c.Run.leavesHeadroom() }

// sitesWithHeadroom returns the capacities of which items must leave a part free: the slots of each given member, and
// the quota that applies to r. Unlimited capacities are left out.
func (s *Scheduler) sitesWithHeadroom(r *Run, members ...*Member) amounts {
	sizes := amounts{}
	for _, m := range members {
		if n, limited := m.Has[slots]; limited {
			sizes[site{m.Name, slots}] = n
		}
	}
	if quota := s.quotaOf(r); quota != "" {
		sizes[site{"", quota}] = s.capacity(quota)
	}
	return sizes
}

// headrooms tracks, during one pass over the waiting work, where capacity must be left free.
type headrooms struct {
	items amounts      // the capacity in use by items that must leave headroom
	left  map[site]int // for each member or quota, the rank of the first item that waits because of the headroom
}

func (s *Scheduler) headrooms() headrooms {
	h := headrooms{amounts{}, map[site]int{}}
	for _, r := range where(s.open, (*Run).leavesHeadroom) {
		s.take(h.items, r, r.busyMembers(), false)
	}
	return h
}

// withHeadroom returns the used capacity as the waiting work c sees it: capacity that c must leave free counts as used.
func (s *Scheduler) withHeadroom(c claim, h headrooms, used amounts) amounts {
	if !c.leavesHeadroom() && len(h.left) == 0 {
		return used
	}
	all := maps.Clone(used)
	for at, size := range s.sitesWithHeadroom(c.Run, c.members...) {
		rank, isLeft := h.left[at]
		if (c.leavesHeadroom() && h.items[at] > 0) || (isLeft && (c.Run.rank() < rank || c.isItem())) {
			all[at] += headroom(size)
		}
	}
	return all
}

// leaveHeadroom records that the item c waits only because it must leave capacity free. Later items and work of lower
// priority must then leave that capacity free too, so that they do not overtake c.
func (s *Scheduler) leaveHeadroom(c claim, h headrooms, running amounts) {
	if !c.leavesHeadroom() || s.lacks(c.Run, running) != nil {
		return
	}
	for at := range s.sitesWithHeadroom(c.Run, c.members...) {
		if _, isLeft := h.left[at]; !isLeft && h.items[at] > 0 {
			h.left[at] = c.Run.rank()
		}
	}
}
