package reference

import (
	"cmp"
	"slices"
	"time"
)

// The order of docs/reference/waiting-reference.md.

// line returns what waits for members, in order.
func (s *Scheduler) line() (all []claim) {
	for _, r := range s.open {
		if r.Phase == Ready {
			all = append(all, s.claimOf(r, nil))
		}
		load := r.load()
		for _, p := range r.Parts {
			if p.State == Idle && !s.holdsPart(p) {
				c := s.claimOf(r, p)
				c.load = load
				all = append(all, c)
			}
		}
	}
	slices.SortStableFunc(all, s.compareClaims)
	return all
}

// compareClaims orders by priority, then by the items in progress, and then by age.
func (s *Scheduler) compareClaims(a, b claim) int {
	byAge := cmp.Compare(a.Run.number, b.Run.number)
	if p, q := s.rejoinedAt(a.Run), s.rejoinedAt(b.Run); p != 0 || q != 0 {
		byAge = cmp.Compare(cmp.Or(p, a.Run.Created), cmp.Or(q, b.Run.Created))
	}
	return cmp.Or(cmp.Compare(b.Run.rank(), a.Run.rank()), cmp.Compare(a.load, b.load), byAge)
}

// rank is the priority of a run. Rolls that hold resources come first, and backfills last.
func (r *Run) rank() int {
	if r.keeps {
		return 1000
	}
	if r.backfill != nil {
		return -1000
	}
	return r.Def.Priority
}

// load returns how many items of a run are in progress.
func (r *Run) load() int {
	if !r.hasItems() {
		return 0
	}
	return len(r.busyMembers())
}

// isItem reports whether a claim is for an item of a run that has started.
func (c claim) isItem() bool { return c.Part != nil && c.Run.hasItems() }

// countItem moves the other items of a run back in the rest of a line, after one was served.
func (s *Scheduler) countItem(r *Run, rest []claim) {
	for i := range rest {
		if rest[i].Run == r {
			rest[i].load++
		}
	}
	slices.SortStableFunc(rest, s.compareClaims)
}

// endItem notes the end of an attempt of an item. Without parallel, the items that wait go to the back.
func (s *Scheduler) endItem(p *Part) {
	r := p.Run
	r.itemEnded = s.Now
	r.starved = false
	r.rejoined = 0
	waits := func(o *Part) bool { return o != p && o.State == Idle && o.retryAt <= s.Now }
	if r.leavesHeadroom() && slices.ContainsFunc(r.Parts, waits) {
		r.rejoined = s.Now
	}
}

// rejoinedAt returns when a run last went to the back under the current leader and since its last hold, or 0.
func (s *Scheduler) rejoinedAt(r *Run) time.Duration {
	if r.rejoined < max(s.Led, r.lastHeld) {
		return 0
	}
	return r.rejoined
}

// overtakenUntil returns until when nothing is kept for a run that lacks several things. One with items waits only
// while none of them runs.
func (r *Run) overtakenUntil() time.Duration {
	if r.load() > 0 {
		return Never
	}
	return max(r.began, r.itemEnded) + overtakenFor
}
