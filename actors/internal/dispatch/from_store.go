package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/duties"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/placing"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file routes what the Dispatcher learns about the replicated state: events, the answers to queries that concern
// several parts, and the outcomes of proposals.

// happened passes each event of one applied log entry to the parts of the Dispatcher that need it. The Store sends only
// the kinds of events that [actor.Interests] lists for the Dispatcher.
func (d *Dispatcher) happened(m actor.Happened) {
	d.lead.Archives = m.Archives
	for _, e := range m.Events {
		execution := execution.ID(e.GetExecution())
		switch e.GetKind() {
		case store.EventExecutionCreated:
			d.placing.Tracker.Created(execution)
		case store.EventExecutionReady:
			d.placing.Tracker.Ready(e)
		case store.EventFileSeen:
			d.placing.Tracker.FileSeen(e)
		case store.EventCancelling:
			d.placing.Slots.Reread(execution)
			d.attempts.Orders.Cancel(e)
		case store.EventExecutionClosed, store.EventSkipped, store.EventLeftLine, store.EventHeld, store.EventWaiting:
			d.placing.Tracker.Remove(execution)

		case store.EventSlotDue:
			d.placing.Slots.AddDue(execution, int(e.GetAttempt().GetSlot()), int(e.GetAttempt().GetN()))
		case store.EventSlotsHeld:
			d.placing.Slots.Held(execution)
		case store.EventSlotsStopped:
			d.placing.Slots.Reread(execution)

		case store.EventAttemptAssigned:
			d.attemptAssigned(e)
		case store.EventAttemptResumed:
			a := d.attempts.Mirror.Resumed(e)
			// The attempt was thought lost but still runs, so a retry that was queued for it must leave the queue.
			d.placing.Slots.Reread(a.ID().Execution)
		case store.EventAttemptEnded, store.EventAttemptLost, store.EventAttemptWithdrawn:
			a := d.attempts.Mirror.Ended(e)
			d.placing.Tracker.AttemptEnded(a, e)

		case placement.EventTestHolds:
			d.placing.Resources.PutTestHold(e.GetTestHold())
		case placement.EventTestReleased:
			d.placing.Resources.RemoveTestHold(e.GetTestHold())
		case store.EventWatchesChanged:
			d.watches.Invalidate()
		case store.EventJobPut:
			d.attempts.Edits.JobEdited(e.GetJob(), job.UID(e.GetUid()))
		case store.EventConfigSet:
			d.attempts.Edits.ReadConfig()
		}
	}
}

// attemptAssigned handles the event that an attempt was assigned to a member. Responsibility for the work passes from
// package placing, which chooses members, to package attempts, which follows an attempt until it ends.
func (d *Dispatcher) attemptAssigned(e *orrerypb.Event) {
	if e.GetIncarnation() == 0 {
		return // the attempt runs outside the cluster, and only reports by pings
	}
	a := d.attempts.Mirror.Assigned(e)
	d.placing.Tracker.AttemptAssigned(a, e)
	// Await comes last, because the Tracker must first record whether the attempt belongs to a fan-out: an execution
	// that is split over several items or members.
	d.attempts.Offers.Await(a)
}

// clockSet adopts the cluster's time after that time was first determined, adjusted gradually, or made to jump.
func (d *Dispatcher) clockSet(m actor.ClockSet) {
	by, stepped := d.clocks.Set(m)
	if stepped {
		d.placing.Tracker.TimeStepped(by)
	}
	d.placing.Holds.Invalidate()
	d.advanceTakeover()
}

// catalogChanged adopts new pauses, scopes and resources, any of which may let waiting work start.
func (d *Dispatcher) catalogChanged(catalog *store.Catalog) {
	d.lead.Catalog = catalog
	d.placing.Holds.Invalidate()
}

// executionsRead passes each execution that was requested from the Store to the parts of the Dispatcher. For an
// execution that no longer exists, the parts get the zero value.
func (d *Dispatcher) executionsRead(found []store.JobExecution) {
	byID := make(map[execution.ID]store.JobExecution, len(found))
	for _, je := range found {
		byID[execution.ID(je.Execution.GetId())] = je
	}
	for _, id := range d.reads.Answered() {
		je := byID[id]
		d.placing.Tracker.ExecutionRead(id, je)
		if je.Execution != nil {
			d.attempts.Mirror.ExecutionRead(je)
		}
		// A stray is an attempt that a member reports although the state does not list it as running there. Resolving a
		// stray may let the member take new work. So strays come last: if the state has taken the attempt back, the
		// Mirror above must first learn its job, in order to count what the attempt occupies.
		for _, stray := range d.attempts.Strays.TakeWaiting(id) {
			unblocked := d.attempts.Strays.Resolve(stray, je)
			if unblocked {
				d.advanceTakeover()
			}
		}
	}
}

// readyRead receives a page of the executions that wait for a member, and passes the page to its requester: either
// Unplaced or Rounds.
func (d *Dispatcher) readyRead(m actor.ReadyRead) {
	if d.placing.Unplaced.Awaits(m.Ref) {
		d.placing.Unplaced.InheritedRead(m.Executions)
		return
	}
	d.placing.Rounds.ServePage(m.Executions)

	// While waiting executions are blocked, [Dispatcher.flush] delays the results of finished attempts, so that the
	// results can share a log entry with the assignments from this page. Propose the delayed results now.
	switch {
	case !d.placing.Backlog.IsBlocked():
	case d.placing.Assigns.HasQueued():
		d.attempts.Results.Propose(attempts.WithNext)
	default:
		d.attempts.Results.Propose(attempts.AtOnce)
	}
}

// proposed routes the outcome of a command to the part that has proposed it.
func (d *Dispatcher) proposed(outcome actor.Proposed) {
	if outcome.Fate == actor.FateUnknown {
		d.placing.Reservations.AwaitDoubt()
	}
	switch p := d.lead.TakeProposal(outcome.Ref).(type) {
	case clocks.StepProposal:
		d.clocks.Proposed()
	case attempts.FinishProposal:
		d.finishProposed(p, outcome)
	case attempts.LostProposal:
		d.attempts.Losses.Proposed(p, outcome)
	case attempts.MarkProposal:
		d.attempts.Orders.MarkProposed(p, outcome)
	case attempts.ResumeProposal:
		d.attempts.Strays.Proposed(p, outcome)
	case placing.FireProposal:
		d.placing.Fires.Proposed(p, outcome)
	case placing.AssignProposal:
		d.placing.Tracker.AssignProposed(p, outcome)
	case placing.HoldsProposal:
		d.placing.Holds.Proposed(p, outcome)
	case placing.ExpiryProposal:
	case duties.BootProposal:
		d.boots.Proposed(p, outcome)
	case duties.PresenceProposal:
		d.presence.Proposed(p, outcome)
	case duties.RaiseProposal:
		d.version.Proposed(outcome)
	default:
		actor.Unexpected(actor.DispatcherName, p)
	}
}

// resolveDoubts frees what commands with an unknown outcome have claimed, or asks the state what has become of them.
func (d *Dispatcher) resolveDoubts() {
	d.placing.Reservations.ExpireDoubts()
	d.placing.Resources.RereadGranted()
	d.boots.Tick()
}

// finishProposed handles the outcome of a Finish command, which records the results of attempts. Each recorded result
// is acknowledged to the member that sent it.
func (d *Dispatcher) finishProposed(p attempts.FinishProposal, outcome actor.Proposed) {
	for _, result := range d.attempts.Results.Proposed(p, outcome) {
		unblocked := d.attempts.Strays.ResultApplied(result)
		if unblocked {
			d.advanceTakeover()
		}
		d.attempts.Results.Acknowledge(result)
	}
}
