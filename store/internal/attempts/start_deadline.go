package attempts

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// StartStep is a point on an execution's way to its first attempt at which the job's start_deadline is checked.
type StartStep uint8

const (
	WhenQueued   StartStep = iota // the execution begins to wait for a member
	WhenAssigned                  // the leader has chosen the execution's members
)

// TooLate reports whether an execution has missed its job's start_deadline, and so must be skipped. The deadline counts
// from the due time or the booked time, however late the execution was created.
//
// An execution without such a time, such as a manual run, has a deadline that counts from its creation, and normally
// the member refuses a late attempt. But a member cannot tell the first item of a fan-out from later items, which may
// start after the deadline. So TooLate checks such a fan-out too, when it is assigned.
func TooLate(tx *txn.Tx, x *txn.Execution, step StartStep) bool {
	limit := int64(x.Def.Job.StartDeadline)
	if limit <= 0 {
		return false
	}
	checksFanOut := step == WhenAssigned
	if step == WhenAssigned && facts.HasSlots(x.ExecutionRecord) {
		// Only a fan-out can have slots but no attempt: the repair of a roll, or one whose attempts were withdrawn.
		if !checksFanOut || x.Progress == nil || work.HasStarted(x.ExecutionRecord) {
			return false
		}
	}
	countsFromDue := work.IsForDueTime(x.ExecutionRecord) || x.Booking != ""
	countsFromCreation := checksFanOut && x.FansOut() && x.Backfill == 0 && !work.IsForDueTime(x.ExecutionRecord)
	return (countsFromDue && tx.At > facts.AddCapped(x.DueNs, limit)) ||
		(countsFromCreation && tx.At > facts.AddCapped(x.CreatedNs, limit))
}

// MissedStart reports whether a result says that the member refused to start the attempt, because the job's
// start_deadline had passed. result may be nil.
func MissedStart(tx *txn.Tx, result *orrerypb.Result) bool {
	return result.GetReason() == string(execution.ReasonStartDeadline) && result.GetStartedNs() == 0
}
