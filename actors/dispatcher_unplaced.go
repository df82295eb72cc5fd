package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// unplaced holds the executions that may start but have no member, with the time of their next
// check, by Boot. An execution that finds no member for misfire_after is reported to the state,
// which decides whether it keeps waiting. A new leader resumes the timeout when it starts placing.
type unplaced struct {
	checkAt map[orrery.ExecutionID]time.Duration

	// Whose current wait began with a timeout; executions are read for other reasons too.
	expired map[orrery.ExecutionID]bool

	calls map[orrery.ExecutionID]bool // those of them that are known to be calls
	ref   uint64                      // of the pending query for those that predate this leadership
}

func (u *unplaced) forget(id orrery.ExecutionID) {
	delete(u.checkAt, id)
	delete(u.expired, id)
	delete(u.calls, id)
}

// misfireAfter returns how long an execution waits for a member before it is reported.
func (d *Dispatcher) misfireAfter() time.Duration {
	if d.env.Knob(KnobMissAtOnce) {
		return 0
	}
	return d.config.MisfireAfter
}

// unplacedPage times a page of the executions that wait when this leader starts placing.
func (d *Dispatcher) unplacedPage(m ReadyRead) {
	d.unplaced.ref = 0
	for _, je := range m.Executions {
		id := orrery.ExecutionID(je.Execution.GetId())
		d.awaitMember(id)
		d.unplaced.checkAt[id] -= d.waitedBefore(je.Execution)
	}
	if len(m.Executions) == pageSize {
		d.unplaced.ref = d.readReady(turnOf(m.Executions[pageSize-1].Execution), pageSize)
	}
}

// waitedBefore returns how much of an execution's timeout has passed under earlier leaders. The time without a leader
// does not count, and members always get a few heartbeats to open their sessions.
func (d *Dispatcher) waitedBefore(x *orrerypb.ExecutionRecord) time.Duration {
	if x.GetReadyNs() == 0 || d.lastAt.IsZero() {
		return 0
	}
	ready := wire.Time(x.GetReadyNs())
	waited := d.lastAt.Sub(ready)
	if d.clock.Known() {
		waited = min(waited, d.clock.now().Sub(ready)) // earlier leaders may have been ahead
	}
	return max(0, min(waited, d.misfireAfter()-freshBeats*d.config.HeartbeatEvery))
}

// awaitMember starts the timeout of a waiting execution.
func (d *Dispatcher) awaitMember(id orrery.ExecutionID) {
	d.queue.Arrived(id)
	d.unplaced.checkAt[id] = d.env.Boot() + d.misfireAfter()
	delete(d.unplaced.expired, id)
}

// checkUnplaced reads the executions whose timeout has passed. Reports are repeated until
// applied, and start once the state's version supports them.
func (d *Dispatcher) checkUnplaced() {
	if d.phase != dispatcherPlacing || !feature.Has(d.version, feature.Unplaced) || d.env.Knob(KnobWaitForEver) {
		return
	}
	now := d.env.Boot()
	for id, at := range d.unplaced.checkAt {
		if at <= now {
			d.awaitMember(id)
			if d.markOverdue(id) {
				d.toRead[id] = true
				d.unplaced.expired[id] = true
			}
		}
	}
}

// unplacedRead reports an execution that found no member, or waited longer than the job allows
// for a missed due time.
func (d *Dispatcher) unplacedRead(id orrery.ExecutionID, je store.JobExecution) {
	x := je.Execution
	_, waits := d.unplaced.checkAt[id]
	if !waits || !d.unplaced.expired[id] || d.queue.Backlog.Proposed(id) {
		return
	}
	if !d.takeOverdue(id) {
		return
	}
	if !x.GetReady() {
		d.unplaced.forget(id)
		return
	}
	if x.GetReason() == string(orrery.ReasonUnplaced) {
		left, ends := d.mayWait(je)
		switch {
		case !ends:
			d.unplaced.forget(id)
			return
		case left >= 0:
			d.unplaced.checkAt[id] = d.env.Boot() + left + time.Millisecond
			return
		}
	}
	d.env.Emit(ProbeUnplaced)
	d.assigns = append(d.assigns, assignment{item: &orrerypb.AssignItem{Execution: uint64(id)}})
}

// mayWait returns how much longer a missed due time may wait for a member; ends is false if
// there is no limit.
func (d *Dispatcher) mayWait(je store.JobExecution) (left time.Duration, ends bool) {
	if orrery.CauseKind(je.Execution.GetCause()) != orrery.CauseCatchUp {
		return 0, false
	}
	p := je.Definition.Job.UnplacedPolicy(d.config)
	return wire.Time(je.Execution.GetDueNs()).Add(p.Window).Sub(d.clock.now()), true
}
