package txn

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
)

// EmitJob adds an event about a job.
func (tx *Tx) EmitJob(j *Job, e *orrerypb.Event) {
	e.Job = j.Name
	e.Uid = j.Uid
	e.Version = j.Version
	e.Scope = j.Scope
	tx.Emit(e)
}

// EmitExecution adds an event about an execution, with its cause, under the version it fired
// under.
func (tx *Tx) EmitExecution(x *Execution, e *orrerypb.Event) {
	e.Job = x.JobName
	e.Uid = x.Uid
	e.Version = x.JobVersion
	e.Execution = x.Id
	e.Cause = x.Cause
	e.Backfill = x.Backfill
	e.Scope = x.Scope
	tx.Emit(e)
}

func (tx *Tx) EmitCreated(x *Execution) {
	tx.EmitExecution(x, &orrerypb.Event{
		Kind:    event.ExecutionCreated,
		DueNs:   x.DueNs,
		Date:    x.Date,
		Parent:  x.Parent,
		Root:    x.Root,
		Repairs: x.Repairs,
		Name:    x.Booking,
	})
}

// EmitReady begins the wait of a saved execution for members.
func (tx *Tx) EmitReady(x *Execution) {
	if tx.Has(feature.ReadyStamp) {
		x.ReadyNs = tx.At
	}
	tx.EmitExecution(x, &orrerypb.Event{
		Kind:  event.ExecutionReady,
		Rank:  x.Rank,
		Lined: x.UsesResources(),
		Call:  x.isCall(),
	})
}

// EmitAttempt adds an event about the current or an earlier attempt of a slot.
func (tx *Tx) EmitAttempt(x *Execution, slot int, a *orrerypb.AttemptRecord, e *orrerypb.Event) {
	e.Attempt = &orrerypb.AttemptRef{Execution: x.Id, Slot: uint32(slot), N: a.N, Fence: a.Fence}
	e.Member = a.Member
	e.Admission = a.Admission
	e.Outcome = a.Outcome
	e.Reason = a.Reason
	tx.EmitExecution(x, e)
}

func (tx *Tx) EmitClosed(x *Execution) {
	e := &orrerypb.Event{
		Kind:    event.ExecutionClosed,
		Outcome: x.Outcome,
		Reason:  x.Reason,
		DueNs:   x.DueNs,
		Date:    x.Date,
		Root:    x.Root,
	}
	if x.Outcome == uint32(orrery.OutcomeSkipped) {
		e.Kind = event.Skipped
		e.SkippedToNs = x.SkippedToNs
		e.Parent = x.Blocker
		e.Name = x.Pause
		e.Lined = x.UsesResources()
	}
	tx.EmitExecution(x, e)
}
