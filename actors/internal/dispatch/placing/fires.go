package placing

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// busyResults is the number of results a second from which the servers count as the bottleneck.
	busyResults = 1000

	// maxFireWait is how long calls are held back at most. At the rate of busyResults, that is twice the time in which
	// members get room for a full FireDue.
	maxFireWait = time.Second

	// manyCalls is the number of calls in a blocked backlog from which new calls are held back, even if a member has
	// room.
	manyCalls = 128

	// maxPlaces bounds the members that one Fire command names. Each takes about twenty bytes, and an entry holds a
	// megabyte. Further executions get their members by an Assign.
	maxPlaces = 8192

	// burstPart is how many jobs of a fresh burst share an entry. Members start the jobs of one part while the next
	// part is committed. With smaller parts, the additional entries would cost more time than that gains.
	burstPart = 128

	// burstPartsFor is how long after its due time a burst counts as fresh. Each part waits for the part before it, so
	// the rest of a large burst, or of one on a slow log, goes into full entries.
	burstPartsFor = 100 * time.Millisecond
)

// FireTimer says that the rest of a FireDue has been held back for maxFireWait.
type FireTimer = fireOverdue

// fireOverdue is the name under which traces and recordings know [FireTimer].
type fireOverdue struct{ ref uint64 }

// Fires turns the Scheduler's decisions into Fire commands, and adds members to the executions that can start at once.
// It answers the Scheduler when all decisions of a FireDue have been proposed, which takes several commands in two
// cases.
//
// A burst, which is many jobs with the same due time, is proposed in small parts, so that the first jobs start sooner.
//
// Calls, such as HTTP requests, are held back under overload. A due time whose members are full normally becomes an
// execution that waits. But if thousands of calls end each second, the servers themselves are the limit. Each waiting
// execution would cost them a second entry, and later a third to miss it: the more were due, the fewer would start.
// Such calls are therefore proposed only as members get room for them. Meanwhile the Scheduler waits, and later due
// times cost nothing. [store.Yields] says which jobs may be held back, and the Scheduler lets other jobs overtake them.
type Fires struct {
	lead         *leadership.State
	members      *members.Table
	clocks       *clocks.Keeper
	eligibility  *attempts.Eligibility
	results      *attempts.Results
	queue        *waitQueue
	reservations *Reservations
	attendance   *Attendance
	unplaced     *Unplaced
	holds        *Holds
	rounds       *Rounds

	rest *firing // the FireDue that has items left to propose; nil if there is none
}

// firing is a FireDue on its way into the log.
type firing struct {
	due      actor.FireDue // has only the items that have not been proposed
	pending  bool          // a command with earlier items awaits its outcome
	untried  bool          // some items are later parts of a burst, and wait only for that outcome
	tryAgain bool          // capacity may have become free since the items were last tried
	overdue  bool          // maxFireWait has passed, so nothing is held back any more
	heldBack bool          // at least one call has been held back
}

// FireProposal is a pending Fire command.
type FireProposal struct {
	ref      uint64 // the reference of the Scheduler's FireDue
	stamp    int64
	reserved []reservation
	heldBack bool // calls of the FireDue have been held back
}

// Begin proposes the decisions of a FireDue, highest priority first. What has to wait is left to Continue.
func (s *Fires) Begin(m actor.FireDue) {
	if !s.lead.Placing {
		s.lead.Env.Emit(actor.ProbeFireHeldBack)
	}
	slices.SortStableFunc(m.Items, func(a, b actor.DueItem) int { return b.Priority - a.Priority })
	s.fire(&firing{due: m})
	if s.rest != nil {
		s.lead.Env.After(maxFireWait, FireTimer{m.Ref})
	}
}

// Continue proposes the next part of a burst, or the calls that were held back if capacity may have become free. Those
// calls wait for the end of a sweep, because the executions in the backlog are older.
func (s *Fires) Continue(mayHaveRoom bool) {
	f := s.rest
	if f == nil {
		return
	}
	f.tryAgain = f.tryAgain || mayHaveRoom
	if !f.pending && (f.untried || f.overdue || (f.tryAgain && !s.queue.Backlog.Sweeping())) {
		s.fire(f)
	}
}

// IsStale reports whether a timer is for a FireDue that has no items left.
func (s *Fires) IsStale(t FireTimer) bool { return s.rest == nil || t.ref != s.rest.due.Ref }

// StopHoldingBack handles a [FireTimer] that is not stale.
func (s *Fires) StopHoldingBack() { s.rest.overdue = true }

// fire proposes one command with the items of f that need not wait, and keeps the other items in s.rest.
func (s *Fires) fire(f *firing) {
	m := f.due
	s.rest = nil
	if s.clocks.IsStepping() || m.At.Sub(s.lead.Now()) > s.lead.Config.MaxClockSkew {
		// The Scheduler has decided by a time that is known to be wrong.
		s.Proposed(FireProposal{ref: m.Ref}, actor.Proposed{Fate: actor.FateRefused})
		return
	}
	holdsAt := m.At
	if now := s.lead.Now(); now.After(holdsAt) {
		holdsAt = now
	}
	s.holds.proposeAt(holdsAt)

	items, reserved := s.takeItems(f)
	if len(f.due.Items) > 0 {
		s.rest = f
	}
	f.pending = len(items) > 0 || s.rest == nil
	if !f.pending {
		return
	}
	// Results go first in the same entry, so that the state sees the end of a job's previous run before its next due
	// time.
	s.results.Propose(attempts.WithNext)
	command := &orrerypb.Command{
		AtNs:     wire.Nanos(m.At),
		Revision: m.Revision,
		Body:     &orrerypb.Command_Fire{Fire: &orrerypb.Fire{Items: items}},
	}
	s.lead.Submit(actor.Propose{Command: command}, FireProposal{m.Ref, command.AtNs, reserved, f.heldBack})
}

// takeItems removes from f the items for the next command, and chooses members for those that can start at once.
func (s *Fires) takeItems(f *firing) (items []*orrerypb.FireItem, reserved []reservation) {
	candidates := s.eligibility.CandidatesAround(f.due.At)
	round := s.rounds.begin(candidates)
	var idle []placement.Candidate // stays nil unless calls may be held back
	if !f.overdue && s.results.PerSecond() >= busyResults {
		idle = members.Idle(candidates)
	}
	all := f.due.Items
	f.due.Items = nil
	f.tryAgain = false
	f.untried = false
	named := 0 // how many members the command names, including those that are listed as away
	for i, due := range all {
		if len(items) == burstPart && s.isFreshBurst(all[i:]) {
			s.lead.Env.Emit(actor.ProbeBurstSplit)
			f.due.Items = append(f.due.Items, all[i:]...)
			f.untried = true
			break
		}
		if idle != nil && s.holdsBack(due, candidates, idle) {
			f.due.Items = append(f.due.Items, due)
			f.heldBack = true
			continue
		}
		item := due.Item
		if named < maxPlaces {
			if chosen := s.chooseMembers(due, round); chosen != nil {
				named += len(chosen) + len(chosen[0].place.Away)
				reserved = append(reserved, chosen...)
				item = &orrerypb.FireItem{
					Uid:      item.GetUid(),
					Version:  item.GetVersion(),
					Decision: item.GetDecision(),
					Members:  placesOf(chosen),
				}
			}
		}
		items = append(items, item)
	}
	return items, reserved
}

// chooseMembers reserves the members for a new execution, or returns nil if the execution has to wait. It never
// overtakes: while older runs of the backlog wait for capacity, the execution queues behind them, and the waiters of
// its own or a higher priority are served first.
func (s *Fires) chooseMembers(due actor.DueItem, in *round) []reservation {
	if !due.Start || s.queue.Backlog.Blocked() || s.attendance.mustWait(due.Placement) {
		return nil
	}
	rank := store.LastTurn(due.Priority).Rank()
	in.Serve(queue.Back(rank))
	chosen := s.reservations.choose(in, due.Placement, in.Members(rank), due.Key)
	if chosen != nil {
		s.attendance.listAway(due.Placement, chosen)
	}
	return chosen
}

// holdsBack reports whether a call stays out of the log for now, because its members are full or it would queue behind
// many other calls. While only spare capacity is left, a call that can use it queues behind nothing. A call that would
// find no member even among the idle candidates gains nothing by waiting.
func (s *Fires) holdsBack(due actor.DueItem, candidates, idle []placement.Candidate) bool {
	if !due.Start || !store.Yields(due.Placement.Executor, due.Priority) {
		return false
	}
	queues := s.queue.Backlog.Blocked() && s.unplaced.waitingCalls() >= manyCalls && members.HaveCapacity(candidates)
	return (queues || due.Placement.Choose(candidates, due.Key) == nil) && due.Placement.Choose(idle, due.Key) != nil
}

// isFreshBurst reports whether the first burstPart items share one due time that has only just passed. The items of a
// steady load have different due times, and are cheaper in few entries.
func (s *Fires) isFreshBurst(items []actor.DueItem) bool {
	if len(items) < burstPart {
		return false
	}
	first := items[0].Item.GetDecision().GetDueNs()
	last := items[burstPart-1].Item.GetDecision().GetDueNs()
	return first == last && s.lead.Now().Sub(wire.Time(first)) < burstPartsFor
}

// Proposed handles the outcome of a Fire command, and answers the Scheduler unless items are left to propose. If the
// command was not applied, the remaining items are dropped, and the Scheduler decides them again.
func (s *Fires) Proposed(p FireProposal, outcome actor.Proposed) {
	applied := outcome.Fate == actor.FateApplied
	s.reservations.proposed(outcome.Fate, doubtKey{stamp: p.stamp}, p.reserved)
	if s.rest != nil && s.rest.due.Ref == p.ref {
		if applied {
			s.rest.pending = false
			return
		}
		s.rest = nil
	}
	s.lead.Env.Send(actor.Address{Actor: actor.SchedulerName}, actor.Proposed{
		Ref:        p.ref,
		Fate:       outcome.Fate,
		Answer:     outcome.Answer,
		Overloaded: p.heldBack,
	})
}
