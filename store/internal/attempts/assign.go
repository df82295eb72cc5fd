package attempts

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AttemptsKept is how many of a slot's newest attempts stay in its record. A job may retry a thousand times, so older
// attempts are only in the members' output spools.
const AttemptsKept = 10

// MaxAbsent is how many absent members an execution's record names. That many names take about two kilobytes, in each
// execution of a job's history.
const MaxAbsent = 100

// CreateSlots starts an execution on the members that the leader has chosen: it creates the slots, and begins as many
// first attempts as the job's parallel allows. places must not be empty. The first place also lists the matching
// members that are absent.
func CreateSlots(tx *txn.Tx, x *txn.Execution, places []*orrerypb.Place) {
	x.HandOver = chains.HandOver(tx, x)
	x.Ready = false
	x.ReadyNs = 0
	if x.FansOut() {
		startFanOut(tx, x, places)
	} else {
		for i, place := range places {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{Refusals: x.Refusals})
			beginAttempt(tx, x, i, place)
		}
		recordAbsent(tx, x, addLateSlots(tx, x, places[0]))
		recordLacking(tx, x, places)
	}
	x.Refusals = 0
	markStarted(tx, x)
}

// PinSlots creates the slots of an execution that must run on exactly x.Members, such as the repair of the members that
// have failed. No attempt begins yet. Each slot gets an expired back-off, so the leader places it like a retry: when
// its member is present and has capacity. The slots of a fan-out first wait for [AdvanceSlots].
func PinSlots(tx *txn.Tx, x *txn.Execution) {
	x.HandOver = chains.HandOver(tx, x)
	if x.FansOut() {
		createWaitingSlots(tx, x, x.Members, nil)
	} else {
		for i, member := range x.Members {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{
				State:        uint32(execution.StateBackoff),
				Member:       member,
				BackoffSetNs: tx.At,
				BackoffTerm:  tx.State.Term,
				Item:         rerunAt(x, i),
			})
		}
		x.Rerun = nil
	}
}

// AssignNext begins the next attempt of existing slots on the members that the leader has chosen. It ignores
// assignments that are outdated, name no member, or lack a resource. It reports whether any attempt has begun, and in
// that case saves the execution.
func AssignNext(tx *txn.Tx, x *txn.Execution, slots []*orrerypb.SlotAssignment) (changed bool) {
	started := work.HasStarted(x.ExecutionRecord)
	for _, s := range slots {
		if s.Place.GetMember() == "" || !awaitsAttempt(tx, x, s) || !ResourcesFit(tx, x) {
			continue
		}
		// The leader may repeat an execution's first assignment, and choose other members the second time. Such a
		// repeat must not move a slot of a roll to another member, or an item away from its home.
		if p := x.Progress; p != nil && !p.Items && s.Place.Member != tx.Slot(x, int(s.Slot)).Member {
			continue
		}
		if home := tx.Slot(x, int(s.Slot)).Item.GetHome(); home != "" && home != s.Place.Member {
			continue
		}
		i := int(s.Slot)
		if tx.Slot(x, i).Late && s.N == 1 {
			if s.Place.Member != x.Slots[i].Member {
				continue
			}
			i = moveLateSlotForward(x, i)
			x.Lacking = slices.DeleteFunc(x.Lacking, func(m *orrerypb.Item) bool { return m.Text == s.Place.Member })
		}
		beginAttempt(tx, x, i, s.Place)
		changed = true
		if x.Progress != nil {
			tx.SaveExecution(x) // updates the resources in use, which ResourcesFit reads for the next slot
		}
	}
	if !changed {
		return false
	}
	if !started {
		markStarted(tx, x)
	}
	AdvanceSlots(tx, x)
	tx.SaveExecution(x)
	return true
}

// awaitsAttempt reports whether an assignment is still current: its slot exists, is in back-off, and waits for the
// attempt with the assignment's number.
func awaitsAttempt(tx *txn.Tx, x *txn.Execution, s *orrerypb.SlotAssignment) bool {
	if int(s.Slot) >= facts.CountSlots(x.ExecutionRecord) {
		return false
	}
	slot := tx.Slot(x, int(s.Slot))
	return slot.State == uint32(execution.StateBackoff) && s.N == slot.N+1
}

// beginAttempt assigns the next attempt of a slot to a member, and clears what the previous attempt has left in the
// slot. The event tells the leader to send the attempt to the member.
func beginAttempt(tx *txn.Tx, x *txn.Execution, i int, place *orrerypb.Place) {
	slot := tx.Slot(x, i)
	x.Reason = ""
	slot.N++
	slot.Handed = nil
	slot.ResultsCut = false
	slot.State = uint32(execution.StateRunning)
	slot.Orphaned = false
	slot.PassedTurn = false
	slot.Fence = nextFence(tx, slot)
	slot.Member = place.Member
	slot.Incarnation = place.Incarnation
	slot.BackoffSetNs = 0
	slot.BackoffForNs = 0
	slot.BackoffTerm = 0
	attempt := &orrerypb.AttemptRecord{
		N:          slot.N,
		Member:     slot.Member,
		Admission:  place.Admission,
		Fence:      slot.Fence,
		AssignedNs: tx.At,
	}
	slot.Attempts = append(slot.Attempts, attempt)
	if surplus := len(slot.Attempts) - AttemptsKept; surplus > 0 {
		slot.Attempts = slot.Attempts[surplus:]
	}
	tx.SaveSlot(x, i)
	tx.EmitAttempt(x, i, attempt, &orrerypb.Event{
		Kind: event.AttemptAssigned, Incarnation: slot.Incarnation, Cause: x.Cause, DueNs: x.DueNs,
		Call: x.Def != nil && !job.TakesSlot(&x.Def.Job),
	})
}

// nextFence returns the fencing token for a new attempt. Tokens grow across the whole cluster, so a message about an
// outdated attempt never matches a newer attempt.
func nextFence(tx *txn.Tx, slot *orrerypb.SlotRecord) uint64 {
	switch {
	case tx.Knob("fence-reuse"):
		return uint64(slot.N)
	case tx.Knob("diverge"):
		tx.Meta.LastFence = max(tx.Meta.LastFence, tx.State.CommandsApplied)
	}
	tx.Meta.LastFence++
	return tx.Meta.LastFence
}

// markStarted records the start of an execution whose first attempts have just been assigned, sets the timer of its
// slow alert, and queues the notification of its start, unless attempts that were withdrawn have done so.
func markStarted(tx *txn.Tx, x *txn.Execution) {
	x.StartedNs = tx.At
	keepResourcesForRoll(tx, x)
	alerts.StartSlowTimer(tx, x)
	if !x.StartNotified {
		alerts.NotifyStart(tx, x)
	}
}

// recordAbsent records the members that match a job for all members, but were absent and got no slot. The execution can
// succeed without them. A roll keeps a row for each absent member instead.
func recordAbsent(tx *txn.Tx, x *txn.Execution, away []string) {
	x.Absent = slices.Clone(away[:min(len(away), MaxAbsent)])
	x.AbsentCount = uint32(len(away))
}

// recordLacking records on which members a run for all members still has to be done: those that were away at its start,
// unless the job does without them (see [takesLateMembers]). Their positions follow those of all slots, and the total
// does not count them, as for a member that joins late.
func recordLacking(tx *txn.Tx, x *txn.Execution, places []*orrerypb.Place) {
	x.Lacking = nil
	if len(places[0].Away) == 0 || !takesLateMembers(&x.Def.Job) {
		return
	}
	for i, member := range places[0].Away {
		item := &orrerypb.Item{Text: member, Index: uint32(len(x.Slots) + i), Total: uint32(len(places))}
		x.Lacking = append(x.Lacking, item)
	}
}
