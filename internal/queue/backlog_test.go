package queue

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// pagedState has the runs of a backlog, and some free slots.
type pagedState struct {
	Backlog
	waiting []Turn
	last    execution.ID
	free    int
	read    int
}

func (s *pagedState) add(rank uint32, n int) {
	for range n {
		s.last++
		s.waiting = append(s.waiting, Turn{rank, s.last})
		s.Sweep(Turn{rank, s.last})
	}
	slices.SortFunc(s.waiting, func(a, b Turn) int { return a.position().compare(b.position()) })
}

// turnPage answers the page that is wanted.
func (s *pagedState) turnPage() {
	if !s.Sweeping() || s.Restart() {
		return
	}
	after, limit := s.Page()
	page := slices.DeleteFunc(slices.Clone(s.waiting), func(t Turn) bool { return !after.before(t) })
	page = page[:min(len(page), limit)]
	s.read += len(page)
	for _, turn := range page {
		s.Visit(turn, func() Outcome {
			if s.free == 0 {
				return MembersFull
			}
			s.free--
			return Placed
		})
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(t Turn) bool { return s.Proposed(t.Execution) })
	s.EndPage(len(page), s.free > 0)
}

func (s *pagedState) offer(slots int) {
	s.free += slots
	s.SweepAll()
	for s.Sweeping() {
		s.turnPage()
	}
}

func TestAFreeSlotCostsOnePage(t *testing.T) {
	s := pagedState{Backlog: New[spec]().Backlog}
	s.add(1, 10_000)
	s.offer(0)
	s.read = 0
	s.offer(1)
	if first, _ := s.First(); s.read != firstPage || first != (Turn{1, 2}) || !s.Blocked() {
		t.Errorf("%d runs were read, and the backlog is %+v", s.read, s.Backlog)
	}
}

func TestASweepDoesNotOvertakeARunThatCameMeanwhile(t *testing.T) {
	s := pagedState{Backlog: New[spec]().Backlog}
	s.add(2, 1)
	s.add(1, 1)
	s.offer(1)
	if !slices.Equal(s.waiting, []Turn{{2, 1}}) {
		t.Errorf("%v wait", s.waiting)
	}
}

func TestASweepFromTheFrontSkipsToANewRun(t *testing.T) {
	b := New[spec]().Backlog
	b.Sweep(Turn{1, 1})
	b.Arrive(Turn{1, 5})
	b.Arrive(Turn{1, 10_000})
	for id := range execution.ID(firstPage) {
		b.Visit(Turn{1, id + 1}, func() Outcome { return MembersFull })
	}
	b.EndPage(firstPage, b.SkipToArrival(firstPage))
	if after, _ := b.Page(); !b.Sweeping() || after != (Turn{1, 9_999}) {
		t.Fatalf("the sweep does not continue at the new run: %+v", b)
	}
	b.Visit(Turn{1, 10_000}, func() Outcome { return Placed })
	b.EndPage(1, b.SkipToArrival(1))
	if first, _ := b.First(); b.Sweeping() || !b.Blocked() || first != (Turn{1, 1}) || len(b.arrivals) > 0 {
		t.Errorf("after the sweep: %+v", b)
	}
}

func TestTheBacklogForgetsNoRun(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := pagedState{Backlog: New[spec]().Backlog}
		some := rapid.IntRange(1, 100)
		t.Repeat(map[string]func(*rapid.T){
			"add":  func(t *rapid.T) { s.add(rapid.Uint32Range(0, 2).Draw(t, "rank"), some.Draw(t, "runs")) },
			"page": func(*rapid.T) { s.turnPage() },
			"free": func(t *rapid.T) {
				s.free += some.Draw(t, "slots")
				s.SweepAll()
			},
			"": func(t *rapid.T) {
				if len(s.waiting) > 0 && s.free > 0 && !s.Sweeping() {
					t.Fatalf("%v waits beside a free slot", s.waiting[0])
				}
			},
		})
		s.offer(len(s.waiting) + 1)
		if _, waits := s.First(); waits || s.Blocked() || len(s.waiting) > 0 {
			t.Fatalf("%v wait, and the backlog is %+v", s.waiting, s.Backlog)
		}
	})
}

func TestRoomThatAppearsBetweenPagesIsLeftToTheNextSweep(t *testing.T) {
	b := New[spec]().Backlog
	b.Sweep(Turn{1, 1})
	b.Visit(Turn{1, 1}, func() Outcome { return MembersFull })
	b.NoteFull([]placement.Candidate{{Member: "full", Slots: 2, Running: 2}, {Member: "other", Slots: 2}})
	b.EndPage(firstPage, true)
	b.SweepAll()
	for _, want := range []int{2, 1} { // for the last page, and for the next sweep
		members := []placement.Candidate{{Member: "full", Slots: 2, Running: 1}, {Member: "other", Slots: 2}}
		b.KeepFull(members)
		if !b.Sweeping() || members[0].Running != want || members[1].Running != 0 {
			t.Fatalf("sweeping: %v, over %+v; want a load of %d", b.Sweeping(), members, want)
		}
		b.EndPage(0, true)
	}
}
