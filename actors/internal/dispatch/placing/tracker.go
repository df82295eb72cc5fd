package placing

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Tracker keeps the leader's in-memory view of the waiting work consistent with the replicated state. It handles the
// events, query results and command outcomes that concern several types of this package. It also puts each run that
// uses resources into a line, which is a queue of runs that wait for resources.
type Tracker struct {
	lead         *leadership.State
	reads        *leadership.Reads
	members      *members.Table
	queue        *waitQueue
	reservations *Reservations
	resources    *Resources
	assigns      *Assigns
	backlog      *Backlog
	slots        *Slots
	unplaced     *Unplaced
}

// Created handles the event that an execution was created. It passes the id to the queue, which needs the newest id to
// know where the queue ends.
func (t *Tracker) Created(id execution.ID) { t.queue.Arrived(id) }

// Ready handles the event that an execution has met all conditions for starting, such as wait_for and the overlap
// policy. The execution now needs only members to run on, and the resources that its job uses, if any.
//
// Ready starts the execution's misfire_after timeout. For an execution that needs resources, Ready requests the
// execution's record, with which [Tracker.ExecutionRead] puts it into a line. Any other execution is added to the
// backlog, to be placed on members.
func (t *Tracker) Ready(e *orrerypb.Event) {
	id := execution.ID(e.GetExecution())
	t.unplaced.startTimeout(id)
	t.slots.removeAll(id) // an execution whose attempts were all withdrawn is placed anew, as a whole
	if e.GetLined() {
		t.reads.Want(id) // the execution's line depends on its job, which the event does not contain
		return
	}
	if e.GetCall() {
		t.unplaced.noteCall(id)
	}
	t.backlog.add(queue.Turn{Rank: e.GetRank(), Execution: id})
}

// Remove drops the timeout, the waiting slots and the place in line of an execution that no longer waits for members,
// because the execution has ended or must wait for something else first.
func (t *Tracker) Remove(id execution.ID) {
	t.unplaced.remove(id)
	t.slots.removeAll(id)
	t.queue.RemoveRun(id)
	t.resources.endRoll(id)
}

// FileSeen handles the event that one more member has seen the file that triggered an execution. If the execution still
// waits, its placement is tried again, because the execution may now run on that member.
func (t *Tracker) FileSeen(e *orrerypb.Event) {
	id := execution.ID(e.GetExecution())
	if t.queue.Run(id) != nil || t.queue.Slots(id) != nil {
		t.queue.RemoveRun(id) // the read puts the run into the line for its new set of members
		t.reads.Want(id)
		t.slots.Reread(id)
	} else if t.unplaced.has(id) {
		t.backlog.sweepFrom(queue.Turn{Rank: e.GetRank(), Execution: id})
	}
}

// AttemptAssigned handles the event e, which reports that the attempt a was assigned to a member. It records that the
// attempt's slot and execution no longer wait for a member.
func (t *Tracker) AttemptAssigned(a *attempts.Attempt, e *orrerypb.Event) {
	t.slots.attemptAssigned(a)

	// The attempt now counts toward its member's load, so release the capacity that was reserved for it, without
	// waiting for the outcome of the command. If the attempt and the reservation both counted, the member might seem
	// full, and a placement round would stop setting a resource aside for a run that also needs capacity on that
	// member. Without lines nothing is set aside, so a burst of runs skips the search for the reservation.
	t.resources.attemptAssigned(a)
	if t.queue.Lines() > 0 {
		t.assigns.releaseEarly(a)
	}

	// The event may come from a Fire or an Assign whose outcome was reported as unknown.
	t.reservations.endDoubt(doubtKey{stamp: e.GetAtNs()})
	t.reservations.endDoubt(doubtKey{e.GetAtNs(), a.ID().Execution, a.ID().Slot})
	t.unplaced.remove(execution.ID(e.GetExecution()))
}

// AttemptEnded handles the event that an attempt has finished, was lost or was withdrawn. a is nil if the leader did
// not know the attempt.
func (t *Tracker) AttemptEnded(a *attempts.Attempt, e *orrerypb.Event) {
	if a != nil {
		t.resources.leakIfFailed(a, e)
		t.queue.Ended(a.ID().Execution, a.List(), t.lead.Now())
	}
	id, _ := wire.ToAttempt(e.GetAttempt())
	execution := execution.ID(e.GetExecution())
	switch withdrawn := e.GetKind() == store.EventAttemptWithdrawn; {
	case withdrawn && id.N > 1:
		// The back-off of this retry has already elapsed, and the Scheduler would take a while to report that again.
		t.slots.BackoffElapsed(actor.BackoffElapsed{Execution: execution, Slot: id.Slot, N: id.N - 1})
	case !withdrawn && t.queue.Slots(execution) != nil:
		t.reads.Want(execution) // if only slots for absent members are left, the execution is stranded now
	}
}

// TimeStepped handles a jump of the cluster's time. It shifts the timestamps of the waiting work by the same amount, as
// the state has done for the executions.
func (t *Tracker) TimeStepped(by time.Duration) { t.queue.Step(by) }

// Inherit adds the waiting work of an execution that this leader has read from the state while taking over.
func (t *Tracker) Inherit(je store.JobExecution) {
	t.slots.addInherited(je)
	t.updateLine(execution.ID(je.Execution.GetId()), je)
}

// ExecutionRead updates the waiting work of an execution from its current record. je is zero if the execution no longer
// exists.
func (t *Tracker) ExecutionRead(id execution.ID, je store.JobExecution) {
	t.slots.executionRead(id, je)
	t.updateLine(id, je)
	t.unplaced.executionRead(id, je)
}

// updateLine updates the resources that an execution holds, and whether it stands in a line for resources.
func (t *Tracker) updateLine(id execution.ID, je store.JobExecution) {
	t.resources.executionRead(id, je)
	if t.resources.hasGrants(id) {
		return // the record may predate a pending assignment, and must not put the run into a line again
	}
	if !je.Execution.GetReady() || !store.UsesResources(je.Execution, je.Definition) {
		t.queue.RemoveRun(id)
		return
	}
	if t.queue.Run(id) != nil {
		return
	}
	w := &waiter{Kind: queue.Run, Attempt: 1}
	describeWaiter(w, &je)
	t.queue.AddRun(w, w.Work.shape(t.lead.Config))
	if !t.unplaced.has(id) {
		t.unplaced.startTimeout(id)
	}
}

// AssignProposed handles the outcome of an Assign command, for each assignment in the command. The next tick
// places the work of a failed command again.
func (t *Tracker) AssignProposed(p AssignProposal, outcome actor.Proposed) {
	failed := !actor.TookEffect(outcome) || !outcome.Answer.GetChanged()
	if failed {
		t.lead.Env.Emit(actor.ProbeAssignAgain)
	}
	for _, a := range p.batch {
		id := execution.ID(a.item.GetExecution())
		if a.reserved != nil {
			t.reservations.proposed(outcome.Fate, doubtKey{p.stamp, id, int(a.item.Slots[0].Slot)}, a.reserved)
		}
		for _, slot := range a.item.GetSlots() {
			t.slots.proposed(id, slot, failed)
			if !actor.TookEffect(outcome) || outcome.Answer.GetStale() {
				t.slots.forgetReport(id, int(slot.GetSlot()))
			}
		}
		if a.grant != nil {
			a.grant.proposed(outcome.Fate, p.stamp)
			if !failed || outcome.Answer.GetStale() {
				t.reads.WantSlot(id, a.grant.slot) // the read releases the grant
			}
		}
		if a.swept {
			t.backlog.proposed(id, outcome.Answer.GetStale(), failed)
		}
	}
}
