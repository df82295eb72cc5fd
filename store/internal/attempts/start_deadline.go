package attempts

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An execution that does not start within its job's start_deadline is skipped. It only triggers
// dependents that accept any outcome. For a due time, the deadline counts from that time, however
// late it was decided.

// StartStep is the step on an execution's way to its first attempt at which its start_deadline is checked.
type StartStep uint8

const (
	WhenQueued   StartStep = iota // the execution begins to wait for a member
	WhenAssigned                  // the leader has chosen its members
)

// TooLate reports whether an execution has missed its job's start_deadline. The deadline counts from the due time or
// the booked time.
//
// For any other execution, such as a manual one, the deadline counts from its creation, and the member refuses a late
// attempt. A member cannot tell the first item of a fan-out from the later ones, so that case is decided here.
func TooLate(tx *txn.Tx, x *txn.Execution, step StartStep) bool {
	limit := int64(x.Def.Job.StartDeadline)
	if limit <= 0 || !tx.Has(feature.StartDeadline) {
		return false
	}
	checksFanOut := step == WhenAssigned && tx.Has(feature.Rechecks)
	if step == WhenAssigned && facts.HasSlots(x.ExecutionRecord) {
		// Only a fan-out can have slots but no attempt: the repair of a roll, or one whose attempts were withdrawn.
		if !checksFanOut || x.Progress == nil || facts.HasStarted(x.ExecutionRecord) {
			return false
		}
	}
	countsFromDue := txn.HasDueTime(x) || x.Booking != ""
	countsFromCreation := checksFanOut && x.FansOut() && x.Backfill == 0 && !txn.HasDueTime(x)
	return (countsFromDue && tx.At > facts.AddCapped(x.DueNs, limit)) || (countsFromCreation && tx.At > facts.AddCapped(x.CreatedNs, limit))
}

// MissedStart reports whether a member did not start an attempt because it was too late.
func MissedStart(tx *txn.Tx, result *orrerypb.Result) bool {
	return tx.Has(feature.StartDeadline) &&
		result.GetReason() == string(orrery.ReasonStartDeadline) && result.GetStartedNs() == 0
}
