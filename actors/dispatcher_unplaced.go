package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// unplaced holds the executions that may start but have no member, with the time of their next
// check, by Boot. An execution that finds no member for misfire_after is reported to the state,
// which decides whether it keeps waiting. A new leader counts from when it starts placing.
type unplaced struct {
	checkAt map[orrery.ExecutionID]time.Duration
	ref     uint64 // of the pending query for those that predate this leadership
}

// misfireAfter returns how long an execution waits for a member before it is reported.
func (d *Dispatcher) misfireAfter() time.Duration {
	if d.env.Knob(KnobMissAtOnce) {
		return 0
	}
	return d.config.MisfireAfter
}

// readUnplaced reads, page by page, the executions that wait when this leader starts placing.
func (d *Dispatcher) readUnplaced(after store.Turn) {
	d.unplaced.ref = d.query(func(ref uint64) any {
		return ReadReady{ReplyTo: DispatcherName, Ref: ref, After: after.Execution(), Rank: after.Rank(), Limit: pageSize}
	})
}

func (d *Dispatcher) unplacedPage(m ReadyRead) {
	d.unplaced.ref = 0
	for _, je := range m.Executions {
		d.awaitMember(orrery.ExecutionID(je.Execution.GetId()))
	}
	if len(m.Executions) == pageSize {
		d.readUnplaced(turnOf(m.Executions[pageSize-1].Execution))
	}
}

// awaitMember starts the timeout of a waiting execution.
func (d *Dispatcher) awaitMember(id orrery.ExecutionID) {
	d.unplaced.checkAt[id] = d.env.Boot() + d.misfireAfter()
}

// checkUnplaced reads the executions whose timeout has passed. Reports are repeated until
// applied, and start once the state's version supports them.
func (d *Dispatcher) checkUnplaced() {
	if d.phase != dispatcherPlacing || !store.KnowsUnplaced(d.version) || d.env.Knob(KnobWaitForEver) {
		return
	}
	now := d.env.Boot()
	for id, at := range d.unplaced.checkAt {
		if at <= now {
			if d.awaitMember(id); d.markOverdue(id) {
				d.toRead[id] = true
			}
		}
	}
}

// unplacedRead reports an execution that found no member, or waited longer than the job allows
// for a missed due time.
func (d *Dispatcher) unplacedRead(id orrery.ExecutionID, je store.JobExecution) {
	x := je.Execution
	if _, waits := d.unplaced.checkAt[id]; !waits || d.ready.placed[id] || !d.takeOverdue(id) {
		return
	}
	if !x.GetReady() {
		delete(d.unplaced.checkAt, id)
		return
	}
	if x.GetReason() == string(orrery.ReasonUnplaced) {
		left, ends := d.mayWait(je)
		switch {
		case !ends:
			delete(d.unplaced.checkAt, id)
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
