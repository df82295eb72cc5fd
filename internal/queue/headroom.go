package queue

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Nothing that runs is stopped for other work, so an order alone would delay an urgent run by the length of an item.
// Items of a list without parallel therefore leave a headroom. Where no such item runs yet, one may start all the same,
// or a busy cluster would starve them.
//
// While an item waits only for that reason, lower ranks and later items must leave the headroom too. They would
// otherwise take each slot that the list gives up, until it had only one.

// Headroom returns how much of a member's slots, or of a quota of runs, the items of lists without parallel leave free:
// a quarter, and at least one of two or more.
func Headroom(capacity int64) int64 {
	if capacity < 2 {
		return 0
	}
	return max(1, capacity/4)
}

// site is what has a headroom: either a member or a quota.
type site struct{ member, quota string }

// Members returns the candidates as a run of some rank finds them now. They must not be modified.
func (r *Round[T]) Members(rank uint32) []placement.Candidate {
	if len(r.leftFree) == 0 {
		return r.Candidates
	}
	return r.withoutHeadroom(&Waiter[T]{Kind: Run, Turn: Back(rank)}, slices.Clone(r.Candidates))
}

// noteItem notes where a holding runs, if it is an item of a list without parallel.
func (r *Round[T]) noteItem(h Holding) {
	if h.List != Unbounded {
		return
	}
	r.hasItem[site{member: h.Member}] = !r.cluster.Knob(KnobItemsFillSlots)
	for name := range h.Uses {
		if isQuota(name) {
			r.hasItem[site{quota: name}] = !r.cluster.Knob(KnobItemsFillQuota)
		}
	}
}

func (w *Waiter[T]) leavesHeadroom() bool { return w.InList() && w.List == Unbounded }

func (r *Round[T]) mustLeaveHeadroom(w *Waiter[T], at site) bool {
	if w.leavesHeadroom() {
		return r.hasItem[at]
	}
	rank, isLeft := r.leftFree[at]
	return isLeft && (w.Rank > rank || w.InList())
}

// withoutHeadroom takes the slots that a waiter must leave free from some candidates, and returns them.
func (r *Round[T]) withoutHeadroom(w *Waiter[T], candidates []placement.Candidate) []placement.Candidate {
	for i := range candidates {
		candidates[i].Slots = r.slotsFor(w, &candidates[i])
	}
	return candidates
}

// slotsFor returns up to which load a waiter may fill a member.
func (r *Round[T]) slotsFor(w *Waiter[T], m *placement.Candidate) int {
	if !r.mustLeaveHeadroom(w, site{member: m.Member}) {
		return m.Slots
	}
	return m.Slots - int(Headroom(int64(m.Slots/SlotCost)))*SlotCost
}

// startOutsideHeadroom starts a claim for which some members have room, there or on others, unless it would take
// headroom that it must leave.
func (r *Round[T]) startOutsideHeadroom(c claim[T], members []string) result {
	if c.tightQuota != "" {
		r.leaveFree(c.Waiter, site{quota: c.tightQuota})
		return waits
	}
	fits := true
	if c.leavesHeadroom() || len(r.leftFree) > 0 {
		members, fits = r.choose(c, true)
	}
	if fits && !r.queuesInHeadroom(c.Waiter, members[0]) {
		r.start(c, members)
		return started
	}
	eligible, p := r.cluster.Eligible(c.Waiter, r.Candidates)
	for _, m := range eligible {
		if p.Lacks(m) == nil {
			r.leaveFree(c.Waiter, site{member: m.Member})
		}
	}
	return waits
}

// queuesInHeadroom reports whether an item was chosen for a member that has only its headroom left, if that. A retry
// that stays on its member is chosen however full that is.
func (r *Round[T]) queuesInHeadroom(w *Waiter[T], member string) bool {
	return w.leavesHeadroom() && slices.ContainsFunc(r.Candidates, func(m placement.Candidate) bool {
		return m.Member == member && r.hasItem[site{member: member}] && m.Slots > 0 && m.Running >= r.slotsFor(w, &m)
	})
}

// leaveFree keeps a headroom from lower ranks and later items, if w is the first item to wait for its sake.
func (r *Round[T]) leaveFree(w *Waiter[T], at site) {
	if _, isLeft := r.leftFree[at]; !isLeft && w.leavesHeadroom() && r.hasItem[at] {
		r.cluster.Kept(KeptHeadroom)
		r.leftFree[at] = w.Rank
	}
}
