package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/store"
)

// collected is the timer that ends a new leader's wait for the members' sessions, after one heartbeat interval.
type collected struct{ term uint64 }

// takeover is the progress of a new leader toward placing work. The leader needs the cluster's time, the open
// executions of the state, and the sessions of the members. It reads the executions in two passes: first those that
// have attempts, and then those that wait in a line for resources.
type takeover struct {
	ref          uint64 // the reference of the pending query for a page of executions; 0 if there is none
	hasLined     bool   // executions wait for resources, so the second pass is needed
	readingLined bool   // the second pass has begun
	stopTimer    func() // stops the timer collected; nil once the leader no longer waits for sessions
}

func (t *takeover) isCollecting() bool { return t.stopTimer != nil }

func (t *takeover) stopCollecting() {
	if t.isCollecting() {
		t.stopTimer()
		t.stopTimer = nil
	}
}

// beginTakeover starts a leadership with empty parts, and asks the Roster and the Store for what the parts must know.
func (d *Dispatcher) beginTakeover(m actor.LeadershipGained) {
	d.reset()
	d.lead.Begin(m)
	d.clocks.Begin(m)
	d.succession.Begin()
	d.placing.Holds.Begin(m.Holds)
	d.placing.Tracker.Created(m.Newest)
	for _, h := range m.Tests.GetTestHolds() {
		d.placing.Resources.PutTestHold(h)
	}
	if m.Watches {
		d.watches.Invalidate()
	}
	d.takeover.hasLined = m.Lined

	d.lead.Env.Send(actor.Address{Actor: actor.RosterName}, actor.RosterWanted{ReplyTo: actor.DispatcherName})
	if !m.Converting {
		d.readOpen(0)
	}
	d.ticker.arm(d.lead)
	d.takeover.stopTimer = d.lead.Env.After(d.lead.Beats(1), collected{d.lead.Term})
}

// readOpen requests the page of open executions that follows an id.
func (d *Dispatcher) readOpen(after execution.ID) {
	lined := d.takeover.readingLined
	d.takeover.ref = d.lead.Query(func(ref uint64) any {
		return actor.ReadOpen{
			ReplyTo: actor.DispatcherName, Ref: ref, After: after, Limit: leadership.PageSize, Lined: lined,
		}
	})
}

// openRead gives a page of open executions to the parts, and requests the next page if there is one.
func (d *Dispatcher) openRead(page []store.JobExecution) {
	d.takeover.ref = 0
	for _, je := range page {
		d.attempts.Mirror.ExecutionRead(je)
		d.placing.Tracker.Inherit(je)
	}
	switch {
	case len(page) == leadership.PageSize:
		d.readOpen(execution.ID(page[len(page)-1].Execution.GetId()))
	case d.takeover.hasLined && !d.takeover.readingLined:
		d.takeover.readingLined = true
		d.readOpen(0)
	default:
		d.attempts.Mirror.Complete()
		d.advanceTakeover()
	}
}

// advanceTakeover starts placing if the time is known, the state has been read, and every expected member is ready or
// has had time to get ready. It is called whenever one of these may have become true, and does nothing outside a
// takeover.
func (d *Dispatcher) advanceTakeover() {
	if d.lead.Term == 0 || d.lead.Placing {
		return
	}
	if !d.lead.Clock.Known() && d.sessions.OthersConfirmed() {
		d.findTime()
	}
	if !d.lead.Clock.Known() || !d.attempts.Table.IsComplete() {
		return
	}
	if d.takeover.isCollecting() && !d.sessions.AllReady() {
		return
	}
	d.takeover.stopCollecting()
	d.lead.Placing = true
	d.placing.Unplaced.ReadInherited()
	d.placing.Backlog.SweepAll()
}

// findTime tries to compute the cluster's time from the members' clocks. Without the time, no request is accepted and
// nothing is proposed. So a leader that converts never finds it, and only renews leases.
func (d *Dispatcher) findTime() {
	if !d.lead.Converting {
		d.clocks.Find()
	}
}
