package actors

import (
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A member that is not a server reads from the servers in rotation. Gossip takes seconds to notice a dead one, and
// never notices one that only this member cannot reach. So a server that has failed a read is passed over until it
// answers one. Now and then it gets a copy of a read, for which no client waits.
//
//	in rotation ──a read is sent again──▶ passed over ──it answers, or gossip reports it──▶ in rotation

// testReaderEvery is how often a server that is passed over gets such a copy: it has given up the last one by then.
const testReaderEvery = requestDeadline

// readServer is a server that gossip considers alive.
type readServer struct {
	name    string
	awaited uint64       // the ref of the read that it must answer; 0: it is in rotation
	since   actor.Uptime // when awaited was set
}

// setReader adds a server to the rotation, or removes a member from it.
func (g *Gateway) setReader(name string, serves bool) {
	g.readers = slices.DeleteFunc(g.readers, func(s readServer) bool { return s.name == name })
	if serves {
		g.readers = append(g.readers, readServer{name: name})
		slices.SortFunc(g.readers, func(a, b readServer) int { return strings.Compare(a.name, b.name) })
	}
}

// forwardRead sends a read to the next server.
func (g *Gateway) forwardRead(r *clientRequest) {
	if len(r.sentTo) > 0 {
		g.passOver(r.sentTo[len(r.sentTo)-1])
	}
	g.forward(r, g.nextReader())
	for i := range g.readers {
		if s := &g.readers[i]; s.awaited != 0 && actor.UptimeOf(g.env).Sub(s.since) >= testReaderEvery {
			s.awaited = g.nextID()
			s.since = actor.UptimeOf(g.env)
			g.sendRequest(r, s.name, s.awaited)
		}
	}
}

// passOver takes the server out of the rotation that has refused a read, or has not answered it in time.
func (g *Gateway) passOver(sent origin) {
	for i := range g.readers {
		if s := &g.readers[i]; s.name == sent.to.Member && s.awaited == 0 {
			s.awaited = sent.id
			s.since = actor.UptimeOf(g.env)
		}
	}
}

// readerAnswered puts a server back into the rotation if a reply is the one that it owes.
func (g *Gateway) readerAnswered(m *orrerypb.ClientReply) {
	if check.Code(m.GetResponse().GetAnswer().GetCode()) == check.Unavailable {
		return
	}
	for i := range g.readers {
		if s := &g.readers[i]; s.awaited == m.GetId() {
			s.awaited = 0
		}
	}
}

// nextReader picks the next server to read from. Once all are passed over, all get another chance.
func (g *Gateway) nextReader() string {
	if len(g.readers) == 0 {
		return g.leader.Leader
	}
	if !slices.ContainsFunc(g.readers, func(s readServer) bool { return s.awaited == 0 }) {
		for i := range g.readers {
			g.readers[i].awaited = 0
		}
	}
	for {
		g.nextRead++
		if s := g.readers[g.nextRead%len(g.readers)]; s.awaited == 0 {
			return s.name
		}
	}
}
