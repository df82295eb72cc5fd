package attempts

import (
	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/chains"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// AttemptsKept is how many attempts of a slot its record contains: the newest. A job may retry
// a thousand times; the spools have the rest.
const AttemptsKept = 10

// CreateSlots creates the slots of an execution, and starts their first attempts as far as parallel allows.
func CreateSlots(tx *txn.Tx, x *txn.Execution, places []*orrerypb.Place) {
	x.HandOver = chains.HandOver(tx, x)
	x.Ready = false
	x.ReadyNs = 0
	if x.FansOut() {
		startFanOut(tx, x, places)
	} else {
		recordAbsent(tx, x, places[0].Away)
		for i, place := range places {
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{})
			BeginAttempt(tx, x, i, place)
		}
	}
	MarkStarted(tx, x)
}

// MarkStarted records the start of an execution, once its first attempts are assigned.
func MarkStarted(tx *txn.Tx, x *txn.Execution) {
	x.StartedNs = tx.At
	keepResources(tx, x)
	alerts.StartSlowTimer(tx, x)
	alerts.NotifyStart(tx, x)
}

// BeginAttempt assigns a slot's next attempt to a member, with a new fence.
func BeginAttempt(tx *txn.Tx, x *txn.Execution, i int, place *orrerypb.Place) {
	slot := tx.Slot(x, i)
	x.Reason = ""
	slot.N++
	slot.Handed = nil
	slot.ResultsCut = false
	slot.State = uint32(orrery.StateRunning)
	slot.Orphaned = false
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
		Call: x.Def != nil && !jobs.TakesSlot(&x.Def.Job),
	})
}

func nextFence(tx *txn.Tx, slot *orrerypb.SlotRecord) uint64 {
	switch {
	case tx.Knob("fence-reuse"):
		return uint64(slot.N)
	case tx.Knob("diverge"):
		tx.Meta.LastFence = max(tx.Meta.LastFence, tx.State.Applied)
	}
	tx.Meta.LastFence++
	return tx.Meta.LastFence
}
