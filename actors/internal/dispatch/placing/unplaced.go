package placing

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Unplaced keeps a timeout for each execution that may start but has no member. An execution that finds no member for
// misfire_after is reported to the state, by an item of an Assign command without slots. The state then decides whether
// the execution is missed or keeps waiting.
type Unplaced struct {
	lead      *leadership.State
	reads     *leadership.Reads
	clocks    *clocks.Keeper
	queue     *waitQueue
	resources *Resources
	assigns   *Assigns

	checkAt map[execution.ID]actor.Uptime // when the timeout of each waiting execution ends

	// expired has the executions that were requested from the Store because their timeout had ended. Executions are
	// read for other reasons too, and must not be reported then.
	expired map[execution.ID]bool

	calls map[execution.ID]bool // the executions of the backlog that are known to be calls instead of processes
	ref   uint64                // the reference of the pending query of ReadInherited; 0 if there is none
}

// startTimeout starts or restarts the timeout of a waiting execution.
func (u *Unplaced) startTimeout(id execution.ID) {
	u.queue.Arrived(id)
	u.checkAt[id] = u.lead.Uptime().Add(u.timeout())
	delete(u.expired, id)
}

func (u *Unplaced) timeout() time.Duration {
	if u.lead.Env.Knob(actor.KnobMissAtOnce) {
		return 0
	}
	return u.lead.Config.MisfireAfter
}

func (u *Unplaced) has(id execution.ID) bool {
	_, has := u.checkAt[id]
	return has
}

func (u *Unplaced) noteCall(id execution.ID) { u.calls[id] = true }
func (u *Unplaced) waitingCalls() int        { return len(u.calls) }

func (u *Unplaced) remove(id execution.ID) {
	delete(u.checkAt, id)
	delete(u.expired, id)
	delete(u.calls, id)
}

// ReadInherited requests the executions that already wait when this leader starts placing, to continue their timeouts.
func (u *Unplaced) ReadInherited() { u.ref = readReady(u.lead, queue.Turn{}, leadership.PageSize) }

// Awaits reports whether ref is the reference of the pending query.
func (u *Unplaced) Awaits(ref uint64) bool { return ref == u.ref }

// InheritedRead sets the timeouts for a page of the executions that ReadInherited has requested, and requests the next.
func (u *Unplaced) InheritedRead(page []store.JobExecution) {
	u.ref = 0
	for _, je := range page {
		id := execution.ID(je.Execution.GetId())
		u.startTimeout(id)
		u.checkAt[id] = u.checkAt[id].Add(-u.waitedBefore(je.Execution))
	}
	if len(page) == leadership.PageSize {
		u.ref = readReady(u.lead, turnOf(page[len(page)-1].Execution), leadership.PageSize)
	}
}

// waitedBefore returns how much of an execution's timeout has passed under earlier leaders. The time without a leader
// does not count, and the result leaves members a few heartbeats to open their sessions.
func (u *Unplaced) waitedBefore(x *orrerypb.ExecutionRecord) time.Duration {
	lastStamp := u.clocks.LastStamp()
	if x.GetReadyNs() == 0 || lastStamp.IsZero() {
		return 0
	}
	ready := wire.Time(x.GetReadyNs())
	waited := lastStamp.Sub(ready)
	if u.lead.Clock.Known() {
		waited = min(waited, u.lead.Now().Sub(ready)) // the time of earlier leaders may have been ahead
	}
	return max(0, min(waited, u.timeout()-u.lead.Beats(members.FreshBeats)))
}

// Tick asks for the executions whose timeout has ended. It also restarts their timeouts, so that a report that gets
// lost is repeated.
func (u *Unplaced) Tick() {
	if !u.lead.Placing || u.lead.Env.Knob(actor.KnobWaitForEver) {
		return
	}
	now := u.lead.Uptime()
	for id, at := range u.checkAt {
		if at <= now {
			u.startTimeout(id)
			if u.markOverdue(id) {
				u.reads.Want(id)
				u.expired[id] = true
			}
		}
	}
}

// markOverdue reports whether an execution whose timeout has ended has been waiting for a member. The answer is no if
// the execution has recently lacked a resource of the cluster instead, and its timeout then counts from that moment.
// A run in a line remembers the answer for takeOverdue.
func (u *Unplaced) markOverdue(id execution.ID) bool {
	w := u.queue.Run(id)
	if w == nil {
		return true
	}
	overdueAt := actor.Uptime(u.queue.LackedAt(id)).Add(u.lead.Config.MisfireAfter + u.lead.Beats(1))
	w.Work.overdue = overdueAt <= u.lead.Uptime()
	if !w.Work.overdue {
		u.checkAt[id] = overdueAt
	}
	return w.Work.overdue
}

// takeOverdue clears the mark of markOverdue, and reports whether the execution is still to be reported. It is not if
// it has been granted resources and members in the meantime.
func (u *Unplaced) takeOverdue(id execution.ID) bool {
	overdue := true
	if w := u.queue.Run(id); w != nil {
		overdue = w.Work.overdue
		w.Work.overdue = false
	}
	return overdue && !u.resources.hasGrants(id)
}

// executionRead reports an execution to the state if its timeout has ended and it still has no member.
func (u *Unplaced) executionRead(id execution.ID, je store.JobExecution) {
	if !u.has(id) || !u.expired[id] || u.queue.Backlog.Proposed(id) {
		return
	}
	if !u.takeOverdue(id) {
		return
	}
	x := je.Execution
	if !x.GetReady() {
		u.remove(id)
		return
	}
	if x.GetReason() == string(execution.ReasonUnplaced) { // it was reported before, and the state has let it wait
		left, limited := u.catchUpTimeLeft(je)
		switch {
		case !limited:
			u.remove(id)
			return
		case left >= 0:
			u.checkAt[id] = u.lead.Uptime().Add(left + time.Millisecond)
			return
		}
	}
	u.lead.Env.Emit(actor.ProbeUnplaced)
	report := &orrerypb.AssignItem{Execution: uint64(id)}
	report.ReadyNs = x.GetReadyNs()
	u.assigns.add(assignment{item: report})
}

// catchUpTimeLeft returns how much longer an execution that catches up on a missed due time may wait for a member. For
// other executions, limited is false.
func (u *Unplaced) catchUpTimeLeft(je store.JobExecution) (left time.Duration, limited bool) {
	if execution.CauseKind(je.Execution.GetCause()) != execution.CauseCatchUp {
		return 0, false
	}
	p := je.Definition.Job.UnplacedPolicy(u.lead.Config)
	return wire.Time(je.Execution.GetDueNs()).Add(p.Window).Sub(u.lead.Now()), true
}
