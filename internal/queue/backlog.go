package queue

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// The first page of a sweep is small, as there is usually room for just one run. Each page is twice the previous one,
// up to some milliseconds of the Store's time.
const (
	firstPage = 32
	maxPage   = 512
)

// Backlog is the runs that need only slots. The state has them by turn, and the backlog only knows where they begin. A
// sweep reads them page by page, for as long as there is room:
//
//	idle ──Sweep──▶ Page is wanted ──Restart, or Visit … EndPage──▶ Page is wanted
//	  ▲                   │
//	  └──Visit … EndPage──┘
type Backlog struct {
	first    Turn // no run waits before it; none: no run waits
	blocked  bool
	sweep    sweep
	next     Turn // where the next sweep starts; none: it is not needed
	proposed map[execution.ID]bool
	arrivals []Turn // the new runs that no sweep has come to yet, in order; see [Backlog.SkipToArrival]
}

type sweep struct {
	from     Turn // none: there is no sweep
	after    Turn // the last one visited
	limit    int  // of the current page
	unplaced Turn // the first that still waits
	blocked  bool
	full     map[string]bool // the members that runs of its earlier pages may wait for
}

// Outcome is what a sweep could do for a run.
type Outcome uint8

const (
	Placed      Outcome = iota // a proposal is pending, until [Backlog.Settle]
	MembersFull                // it could start if they were idle
	NoMembers                  // it could not
)

// First returns a turn before which no run waits. waits is false if none does at all.
func (b *Backlog) First() (first Turn, waits bool) { return b.first, !b.first.isNone() }

// Blocked reports whether a run waits for a full member, so that new ones must queue behind it.
func (b *Backlog) Blocked() bool { return b.blocked }

// Sweeping reports whether a sweep is in progress.
func (b *Backlog) Sweeping() bool { return !b.sweep.from.isNone() }

// Add notes that runs may wait from a turn on.
func (b *Backlog) Add(from Turn) { b.first = earlier(b.first, from) }

// Arrive notes a new run, for [Backlog.SkipToArrival].
func (b *Backlog) Arrive(turn Turn) {
	b.arrivals = slices.Insert(b.arrivals, b.arrivalsBefore(turn), turn)
}

func (b *Backlog) arrivalsBefore(turn Turn) int {
	i, _ := slices.BinarySearchFunc(b.arrivals, turn, func(x, y Turn) int { return x.position().compare(y.position()) })
	return i
}

// SkipToArrival follows the visits to a page of some length, if only spare capacity is left. Most of the backlog cannot
// use that, but a new run may. So the sweep passes over the older runs, and continues at the first new one. The result
// reports whether there is one. It is false after the last page.
func (b *Backlog) SkipToArrival(length int) bool {
	s := &b.sweep
	i := b.arrivalsBefore(s.after.following())
	if length < s.limit || i == len(b.arrivals) {
		return false
	}
	s.unplaced = earlier(s.unplaced, s.after.following())
	s.blocked = true
	s.after = Turn{b.arrivals[i].Rank, b.arrivals[i].Execution - 1}
	return true
}

// Sweep begins a sweep at a turn. If one is in progress, it follows that.
func (b *Backlog) Sweep(from Turn) {
	b.Add(from)
	b.next = earlier(b.next, from)
	if !b.Sweeping() {
		b.begin()
	}
}

// SweepAll has all runs visited, unless the sweep in progress has yet to come to all that wait.
func (b *Backlog) SweepAll() {
	comesToAll := b.Sweeping() && !b.first.before(b.sweep.from) && b.sweep.unplaced.isNone()
	if !b.first.isNone() && !comesToAll {
		b.Sweep(b.first)
	}
}

func (b *Backlog) begin() {
	b.sweep = sweep{from: b.next, after: Turn{b.next.Rank, b.next.Execution - 1}, limit: firstPage}
	b.next = Turn{}
}

// Page returns what the sweep in progress needs next: up to limit runs after a turn.
func (b *Backlog) Page() (after Turn, limit int) { return b.sweep.after, b.sweep.limit }

// Restart begins the sweep again if its first page would overtake runs that were to be swept since, and reports whether
// it did. That page must then be dropped.
func (b *Backlog) Restart() bool {
	if b.sweep.limit != firstPage || b.next.isNone() || !b.next.before(b.sweep.from) {
		return false
	}
	b.begin()
	return true
}

// Visit passes the next run of a page. It calls place, unless a proposal for the run is pending.
func (b *Backlog) Visit(turn Turn, place func() Outcome) {
	b.sweep.after = turn
	if b.proposed[turn.Execution] {
		return
	}
	outcome := place()
	if outcome == Placed {
		b.proposed[turn.Execution] = true
		return
	}
	b.sweep.unplaced = earlier(b.sweep.unplaced, turn)
	b.sweep.blocked = b.sweep.blocked || outcome == MembersFull
}

// NoteFull records which members are full after the visits to a page, if a run of the sweep waits for room.
func (b *Backlog) NoteFull(members []placement.Candidate) {
	if !b.sweep.blocked {
		return
	}
	b.sweep.full = map[string]bool{}
	for _, m := range members {
		if m.Slots > 0 && m.Running >= m.Slots {
			b.sweep.full[m.Member] = true
		}
	}
}

// KeepFull makes those members count as full for the next page too. Room that has appeared between two pages is left to
// the next sweep, which offers it in order.
func (b *Backlog) KeepFull(members []placement.Candidate) {
	for i, m := range members {
		if b.sweep.full[m.Member] && m.Running < m.Slots {
			members[i].Running = m.Slots
		}
	}
}

// EndPage follows the visits to a page of some length. room says whether a further run could start. It reports whether
// the sweep has ended, and if so, whether it has left runs waiting. The next sweep may have begun.
func (b *Backlog) EndPage(length int, room bool) (ended, left bool) {
	s := b.sweep
	b.dropVisitedArrivals()
	if length == s.limit && room {
		b.sweep.limit = min(2*s.limit, maxPage)
		return false, false
	}
	if length == s.limit {
		s.unplaced = earlier(s.unplaced, s.after.following())
		s.blocked = true
	}
	if !b.first.before(s.from) { // it has seen all
		b.first = s.unplaced
		b.blocked = false
	}
	b.blocked = b.blocked || s.blocked
	b.sweep = sweep{}
	if b.next.isNone() {
		b.arrivals = nil // each has had a sweep, which has found no room
	} else {
		b.Sweep(b.next)
	}
	return true, !s.unplaced.isNone()
}

// dropVisitedArrivals forgets the new runs that the sweep has come to. If no run waits before the sweep, those that
// arrived there have stopped waiting.
func (b *Backlog) dropVisitedArrivals() {
	from := 0
	if b.first.before(b.sweep.from) {
		from = b.arrivalsBefore(b.sweep.from)
	}
	b.arrivals = slices.Delete(b.arrivals, from, b.arrivalsBefore(b.sweep.after.following()))
}

// Proposed reports whether a run was placed, and its proposal is pending.
func (b *Backlog) Proposed(id execution.ID) bool { return b.proposed[id] }

// Settle notes that the proposal for a run has its outcome.
func (b *Backlog) Settle(id execution.ID) { delete(b.proposed, id) }
