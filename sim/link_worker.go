package sim

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The times of a real worker.
const (
	dialTimeout = 8 * time.Second
	minRedial   = 100 * time.Millisecond // it doubles with each failure
	maxRedial   = 2 * time.Second
)

// workerLinks keeps a link from a remote worker to each server. It takes the place of gossip.
type workerLinks struct {
	links
	redial  map[string]time.Duration // the latest delay, by server
	liar    liar
	machine *modelMachine
	leader  string // the server that has granted the latest lease
	exit    func() // set while an ephemeral worker stops
}

func newWorkerLinks(agent *modelAgent) *workerLinks {
	ls := &workerLinks{redial: map[string]time.Duration{}, machine: agent.member.machine.(*modelMachine)}
	ls.links, ls.liar = links{agent, ls, map[string]*link{}}, liar{workerLinks: ls, member: agent.member}
	return ls
}

// SetTags and Leave implement [actors.Membership]. Tags travel with each dial, and a remote worker leaves only
// by giving up its key.
func (*workerLinks) SetTags(map[string]string) {}
func (*workerLinks) Leave()                    {}

func (ls *workerLinks) start() {
	w := ls.agent.member.world
	for _, server := range w.members[:w.scenario.Members.Servers] {
		ls.dial(server.name)
	}
}

func (ls *workerLinks) dial(server string) {
	m := ls.agent.member
	m.world.connections++
	l := &link{id: m.world.connections, peer: server}
	hello := greeting{
		Name:        m.identity(),
		Incarnation: ls.agent.incarnation,
		Tags:        ls.liar.tags(),
		KeyHash:     ls.machine.dir.keyHash[:],
		Token:       m.remote.token,
		Origin:      ls.origin(),
		Linked:      slices.ContainsFunc(ls.all(), func(l *link) bool { return l.incarnation != 0 }),
	}
	ls.open(l)
	ls.send(l, linkDial, "link dial", hello.encode())
	ls.agent.lane.after(dialTimeout, func() {
		if ls.byPeer[server] == l && l.incarnation == 0 {
			ls.close(l, "no answer")
		}
	})
}

func (ls *workerLinks) greeted(server string, _ uint64, g greeting) {
	if g.Refusal != nil {
		ls.refused(*g.Refusal)
		return
	}
	l, self := ls.byPeer[server], ls.agent.gossipMember()
	l.incarnation = g.Incarnation
	l.admission = g.Admission
	ls.machine.dir.accepted = true
	self.Tags = g.Tags
	delete(ls.redial, server)
	ls.agent.host.post(actors.RosterName, actors.MemberChanged{Member: self})
	ls.report(l, placement.MemberAlive)
}

func (ls *workerLinks) closed(l *link) {
	if l.incarnation != 0 {
		ls.report(l, placement.MemberFailed)
	}
	delay := min(max(2*ls.redial[l.peer], minRedial), maxRedial)
	ls.redial[l.peer] = delay
	ls.agent.lane.after(netsim.Between(ls.agent.member.chance, delay/2, delay), func() { ls.dial(l.peer) })
}

func (ls *workerLinks) report(l *link, status placement.MemberStatus) {
	server := actors.Member{
		Name:        l.peer,
		Incarnation: l.incarnation,
		Status:      status,
		Server:      true,
		Tags:        map[string]string{},
	}
	ls.agent.host.post(actors.RosterName, actors.MemberChanged{Member: server})
}

func (ls *workerLinks) received(l *link, kind byte, body []byte) {
	switch kind {
	case linkProbe:
		ls.send(l, linkAnswer, "link answer", nil)
	case linkEnvelope:
		envelope, msg, err := wire.DecodeEnvelope(body)
		if err != nil {
			return
		}
		if _, granted := msg.(*orrerypb.HeartbeatGranted); granted {
			ls.leader = l.peer
			ls.machine.dir.moved = false
		}
		ls.agent.host.post(envelope.GetToActor(), msg)
	}
}

// deliver sends a message to a server, if that link is up.
func (ls *workerLinks) deliver(to actors.Address, msg proto.Message) {
	if l := ls.byPeer[to.Member]; l != nil && l.incarnation != 0 {
		ls.send(l, linkEnvelope, ls.agent.member.world.trace.nameOf(msg), ls.agent.envelope(to, msg))
	}
}

// DropLinks implements [NAT].
func (m *modelMachine) DropLinks() {
	if m.agent != nil {
		for _, l := range m.agent.links.byPeer {
			l.forgotten = true
		}
	}
}
