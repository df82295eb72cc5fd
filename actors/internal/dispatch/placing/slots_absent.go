package placing

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A slot that is pinned to a member cannot run while that member is away. The state does not know who is away, so the
// leader reports such a slot after misfire_after, by an item of an Assign command that names the slot but no member.

// presentMembers returns the current candidates by name.
func (s *Slots) presentMembers() map[string]placement.Candidate {
	candidates := s.eligibility.Candidates()
	byName := make(map[string]placement.Candidate, len(candidates))
	for _, c := range candidates {
		byName[c.Member] = c
	}
	return byName
}

// trackAbsence records for each slot since when its previous member has been absent, or unsuitable for the job.
func (s *Slots) trackAbsence(slots []*waiter, present map[string]placement.Candidate) {
	for _, w := range slots {
		if w.State == queue.Unread {
			continue
		}
		c, isPresent := present[w.Work.previous]
		p := s.lead.PlacementWithUses(w.Work.job())
		if isPresent && p.Suits(c) {
			w.Work.absentSince = 0
		} else {
			w.Work.absentSince = cmp.Or(w.Work.absentSince, s.lead.Uptime())
		}
	}
}

// skipAbsentInFanOut reports the slots of a fan-out over members that have waited too long for their member, so that
// the next slots become due. A retry waits longer than a first attempt, because its member may be rebooting.
func (s *Slots) skipAbsentInFanOut(slots []*waiter) {
	for _, w := range slots {
		if w.State != queue.Waiting || !w.Work.fansOut() || !s.affinity.isPinned(w) {
			continue
		}
		mayReboot := w.Kind == queue.Retry && s.lead.Since(w.Work.absentSince) < w.Work.job().Retry.Patience()
		if s.affinity.hasWaitedTooLong(w) && !mayReboot {
			s.assigns.add(assignment{item: absenceItem(w)})
		}
	}
}

// reportStranded tells the state if an execution is stranded: all its open slots have waited misfire_after for absent
// members. The state then sets a deadline for the wait, at which the execution is reported once more.
func (s *Slots) reportStranded(slots []*waiter) {
	if !s.needsStrandedReport(slots) {
		return
	}
	item := absenceItem(slots...)
	item.Paused = s.anyMemberPaused(slots)
	s.lead.Env.Emit(actor.ProbeStranded)
	s.assigns.add(assignment{item: item})
}

// needsStrandedReport reports whether the execution with these waiting slots is stranded, and either the state does not
// know that yet or its deadline has passed. The deadline is not enforced while one of the members is in a pause.
func (s *Slots) needsStrandedReport(slots []*waiter) bool {
	for _, w := range slots {
		if w.State != queue.Waiting || w.Work.fansOut() || !s.affinity.isPinned(w) || !s.affinity.hasWaitedTooLong(w) {
			return false
		}
	}
	if slices.ContainsFunc(slots, isLate) {
		return false
	}
	je, open := slots[0].Work.read, 0
	for _, slot := range je.Execution.GetSlots() {
		if execution.State(slot.GetState()) != execution.StateClosed {
			open++
		}
	}
	if open > len(slots) { // the execution is read and judged again when its other attempts end
		return false
	}
	until, reported := je.StrandedUntil()
	return !reported || (!s.lead.Now().Before(until) && !s.anyMemberPaused(slots))
}

// anyMemberPaused reports whether one of the slots waits for a member that is in a pause.
func (s *Slots) anyMemberPaused(slots []*waiter) bool {
	pauses := s.members.Pauses()
	return slices.ContainsFunc(slots, func(w *waiter) bool {
		m := s.members.Find(w.Work.previous)
		return m != nil && s.members.IsPaused(m, pauses)
	})
}

// absenceItem marks slots of one execution as proposed, and returns the item that reports their members as absent.
func absenceItem(slots ...*waiter) *orrerypb.AssignItem {
	item := &orrerypb.AssignItem{Execution: uint64(slots[0].Execution)}
	for _, w := range slots {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{Slot: uint32(w.Slot), N: uint32(w.Attempt)})
		w.State = queue.Proposed
	}
	return item
}
