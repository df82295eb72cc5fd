package attempts

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Mirror keeps the [Table] in step with its two sources. The state says which attempts are open, by its events and in
// the executions that are read. Each member says which attempts it holds, in the inventory that opens its session.
type Mirror struct {
	lead    *leadership.State
	reads   *leadership.Reads
	members *members.Table
	table   *Table
	strays  *Strays
	orders  *Orders
	edits   *Edits
}

// ExecutionRead adds the running attempts of an execution to the table. An attempt that was known only from its event
// now gets its job, and can be sent. Executions that run outside the cluster and only report by pings are ignored.
func (r *Mirror) ExecutionRead(je store.JobExecution) {
	x := je.Execution
	for i, slot := range je.Slots() {
		if execution.State(slot.GetState()) != execution.StateRunning || x.GetElsewhere() {
			continue
		}
		id := execution.AttemptID{Execution: execution.ID(x.GetId()), Slot: i, N: int(slot.GetN())}
		a := r.table.add(id, execution.Fence(slot.GetFence()), slot.GetMember(), slot.GetIncarnation())
		if a.job == nil {
			r.table.describe(a, je, slot)
			a.seemedHealthy = seemsHealthy(r.lead, a.member)
			if slot.GetRefusals() > 0 {
				a.pacedUntil = r.lead.Uptime().Add(refusalPause)
			}
			r.edits.checkInherited(a)
			r.orders.advance(a)
		}
	}
}

// Complete records that all attempts from before this leadership have been read, and reconciles the inventories that
// have waited for that.
func (r *Mirror) Complete() {
	r.table.complete = true
	for _, m := range r.members.All() {
		if r.table.on(m).unreconciled {
			r.reconcile(m)
		}
	}
}

// Assigned handles the event that an attempt was assigned, and returns the attempt. The event does not contain the job,
// so the attempt is sent only after its execution has been read.
func (r *Mirror) Assigned(e *orrerypb.Event) *Attempt {
	a := r.addFromEvent(e)
	a.assignedHere = true
	if a.job == nil && e.GetCall() { // at the cost of processes, a burst of calls would seem to fill its members
		r.table.SetCost(a, job.CallCost)
	}
	return a
}

// Resumed handles the event that the state has taken back the loss of an attempt, and returns the attempt.
func (r *Mirror) Resumed(e *orrerypb.Event) *Attempt {
	a := r.addFromEvent(e)
	r.table.lostPods.remove(a.fence)
	if a.member.HasSession() && a.member.Session.Incarnation == a.incarnation {
		r.table.setHeld(a, true)
	}
	return a
}

// addFromEvent adds the attempt that an event names to the table, and asks for its execution.
func (r *Mirror) addFromEvent(e *orrerypb.Event) *Attempt {
	id, fence := wire.ToAttempt(e.GetAttempt())
	a := r.table.add(id, fence, e.GetMember(), e.GetIncarnation())
	a.admission = e.GetAdmission()
	r.reads.WantSlot(id.Execution, id.Slot)
	return a
}

// Ended handles the event that an attempt has finished, was lost or was withdrawn. It removes the attempt from the
// table and returns it, or returns nil if the table did not have it. The freed capacity goes first to the attempts that
// are already assigned to the member.
func (r *Mirror) Ended(e *orrerypb.Event) *Attempt {
	lost := e.GetKind() == store.EventAttemptLost
	a := r.table.byFence[fenceOf(e.GetAttempt())]
	if a != nil {
		r.table.remove(a)
		r.orders.advanceUnsent(a.member)
		if lost {
			r.strays.addIfReturned(a, execution.Reason(e.GetReason()))
			r.table.lostPods.add(a, r.lead.Uptime())
		}
	}
	if lost && r.lead.Env.Knob(actor.KnobKeepLostSlot) {
		r.members.FindOrAdd(e.GetMember()).Load += queue.SlotCost
	}
	return a
}

// TakeInventory compares the attempts that a member holds with the table, as soon as the table is complete.
func (r *Mirror) TakeInventory(m *members.Member, held []*orrerypb.HeldAttempt) {
	w := r.table.on(m)
	w.inventory = held
	w.unreconciled = true
	if r.table.IsComplete() {
		r.reconcile(m)
	}
}

// DiscardInventory forgets the strays of a member whose session has ended, and an inventory that is not yet reconciled.
func (r *Mirror) DiscardInventory(m *members.Member) {
	r.table.on(m).unreconciled = false
	r.strays.removeAll(m)
}

// reconcile compares a member's inventory with the attempts that are assigned to the member. An attempt that is only in
// the inventory is a stray. An attempt that is only in the table has not arrived, did not survive a restart, or is an
// orphan.
func (r *Mirror) reconcile(m *members.Member) {
	w := r.table.on(m)
	held := make(map[execution.Fence]bool, len(w.inventory))
	r.strays.removeAll(m)
	for _, h := range w.inventory {
		held[fenceOf(h.GetAttempt())] = true
		if !r.table.isAssigned(m, h.GetAttempt()) {
			r.strays.add(m, h.GetAttempt(), h.GetEnded())
		}
	}
	w.inventory = nil
	w.unreconciled = false
	for _, a := range r.table.ofMember(m) {
		r.table.setHeld(a, held[a.fence] && a.admission == m.Admission())
		r.table.checkOrphan(a)
	}
	r.orders.AdvanceAll(m)
}
