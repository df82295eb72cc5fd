package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/queue"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// With the key member_of, each item of a list must run on one member, its home. An item that is due counts for the key
// parallel, so an item whose home is away would hold up the items of all other members. The leader therefore reports
// such an item together with the homes that are away, and the state passes the item's turn to an item that can run.

// passTurns reports the due items of one execution whose homes are away. If no other item can take the turn, the item
// stays due, and is reported again only when the list of absent homes has changed.
func (s *Slots) passTurns(slots []*waiter) {
	if !s.lead.Placing {
		return
	}
	for _, w := range slots {
		if w.State != queue.Waiting || w.Home == "" {
			continue
		}
		x := w.Work.read.Execution
		p := x.GetProgress()
		if w.Attempt > 1 && (p.GetCanary() || p.GetHeld() != "") {
			continue // the state would ignore the report
		}
		if p.GetWaiting() == 0 || !s.isAway(w.Home, w) {
			continue
		}
		away := slices.DeleteFunc(slices.Clone(x.GetSeenBy()), func(home string) bool { return !s.isAway(home, w) })
		if len(away) == len(x.GetSeenBy()) || slices.Equal(away, w.Work.reportedAway) {
			continue
		}
		w.Work.reportedAway = away
		item := absenceItem(w)
		item.Slots[0].Place = &orrerypb.Place{Away: away}
		s.lead.Env.Emit(actor.ProbeTurnPassed)
		s.assigns.add(assignment{item: item})
	}
}

// isAway reports whether a member has been out of touch for misfire_after, or is present but cannot take a waiter's
// job, for example because the member is drained.
func (s *Slots) isAway(name string, w *waiter) bool {
	m, lastSeen := s.members.Find(name), s.lead.BeganAt
	if m != nil && s.eligibility.Includes(m) && !m.TagsLost() {
		p := s.lead.PlacementWithUses(w.Work.job())
		return !p.Suits(m.Candidate()) || s.members.IsPaused(m, s.members.Pauses())
	}
	if m != nil {
		lastSeen = max(lastSeen, m.Session.GrantSeenAt)
	}
	return s.lead.Since(lastSeen) >= s.lead.Config.MisfireAfter
}

// forgetReport lets passTurns report a slot again, after a command that may not have been applied.
func (s *Slots) forgetReport(id execution.ID, slot int) {
	if w := s.queue.Slot(id, slot); w != nil {
		w.Work.reportedAway = nil
	}
}
