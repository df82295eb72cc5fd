package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
)

// dispatcherTick is the timer that fires once per heartbeat interval. n tells the current tick from stale ones.
type dispatcherTick struct{ n uint64 }

// ticker tracks the next dispatcherTick.
type ticker struct {
	n         uint64
	dueAt     actor.Uptime
	stopTimer func() // nil while this server does not lead
}

func (t *ticker) arm(lead *leadership.State) {
	t.n++
	t.dueAt = lead.Uptime().Add(lead.Beats(1))
	t.stopTimer = lead.Env.After(lead.Beats(1), dispatcherTick{t.n})
}

func (t *ticker) stop() {
	if t.stopTimer != nil {
		t.stopTimer()
	}
}

// tick checks all timeouts, and repeats the messages and commands that have had no effect.
func (d *Dispatcher) tick() {
	// A late tick means that this server has stalled. Heartbeats may be waiting in the mailbox, so members that seem
	// silent get until the next tick.
	if d.lead.Since(d.ticker.dueAt) > d.lead.Beats(2) {
		d.lead.Env.Emit(actor.ProbeTickLate)
	} else {
		d.sessions.NoteListening()
		d.expireMembers()
	}
	d.ticker.arm(d.lead)
	d.leases.Tick()
	d.attempts.Results.MeasureRate()
	d.succession.Check()
	d.sessions.Announce()
	d.sessions.AskPredecessor()

	// The remaining steps read the cluster's time, or propose commands that are stamped with it.
	if !d.lead.Clock.Known() {
		d.findTime()
		return
	}
	d.placing.Reservations.ExpireDoubts()
	d.clocks.Follow() // before presence, which records no times while a step is pending
	d.version.Tick()
	for _, m := range d.members.All() {
		d.attempts.Strays.Tick(m)
		d.attempts.Orders.AdvanceAll(m)
		d.attempts.Offers.RetryAbsent(m)
	}
	d.attempts.Results.RequeueFailed()
	d.placing.Holds.AllowRetry()
	d.placing.Slots.Tick()
	d.placing.Unplaced.Tick()
	d.boots.Tick()
	d.presence.Tick()
	d.placing.Resources.RereadGranted()
	d.placing.Rounds.Tick()
	d.placing.Resources.ExpireTestHolds()
	d.watches.Tick()
	d.placing.Backlog.SweepWaiting()
}

// flush ends the handling of every message. The parts only collect offers, reads and the items of commands, so that a
// message with hundreds of events causes few messages and entries. flush sends what they have collected, once there is
// a time to stamp commands with. serve says that the queue is to be served first.
func (d *Dispatcher) flush(serve bool) {
	if d.lead.Term == 0 || !d.lead.Clock.Known() {
		return
	}

	// Free capacity goes first to the executions that wait, and then to the due times that were held back.
	if serve && d.lead.Placing {
		d.placing.Rounds.Serve()
	}
	d.placing.Fires.Continue(serve)

	// The state must learn of a new pause before it applies the assignments below.
	d.placing.Holds.Propose(d.placing.Assigns.HasQueued())
	d.attempts.Offers.Send()

	// The Store answers in order. The executions are read first, because they may add waiters that rank ahead of the
	// runs in the backlog's next page.
	d.reads.Send()
	d.placing.Backlog.RequestPage()

	d.placing.Assigns.Propose()
	d.attempts.Losses.Propose()
	switch backlog := d.placing.Backlog; {
	case !backlog.IsBlocked():
		d.attempts.Results.Propose(attempts.Paced)
	case !backlog.IsReading():
		d.attempts.Results.Propose(attempts.AtOnce)
	default: // readyRead proposes the results, in one entry with the assignments for the page
	}
}
