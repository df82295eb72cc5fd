package queue

import (
	"math"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// A waiter gets its members and its resources together, or nothing, so there is no deadlock. If it uses resources and
// lacks one thing, either a resource of the cluster or room on members, the round keeps that thing for it: later
// waiters see it as used. One that lacks several things may be overtaken for a while. After that, everything that it
// needs is kept for it, for one such waiter at a time.
//
// A scope's quota of runs is such a resource, but nothing is kept for a waiter that lacks it: other scopes would
// wait too.

// OvertakenFor is how long nothing is kept for a waiter that lacks several things. That lets short runs use what would
// otherwise stand idle, and still keeps the order that users see.
const OvertakenFor = time.Minute

// result is what has come of an offer.
type result uint8

const (
	started    result = iota
	waits             // and so do all that ask for the same
	keptMember        // the next that asks for the same may keep another
)

// claim is a waiter during its offer.
type claim[T any] struct {
	*Waiter[T]
	uses map[string]int64

	ofCluster  bool     // it uses some resource of the cluster
	lacks      []string // those of which too little is free
	hopeless   bool     // nothing may be kept for it: a capacity could never suffice, or its quota is used up
	tightQuota string   // its quota, if only the headroom is left of that, and it may not have that
}

// offer starts a waiter, or keeps for it what it lacks.
func (r *Round[T]) offer(w *Waiter[T], h *head[T]) result {
	if w.Execution == r.keptFor {
		return waits
	}
	c := r.claimOf(w)
	if w.Kind == Run && (len(c.lacks) > 0 || c.tightQuota != "") {
		if eligible, _ := r.cluster.Eligible(w, r.Candidates); len(eligible) > 0 {
			h.line.lackedAt = r.Boot
		}
	}
	starved := r.queue.starved == w.Execution
	if starved {
		r.queue.starved = 0
	}
	overdue := starved || (r.queue.starved == 0 && r.overtakenTooLong(w, h))
	mayGetSomething := overdue || len(c.lacks) == 0 || (len(c.lacks) == 1 && r.someFree(c.lacks[0]))
	if c.hopeless || !mayGetSomething {
		return waits
	}
	members, fits := r.choose(c, false)
	lacksSeveral := len(c.lacks) > 1 || (len(c.lacks) == 1 && !fits) // room on its members counts as one
	switch {
	case members == nil:
	case fits && len(c.lacks) == 0:
		return r.startOutsideHeadroom(c, members)
	case c.tightQuota != "", r.cluster.Knob(KnobOvertakeInLine):
	case starved || (overdue && lacksSeveral):
		r.cluster.Kept(KeptEverything)
		r.queue.starved = w.Execution
		r.hold(Holding{Execution: w.Execution, List: w.List, Uses: c.uses})
		r.keepMembers(c, members)
		if len(c.lacks) > 0 && w.List == NoList {
			r.keptFor = w.Execution
		}
	case fits && len(c.lacks) == 1:
		r.cluster.Kept(KeptResource)
		r.used[c.lacks[0]] += c.uses[c.lacks[0]]
	case len(c.lacks) == 0 && (!r.keptMembers[members[0]] || r.someFreeOn(c, members)):
		r.cluster.Kept(KeptMember)
		if r.keptMembers[members[0]] {
			r.cluster.Kept(KeptMore)
		}
		r.keptMembers[members[0]] = true
		r.keepMembers(c, members)
		if !c.ofCluster { // or the cluster's resources might let only one start
			return keptMember
		}
	}
	return waits
}

// overtakenTooLong reports whether a waiter has waited for OvertakenFor. A list waits only while none of its
// items runs.
func (r *Round[T]) overtakenTooLong(w *Waiter[T], h *head[T]) bool {
	return h.load == 0 && r.Now.Sub(w.Since) >= OvertakenFor && r.Now.Sub(h.line.endedAt) >= OvertakenFor
}

func (r *Round[T]) claimOf(w *Waiter[T]) claim[T] {
	c := claim[T]{Waiter: w, uses: r.cluster.Uses(w)}
	if r.used == nil && (len(c.uses) > 0 || w.List == Unbounded) {
		r.count()
	}
	for name, n := range c.uses {
		capacity, ofCluster := r.cluster.Capacity(name)
		c.ofCluster = c.ofCluster || ofCluster
		if !ofCluster || r.holding[w.Execution] || r.cluster.Knob(KnobIgnoreCapacity) {
			continue
		}
		switch left := capacity - r.used[name] - n; {
		case left < 0:
			c.lacks = append(c.lacks, name)
			c.hopeless = c.hopeless || n > capacity || isQuota(name)
		case left < Headroom(capacity) && r.mustLeaveHeadroom(w, site{quota: name}):
			c.tightQuota = name
		}
	}
	return c
}

func isQuota(resource string) bool {
	_, is := access.ScopeOfRuns(resource)
	return is
}

func (r *Round[T]) someFree(resource string) bool {
	capacity, _ := r.cluster.Capacity(resource)
	return r.used[resource] < capacity
}

// someFreeOn reports whether a member has a part of something that a claim lacks there. Later waiters could take that
// part, even if the member has room kept for an earlier waiter that lacks something else.
func (r *Round[T]) someFreeOn(c claim[T], members []string) bool {
	_, p := r.cluster.Eligible(c.Waiter, nil)
	return slices.ContainsFunc(r.Candidates, func(m placement.Candidate) bool {
		return slices.Contains(members, m.Member) &&
			slices.ContainsFunc(p.Lacks(m), func(name string) bool { return freeOn(m, name) > 0 })
	})
}

// choose returns the members that have room for a claim, or nil. If it uses resources and there are too few, it returns
// the members that lack least, so that the choice stays the same while they drain.
func (r *Round[T]) choose(c claim[T], leaveHeadroom bool) (members []string, fits bool) {
	if len(c.uses) == 0 {
		candidates := r.Candidates
		if leaveHeadroom {
			candidates = r.withoutHeadroom(c.Waiter, slices.Clone(candidates))
		}
		members = r.cluster.Choose(c.Waiter, candidates)
		return members, members != nil
	}
	const short = math.MaxInt32 // more than any load
	ranked, p := r.cluster.Eligible(c.Waiter, r.Candidates)
	if leaveHeadroom {
		ranked = r.withoutHeadroom(c.Waiter, ranked)
	}
	for i := range ranked {
		if lack := shortage(p, ranked[i]); lack > 0 {
			ranked[i].Running = short + lack
		}
		ranked[i].Slots = 0
		ranked[i].Used = nil
	}
	members = r.cluster.Choose(c.Waiter, ranked)
	return members, members != nil && !slices.ContainsFunc(ranked, func(m placement.Candidate) bool {
		return m.Running >= short && slices.Contains(members, m.Member)
	})
}

// shortage sums up what a member lacks for some work, in thousandths of each amount.
func shortage(p placement.Placement, m placement.Candidate) (sum int) {
	for _, name := range p.Lacks(m) {
		sum += 1 + int((p.Uses[name]-max(freeOn(m, name), -p.Uses[name]))*1000/p.Uses[name])
	}
	return sum
}

// freeOn returns how much of a resource is free on a member. It is negative if more is kept than there is.
func freeOn(m placement.Candidate, resource string) int64 {
	if resource == placement.ResourceSlots {
		return int64(m.Slots - m.Running)
	}
	return m.Has[resource] - m.Used[resource]
}

// start has a claim proposed, and counts it for the rest of the round.
func (r *Round[T]) start(c claim[T], members []string) {
	c.State = Proposed
	c.Member = members[0]
	r.cluster.Start(c.Waiter, members, r.Candidates)
	if r.used == nil {
		return
	}
	held := Holding{c.Execution, c.List, c.Member, c.uses}
	r.hold(held)
	r.noteItem(held)
	r.useMembers(members, c.uses, 0)
}

// keepMembers counts a claim as running on some members.
func (r *Round[T]) keepMembers(c claim[T], members []string) {
	_, p := r.cluster.Eligible(c.Waiter, nil)
	r.useMembers(members, c.uses, int(p.Uses[placement.ResourceSlots]))
}

func (r *Round[T]) useMembers(members []string, uses map[string]int64, cost int) {
	for i := range r.Candidates {
		if m := &r.Candidates[i]; slices.Contains(members, m.Member) {
			m.Running += cost
			m.Used = add(m.Used, uses)
		}
	}
}

// count adds up what is in use. It takes time for each attempt, so rounds without resources and lists leave it out.
func (r *Round[T]) count() {
	r.used = map[string]int64{}
	r.holding = map[execution.ID]bool{}
	r.keptMembers = map[string]bool{}
	r.hasItem = map[site]bool{}
	r.leftFree = map[site]uint32{}
	byMember := map[string]map[string]int64{}
	for held := range r.cluster.Holdings() {
		r.hold(held)
		r.noteItem(held)
		if len(held.Uses) > 0 && !r.cluster.Knob(KnobIgnoreMemberResources) {
			byMember[held.Member] = add(byMember[held.Member], held.Uses)
		}
	}
	for i := range r.Candidates {
		r.Candidates[i].Used = byMember[r.Candidates[i].Member]
	}
	for _, l := range r.queue.slots {
		for _, w := range l.waiters {
			if w.mayHaveStarted() {
				r.noteItem(Holding{List: w.List, Member: w.Member})
			}
		}
	}
}

// hold counts the cluster's resources of a holding.
func (r *Round[T]) hold(h Holding) {
	if len(h.Uses) > 0 && !r.holding[h.Execution] {
		r.holding[h.Execution] = h.Execution != 0 && h.List == NoList
		add(r.used, h.Uses)
	}
}

// add adds amounts to a sum, which may be nil, and returns it.
func add(sum, amounts map[string]int64) map[string]int64 {
	if sum == nil && len(amounts) > 0 {
		sum = map[string]int64{}
	}
	for name, n := range amounts {
		sum[name] += n
	}
	return sum
}
