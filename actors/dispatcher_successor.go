package actors

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The log would hand over to the server that answers fastest. That is often the leader's neighbour, which has the same
// fault and hands back. So the Dispatcher names the successor. A leader that is cut off from the workers first finds
// out which servers are not:
//
//	Dispatcher ──CheckRoute──▶ a server's Roster ──▶ a worker's Roster ──▶ that server's Roster ──▶ Dispatcher
//
// Older releases drop that message, so silence proves nothing. Servers that seem alike take turns.

const (
	// checkedWorkers is how many workers stand for all that the leader cannot reach.
	checkedWorkers = 8

	// triesPerSuccessor is how many ticks a server has to take over before the next is asked: several elections.
	triesPerSuccessor = 3
)

// transfer asks the log to hand over to the best successor that has not failed to take over.
func (d *Dispatcher) transfer() {
	h := &d.handovers
	log, canName := d.log.(store.TargetedLog)
	if h.tries%triesPerSuccessor == 0 || h.successor == "" {
		h.successor = d.chooseSuccessor()
	}
	h.tries++
	if !canName || h.successor == "" || d.env.Knob(knobHandOverBlindly) {
		d.log.TransferLeadership()
		return
	}
	log.TransferLeadershipTo(h.successor)
}

// chooseSuccessor returns the server to ask next, and records that. It returns "" if none is in touch.
func (d *Dispatcher) chooseSuccessor() string {
	servers := d.followersInTouch()
	if len(servers) == 0 {
		return ""
	}
	h := &d.handovers
	best := slices.MinFunc(servers, func(a, b *member) int {
		return cmp.Or(
			cmp.Compare(a.askedToLead, b.askedToLead),
			cmp.Compare(d.workersReachedBy(b), d.workersReachedBy(a)),
			cmp.Compare(d.handicap(a), d.handicap(b)),
		)
	})
	if h.chosen == nil {
		h.chosen = make(map[string]int)
	}
	h.chosen[best.name]++
	best.askedToLead++
	return best.name
}

// slowHandicap is how many handovers in vain make a prompt server no more promising than a slow one.
const slowHandicap = 3

// handicap measures what speaks against a server as the successor. It grows with each handover to that server, so that
// every other gets its turn in the end.
func (d *Dispatcher) handicap(m *member) int {
	n := d.handovers.chosen[m.name]
	if m.name == d.prevLeader {
		n++
	}
	if m.lags || d.behindPoorLink(m) {
		n += slowHandicap
	}
	return n
}

// followersInTouch returns the other voters that are in touch, by name, beginning after this one. Leaders that each
// choose the first of them form a ring.
func (d *Dispatcher) followersInTouch() []*member {
	var before, after []*member
	for _, name := range slices.Sorted(slices.Values(d.log.Servers())) {
		switch m := d.members[name]; {
		case m == nil || !d.inTouch(m):
		case name < d.env.Self():
			before = append(before, m)
		case name > d.env.Self():
			after = append(after, m)
		}
	}
	return append(after, before...)
}

// checkRoutes has each follower try to reach a sample of some workers.
func (d *Dispatcher) checkRoutes(workers []string) {
	n := min(len(workers), checkedWorkers)
	for _, server := range d.followersInTouch() {
		for i := range n {
			worker := workers[i*len(workers)/n]
			d.env.Send(Address{Member: server.name, Actor: RosterName}, &orrerypb.CheckRoute{
				Term: d.term, Leader: d.env.Self(), Server: server.name, Worker: worker,
			})
		}
	}
}

// routeChecked records that a server and a worker reach each other.
func (d *Dispatcher) routeChecked(c *orrerypb.CheckRoute) {
	m := d.members[c.GetServer()]
	if m == nil {
		return
	}
	if m.reached == nil {
		m.reached = make(map[string]time.Duration)
	}
	m.reached[c.GetWorker()] = d.env.Boot()
}

// workersReachedBy returns how many of the checked workers a server has recently reached.
func (d *Dispatcher) workersReachedBy(m *member) (n int) {
	for _, at := range m.reached {
		if d.env.Boot()-at < silentBeats*d.config.HeartbeatEvery {
			n++
		}
	}
	return n
}
