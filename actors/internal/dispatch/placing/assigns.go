package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Assigns collects the items of Assign commands while one message is handled, and proposes them together. An item
// either gives members to slots of an execution, or reports that no member was found.
type Assigns struct {
	lead         *leadership.State
	reservations *Reservations

	queued []assignment
}

// assignment is an item of an Assign command, with what must be released when the command has its outcome.
type assignment struct {
	item     *orrerypb.AssignItem
	reserved []reservation
	grant    *grant // set instead of reserved if the execution uses resources
	swept    bool   // a sweep of the backlog has made the item, and sweeps skip the run until this item has its outcome
}

// AssignProposal is a pending Assign command. [Tracker.AssignProposed] handles its outcome.
type AssignProposal struct {
	stamp int64
	batch []assignment
}

func (s *Assigns) add(a assignment) { s.queued = append(s.queued, a) }

// HasQueued reports whether the next call of Propose will propose a command.
func (s *Assigns) HasQueued() bool { return len(s.queued) > 0 }

// Propose proposes the items that were added since the last call.
func (s *Assigns) Propose() {
	queued := s.queued
	s.queued = nil
	for batch := range slices.Chunk(queued, s.lead.BatchSize()) {
		assign := &orrerypb.Assign{}
		for _, a := range batch {
			assign.Items = append(assign.Items, a.item)
		}
		command := s.lead.Stamp(&orrerypb.Command{Body: &orrerypb.Command_Assign{Assign: assign}})
		s.lead.Submit(actor.Propose{Command: command}, AssignProposal{command.GetAtNs(), batch})
	}
}

// firstAttempts returns the item that starts an execution on the reserved members. The item names the version of the
// job for which they were chosen, so that the state can reject the choice after an edit.
func (s *Assigns) firstAttempts(execution, version uint64, reserved []reservation) *orrerypb.AssignItem {
	item := &orrerypb.AssignItem{Execution: execution}
	item.JobVersion = version
	for i, one := range reserved {
		item.Slots = append(item.Slots, &orrerypb.SlotAssignment{Slot: uint32(i), N: 1, Place: one.place})
	}
	return item
}

// releaseEarly searches the pending Assign commands for the reservation of a new attempt, and releases it.
func (s *Assigns) releaseEarly(a *attempts.Attempt) {
	for proposal := range s.lead.Pending() {
		pending, _ := proposal.(AssignProposal)
		for _, b := range pending.batch {
			if b.reserved != nil && b.item.GetExecution() == uint64(a.ID().Execution) {
				s.reservations.releaseFor(a, int(b.item.Slots[0].Slot), b.reserved)
			}
		}
	}
}
