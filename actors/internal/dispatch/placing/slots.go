package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Slots keeps the queue's waiters for single slots. A slot enters the queue unread, and rounds serve it once its
// execution has been read.
//
// A retry has a timer in the state, and so has a slot whose first attempt was withdrawn. The Scheduler reports such a
// slot again for as long as the timer exists. A slot of a fan-out has no timer. It is added once, by its event or
// during the takeover, and so must stay until an event or a read shows that it no longer waits.
type Slots struct {
	lead        *leadership.State
	reads       *leadership.Reads
	members     *members.Table
	attempts    *attempts.Table
	eligibility *attempts.Eligibility
	queue       *waitQueue
	assigns     *Assigns
	attendance  *Attendance
	affinity    *Affinity
}

// BackoffElapsed adds a slot whose next attempt is due, unless the slot already waits for that attempt or a later one.
func (s *Slots) BackoffElapsed(m actor.BackoffElapsed) {
	if w := s.queue.Slot(m.Execution, m.Slot); w == nil || w.Attempt <= m.N {
		kind := queue.Retry
		if m.N == 0 {
			kind = queue.Part
		}
		s.queue.PutSlot(&waiter{Kind: kind, Turn: queue.Turn{Execution: m.Execution}, Slot: m.Slot, Attempt: m.N + 1})
	}
	s.reads.WantSlot(m.Execution, m.Slot)
}

// AddDue adds a slot of a fan-out whose turn has come. n is the number of attempts that the slot has had.
func (s *Slots) AddDue(id execution.ID, slot, n int) {
	kind := queue.Item
	if n > 0 {
		kind = queue.Retry
	}
	s.queue.PutSlot(&waiter{Kind: kind, Turn: queue.Turn{Execution: id}, Slot: slot, Attempt: n + 1})
	s.reads.WantSlot(id, slot)
}

// addInherited adds the slots of a fan-out that became due before this leadership.
func (s *Slots) addInherited(je store.JobExecution) {
	if je.Execution.GetProgress().GetDue() == 0 {
		return
	}
	for i, slot := range je.Slots() {
		if slot.GetN() == 0 && execution.State(slot.GetState()) == execution.StateBackoff {
			s.AddDue(execution.ID(je.Execution.GetId()), i, 0)
		}
	}
}

// Reread asks for the waiting slots of an execution again, after an event that may have ended the wait of some.
func (s *Slots) Reread(id execution.ID) {
	for _, w := range s.queue.Slots(id) {
		s.reads.WantSlot(id, w.Slot)
	}
}

// Held handles the event that a pause holds the slots of a fan-out, or no longer does.
func (s *Slots) Held(id execution.ID) {
	s.queue.Held(id)
	s.Reread(id)
}

// removeAll takes the waiting slots of an execution out of the queue.
func (s *Slots) removeAll(id execution.ID) {
	if s.queue.Slots(id) != nil {
		s.queue.RemoveSlots(id, 0)
	}
}

// executionRead updates the waiting slots of an execution from its current record, and removes those that no longer
// wait.
func (s *Slots) executionRead(id execution.ID, je store.JobExecution) {
	s.addLate(id, je)
	if s.queue.Slots(id) == nil {
		return
	}
	if je.Some == nil { // all slots were read, so slots with higher numbers no longer exist
		s.queue.RemoveSlots(id, len(je.Execution.GetSlots()))
	}
	shared := new(je)
	for number, slot := range je.Slots() {
		w := s.queue.Slot(id, number)
		if w == nil {
			continue
		}
		if execution.State(slot.GetState()) == execution.StateBackoff && int(slot.GetN())+1 == w.Attempt {
			describeSlot(w, shared, slot)
		} else {
			s.queue.RemoveSlot(w)
		}
	}
	remaining := s.queue.Slots(id)
	for _, w := range remaining {
		w.Turn = turnOf(je.Execution)
	}
	s.passTurns(remaining)
	if s.lead.Placing && remaining != nil && s.needsStrandedReport(remaining) {
		s.trackAbsence(remaining, s.presentMembers()) // a member may have returned since the last tick
		s.reportStranded(remaining)
	}
}

// attemptAssigned passes what the queue knows about a slot to the slot's new attempt. The waiter of an item leaves the
// queue right away, or the item would count twice among the items in progress. Other waiters leave in proposed.
func (s *Slots) attemptAssigned(a *attempts.Attempt) {
	id := a.ID()
	w := s.queue.Slot(id.Execution, id.Slot)
	if w == nil {
		return
	}
	a.SetWaiter(w.Kind, w.List)
	if w.Kind == queue.Item || (w.InList() && w.Attempt == id.N) {
		s.queue.RemoveSlot(w)
	}
}

// proposed handles the outcome of an Assign command for one slot. If the slot has got its attempt, it leaves the queue.
// Otherwise the next tick reads and places it again. Even a command that has not failed may have left this slot
// unchanged, and assigned only others.
func (s *Slots) proposed(id execution.ID, slot *orrerypb.SlotAssignment, failed bool) {
	switch w := s.queue.Slot(id, int(slot.GetSlot())); {
	case w == nil, w.Attempt != int(slot.GetN()):
	case failed, slot.GetPlace().GetMember() == "", w.Kind == queue.Item, !s.hasAttempt(w):
		w.State = queue.Unread
	default:
		s.queue.RemoveSlot(w)
	}
}

// hasAttempt reports whether the attempt that a slot has waited for is open.
func (s *Slots) hasAttempt(w *waiter) bool {
	id := execution.AttemptID{Execution: w.Execution, Slot: w.Slot, N: w.Attempt}
	return slices.ContainsFunc(s.attempts.OfExecution(w.Execution), func(a *attempts.Attempt) bool {
		return a.ID() == id
	})
}

// Tick asks for the slots that are unread, and reports to the state the slots whose members stay away.
func (s *Slots) Tick() {
	if !s.queue.HasSlots() {
		return
	}
	s.queue.Recheck()
	present := s.presentMembers()
	for _, id := range s.queue.WithSlots() {
		slots := s.queue.Slots(id)
		for _, w := range slots {
			if w.State == queue.Unread {
				s.reads.WantSlot(id, w.Slot)
			}
		}
		if s.lead.Placing {
			s.trackAbsence(slots, present)
			s.skipAbsentInFanOut(slots)
			s.giveUpLate(slots)
			s.passTurns(slots)
			s.reportStranded(slots)
		}
	}
}
