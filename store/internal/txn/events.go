package txn

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// EmitJob fills in a job's name, uid, current version and scope, and emits the event.
func (tx *Tx) EmitJob(j *Job, e *orrerypb.Event) {
	e.Job = j.Name
	e.Uid = j.Uid
	e.Version = j.Version
	e.Scope = j.Scope
	tx.Emit(e)
}

// EmitExecution fills in an execution's id, cause, backfill, scope and job, and emits the event. The version in the
// event is the execution's, which may be older than the job's current version.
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

// EmitAttempt is like [Tx.EmitExecution], and also fills in the id, member, outcome and reason of an attempt. The
// attempt need not be the slot's latest.
func (tx *Tx) EmitAttempt(x *Execution, slot int, a *orrerypb.AttemptRecord, e *orrerypb.Event) {
	e.Attempt = &orrerypb.AttemptRef{Execution: x.Id, Slot: uint32(slot), N: a.N, Fence: a.Fence}
	e.Member = a.Member
	e.Admission = a.Admission
	e.Outcome = a.Outcome
	e.Reason = a.Reason
	tx.EmitExecution(x, e)
}

// EmitCreated emits [event.ExecutionCreated] for a new execution.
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

// EmitReady emits [event.ExecutionReady], which asks the leader to find members for an execution. It also records in
// x.ReadyNs when that wait began. Call [Tx.SaveExecution] first, which marks the record to be written.
func (tx *Tx) EmitReady(x *Execution) {
	x.ReadyNs = tx.At
	tx.EmitExecution(x, &orrerypb.Event{
		Kind:  event.ExecutionReady,
		Rank:  x.Rank,
		Lined: x.UsesResources(),
		Call:  x.isCall(),
	})
}

// EmitLeftLine emits [event.LeftLine] if an execution is ready and waits for resources, so that the leader takes the
// execution out of the queue for those resources. Call EmitLeftLine before changing x.Ready or x.Def.
func (tx *Tx) EmitLeftLine(x *Execution) {
	if x.Ready && x.UsesResources() {
		tx.EmitExecution(x, &orrerypb.Event{Kind: event.LeftLine})
	}
}

// EmitClosed emits the end of an execution: [event.Skipped] for a skip, and [event.ExecutionClosed] for any other
// outcome.
func (tx *Tx) EmitClosed(x *Execution) {
	e := &orrerypb.Event{
		Kind:    event.ExecutionClosed,
		Outcome: x.Outcome,
		Reason:  x.Reason,
		DueNs:   x.DueNs,
		Date:    x.Date,
		Root:    x.Root,
	}
	if x.Outcome == uint32(execution.OutcomeSkipped) {
		e.Kind = event.Skipped
		e.SkippedToNs = x.SkippedToNs
		e.Parent = x.Blocker
		e.Name = x.Pause
		e.Lined = x.UsesResources()
	}
	tx.EmitExecution(x, e)
}

// RenewWatches makes the leader send the triggers on files and brokers to the members again, for example because a
// secret that they may use has changed. It does nothing if no job has such a trigger.
func (tx *Tx) RenewWatches() {
	if tx.KV.Count(records.Watches.Prefix) > 0 {
		tx.Emit(&orrerypb.Event{Kind: event.WatchesChanged})
	}
}
