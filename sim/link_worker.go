package sim

import (
	"crypto/sha256"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
	wire "github.com/orrery-scheduler/orrery/proto"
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
	redial map[string]time.Duration // the latest delay, by server
	liar   liar
}

func newWorkerLinks(agent *modelAgent) *workerLinks {
	ls := &workerLinks{redial: map[string]time.Duration{}}
	ls.links, ls.liar = links{agent, ls, map[string]*link{}}, liar{workerLinks: ls, member: agent.member}
	return ls
}

// SetTags and Leave implement [actors.Membership]. Tags travel with each dial, and only an admin removes
// a remote worker.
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
	key := sha256.Sum256(fmt.Appendf(nil, "%s/%d", m.name, m.replacements))
	hello := greeting{
		Name:        m.identity(),
		Incarnation: ls.agent.incarnation,
		Tags:        ls.liar.tags(),
		KeyHash:     key[:],
		Token:       m.remote.token,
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
	l, self := ls.byPeer[server], ls.agent.gossipMember()
	l.incarnation = g.Incarnation
	self.Tags = g.Tags
	delete(ls.redial, server)
	ls.agent.host.post(actors.RosterName, actors.MemberChanged{Member: self})
	ls.report(l, actors.MemberAlive)
}

func (ls *workerLinks) closed(l *link) {
	if l.incarnation != 0 {
		ls.report(l, actors.MemberFailed)
	}
	delay := min(max(2*ls.redial[l.peer], minRedial), maxRedial)
	ls.redial[l.peer] = delay
	ls.agent.lane.after(netsim.Between(ls.agent.member.chance, delay/2, delay), func() { ls.dial(l.peer) })
}

func (ls *workerLinks) report(l *link, status actors.MemberStatus) {
	server := actors.Member{
		Name:        l.peer,
		Incarnation: l.incarnation,
		Status:      status,
		Server:      true,
		Tags:        map[string]string{},
	}
	ls.agent.host.post(actors.RosterName, actors.MemberChanged{Member: server})
}

func (ls *workerLinks) received(_ *link, body []byte) {
	if envelope, msg, err := wire.DecodeEnvelope(body); err == nil {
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
