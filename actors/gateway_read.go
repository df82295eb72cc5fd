package actors

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// quorumChecks shares quorum checks among consistent reads. Reads that arrive during a check
// wait for the next one, as a check must begin after the read arrived.
type quorumChecks struct {
	begun   uint64 // the latest check
	pending bool
	waiting []*checkedRead // in the order of arrival
}

// checkedRead waits for a check numbered n or higher.
type checkedRead struct {
	request *clientRequest
	n       uint64
}

// stop ends the checks of a leadership. Their answers are ignored.
func (q *quorumChecks) stop() {
	q.pending = false
	q.waiting = nil
}

func (q *quorumChecks) forget(r *clientRequest) {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *checkedRead) bool { return c.request == r })
}

// Withdraw says that the caller of an Ask has gone. A read ends without an answer, unless that is on its way. A write
// is not affected.
type Withdraw struct {
	ReplyTo string
	Ref     uint64
}

// withdraw ends a read here, and at the members that it was forwarded to. If that message is lost, or they run an older
// release, it ends there at its deadline.
func (g *Gateway) withdraw(from origin) {
	for _, r := range g.open { // in any order, as at most one matches
		if r.origin != from || r.kind == requestWrite {
			continue
		}
		for _, sent := range r.sentTo {
			if g.refs[sent.id] != nil {
				g.env.Send(sent.to, &orrerypb.ClientRequest{
					Id:          g.nextID(),
					Member:      g.env.Self(),
					Incarnation: g.env.Incarnation(),
					Withdraws:   sent.id,
				})
			}
		}
		g.drop(r)
	}
}

// readState queries the local state, unless the Store is still at work on this request.
func (g *Gateway) readState(r *clientRequest) {
	if !g.isReading(r) {
		r.reading = g.newRef(r)
		g.env.Send(Address{Actor: StoreName}, Read{ReplyTo: GatewayName, Ref: r.reading, Request: r.body})
	}
}

func (g *Gateway) isReading(r *clientRequest) bool { return g.refs[r.reading] != nil }

func (g *Gateway) readDone(m ReadDone) {
	r := g.takeRef(m.Ref)
	if r == nil {
		return
	}
	response := m.Response
	if response.GetLeader() == "" {
		response.Leader = g.leader.Leader
	}
	g.finish(r, response)
}

// verifyRead makes a consistent read wait for a quorum check. If it has waited too long, it starts
// another check.
func (g *Gateway) verifyRead(r *clientRequest) {
	if g.env.Knob(KnobReadWithoutQuorum) {
		g.readState(r)
		return
	}
	q := &g.checks
	if i := slices.IndexFunc(q.waiting, func(c *checkedRead) bool { return c.request == r }); i >= 0 {
		g.env.Emit(ProbeReadCheckOverdue)
		q.pending = false
	} else {
		q.waiting = append(q.waiting, &checkedRead{r, q.begun + 1})
	}
	g.retryAfter(r, resendAfter)
	g.beginCheck()
}

func (g *Gateway) beginCheck() {
	q := &g.checks
	if q.pending || len(q.waiting) == 0 {
		return
	}
	q.begun++
	q.pending = true
	g.log.Verify(store.VerifySeq(store.VerifierGateway, q.begun), g.term)
}

// verified handles the result of a check, for all reads that arrived before it began.
func (g *Gateway) verified(m store.Verified) {
	q := &g.checks
	var answered, waiting []*checkedRead
	for _, c := range q.waiting {
		if store.VerifySeq(store.VerifierGateway, c.n) <= m.Seq {
			answered = append(answered, c)
		} else {
			waiting = append(waiting, c)
		}
	}
	q.waiting = waiting
	if m.Seq == store.VerifySeq(store.VerifierGateway, q.begun) {
		q.pending = false
	}
	for _, c := range answered {
		if m.OK {
			g.readState(c.request)
		} else {
			g.env.Emit(ProbeReadUnverified)
			c.request.refusal = refusal(check.Unavailable, "%s could not make sure that it leads", g.env.Self())
			g.retryAfter(c.request, retryRefusedAfter)
		}
	}
	g.beginCheck()
}

// leaderChanged handles a change of the leader. Requests that wait for a leader, or were sent to another
// one, are sent to it.
func (g *Gateway) leaderChanged(m LeaderHeard) {
	g.leader = m
	if g.term == 0 {
		g.routeAll()
	}
}

func (g *Gateway) lead(m LeadershipGained) {
	g.clock = actor.NewLeaderClock(g.env, m)
	g.term = m.Term
	g.queues = writeQueues{}
	g.routeAll()
}

// stepDown leaves pending proposals to the Proposer, which reports their outcome.
func (g *Gateway) stepDown(term uint64) {
	if term != g.term {
		return
	}
	g.term = 0
	g.queues = nil
	g.checks.stop()
	g.routeAll()
}

// routeAll routes all requests that wait for a leader.
func (g *Gateway) routeAll() {
	for _, key := range slices.Sorted(maps.Keys(g.open)) {
		if r := g.open[key]; r.kind != requestRead && !r.proposed {
			g.route(r)
		}
	}
}

// memberChanged updates the names in use, and the servers that an agent reads from.
func (g *Gateway) memberChanged(m Member) {
	if claimOf(m).BarsWorkers() {
		g.names[m.Name] = true
	} else {
		delete(g.names, m.Name)
	}
	g.setReader(m.Name, m.Server && m.Status == placement.MemberAlive)
}
