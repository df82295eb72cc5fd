package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/store"
)

// A run on all members has a late slot for each member that [Attendance] expects back. Such a slot is pinned to its
// member, and is placed like any other. If the leader reports the members as absent, the state removes the slots.

// addLate adds the late slots of an execution that wait for their members, unless the queue has them.
func (s *Slots) addLate(id execution.ID, je store.JobExecution) {
	for i := items.FirstAwaited(je.Execution); i < len(je.Execution.GetSlots()); i++ {
		if s.queue.Slot(id, i) == nil {
			s.lead.Env.Emit(actor.ProbeLateSlot)
			s.queue.PutSlot(&waiter{Kind: queue.Part, Turn: queue.Turn{Execution: id}, Slot: i, Attempt: 1})
		}
	}
}

// giveUpLate reports the late slots of one execution once none of their members is worth waiting for.
func (s *Slots) giveUpLate(slots []*waiter) {
	var late []*waiter
	for _, w := range slots {
		if isLate(w) {
			late = append(late, w)
		}
	}
	if late != nil && !slices.ContainsFunc(late, s.mayStillJoin) {
		s.assigns.add(assignment{item: absenceItem(late...)})
	}
}

// mayStillJoin reports whether the member of a late slot is back, or is still expected.
func (s *Slots) mayStillJoin(w *waiter) bool {
	if w.State != queue.Waiting || w.Work.absentSince == 0 {
		return true
	}
	m := s.members.Find(w.Work.previous)
	return m != nil && s.attendance.expects(m) && !s.affinity.hasWaitedTooLong(w) &&
		s.lead.Since(w.Work.absentSince) < s.lead.Beats(lateBeats)
}

func isLate(w *waiter) bool {
	return w.Work.read != nil && !w.Work.fansOut() && w.Slot >= items.FirstAwaited(w.Work.read.Execution)
}
