package reference

import "maps"

// The rules of docs/queue.md about what items leave free.

// headroom returns how many slots of a member, or runs of a quota, are left free.
func headroom(of int) int { return min(of-1, max(1, of/4)) }

// leavesHeadroom reports whether a run has items and no parallel, under the current rules.
func (r *Run) leavesHeadroom() bool {
	return r.hasItems() && r.Def.Parallel.N == 0 && r.Def.hasCurrentRules()
}

// leavesHeadroom is false for the first item, which starts like any run.
func (c claim) leavesHeadroom() bool { return c.Part != nil && c.Run.leavesHeadroom() }

// sitesWithHeadroom returns the slots of some members and the quota of a run, as far as they are limited, with
// their sizes.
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

// headrooms says who must leave which headroom, while the line is served.
type headrooms struct {
	items amounts      // what the items hold that leave headroom
	left  map[site]int // the rank of the first item that waits to leave it
}

func (s *Scheduler) headrooms() headrooms {
	h := headrooms{amounts{}, map[site]int{}}
	for _, r := range where(s.open, (*Run).leavesHeadroom) {
		s.take(h.items, r, r.busyMembers(), false)
	}
	return h
}

// withHeadroom returns what is used, with the headroom that a claim must leave.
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

// leaveHeadroom keeps the headroom from lower priorities and later items, if a claim that waits lacks nothing else.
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
