// Package gossip is a model of serf. Members find, ping and suspect each other, refute suspicions, and exchange
// updates over packets that may be lost. It follows SWIM (Das, Gupta, Motivala, 2002): each member sends one ping per
// round, whatever the size of the cluster, and updates piggyback on the pings.
//
// As actors.Membership allows, it may report a dead member as alive for a few seconds, or a live one as suspect or
// failed. It may report different things in different orders to different members, repeat an old update after a newer
// one, drop tags for a while, or report a member's new incarnation without having reported its failure. Most of this
// follows from lost packets. The rest is injected at random.
//
// Wrong information never persists between members that can reach each other. After a partition heals, they agree
// within about 15 s; see [Config.Reconnect].
package gossip

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
)

// Host is the part of the member and the world that a node uses.
type Host interface {
	Now() time.Duration
	After(d time.Duration, f func()) (stop func()) // never calls f after a crash
	Send(to string, packet []byte)                 // may be lost, late, duplicated or reordered
	Changed(m actors.Member)                       // notifies the member's Roster
}

// Config holds the identity and the timing of a node. A zero duration selects the default.
type Config struct {
	Self        string
	Incarnation uint64 // of the agent
	Server      bool
	Tags        map[string]string
	Join        []string // members to contact first; the node's own name is ignored

	ProbeEvery   time.Duration // interval between pings; 0 is 1 s, memberlist's default on a LAN
	ProbeTimeout time.Duration // time until indirect pings; 0 is 500 ms

	// Time to refute, in a cluster of up to 7; 0 is 3 s, so a failure is known within about 5 s.
	Suspicion time.Duration

	SyncEvery time.Duration // interval between full exchanges with one member; 0 is 30 s
	Reconnect time.Duration // interval between attempts to reach lost members; 0 is 5 s
}

func (c Config) withDefaults() Config {
	for _, f := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&c.ProbeEvery, time.Second}, {&c.ProbeTimeout, 500 * time.Millisecond}, {&c.Suspicion, 3 * time.Second},
		{&c.SyncEvery, 30 * time.Second}, {&c.Reconnect, 5 * time.Second},
	} {
		if *f.field == 0 {
			*f.field = f.value
		}
	}
	return c
}

// fanout is how many members are contacted at a time for an indirect ping, a join or a reconnect. It is rare for all
// of these packets to be lost.
const fanout = 3

// peer is what this node knows about a member; see apply.
type peer struct {
	update
	encoded       []byte // the encoded update
	stopSuspicion func()
}

// Node is the gossip of one run of an agent. Create it with New and call Start. It
// implements actors.Membership.
type Node struct {
	host    Host
	chance  *rand.Rand
	config  Config
	peers   map[string]*peer // including itself
	names   []string         // of peers, sorted
	rumors  []rumor
	seq     uint64
	pinging map[uint64]*pendingPing // in progress, by sequence number
	asked   map[uint64]requester    // pings sent for others
	round   []string                // members to ping next, in a new random order each round
	lost    []string                // lost members to try next, in a new random order each time through
	joined  bool                    // a full exchange has taken place
	gone    bool                    // Leave was called
}

var _ actors.Membership = (*Node)(nil)

// New returns a node that knows only itself and sends nothing yet.
func New(host Host, chance *rand.Rand, config Config) *Node {
	n := &Node{
		host: host, chance: chance, config: config.withDefaults(),
		peers: map[string]*peer{}, pinging: map[uint64]*pendingPing{}, asked: map[uint64]requester{},
	}
	// Answers to the previous run must not match pings of this one.
	n.seq = netsim.Below(chance, 1<<32)
	n.apply(update{Member: actors.Member{
		Name: config.Self, Incarnation: config.Incarnation, Server: config.Server, Tags: ownTags(config.Tags),
	}, version: 1})
	return n
}

// ownTags returns a non-nil copy of tags, as nil means forgotten tags.
func ownTags(tags map[string]string) map[string]string {
	if len(tags) == 0 {
		return noTags
	}
	return maps.Clone(tags)
}

// Start contacts some members of Join and starts pinging.
func (n *Node) Start() {
	n.host.Changed(n.self().Member)
	n.join()
	n.every(n.config.ProbeEvery, n.pingNext)
	n.every(n.config.Reconnect, n.reconnect)
	n.syncNext(min(n.config.ProbeEvery, n.config.SyncEvery))
}

// after calls f after d, unless the member has left.
func (n *Node) after(d time.Duration, f func()) (stop func()) {
	return n.host.After(d, func() {
		if !n.gone {
			f()
		}
	})
}

// jitter returns a duration near d, so that members do not act in lockstep.
func (n *Node) jitter(d time.Duration) time.Duration {
	return netsim.Between(n.chance, d*9/10, d*11/10)
}

// every calls f repeatedly.
func (n *Node) every(d time.Duration, f func()) {
	n.after(n.jitter(d), func() {
		f()
		n.every(d, f)
	})
}

func (n *Node) self() *peer { return n.peers[n.config.Self] }

// Members returns all known members, by name. Their tags must not be changed.
func (n *Node) Members() []actors.Member {
	all := make([]actors.Member, len(n.names))
	for i, name := range n.names {
		all[i] = n.peers[name].Member
	}
	return all
}

// Len returns the number of known members, including itself.
func (n *Node) Len() int { return len(n.names) }

// SetTags changes the member's own tags.
func (n *Node) SetTags(tags map[string]string) {
	if own := n.self().update; !n.gone && !maps.Equal(own.Tags, tags) {
		own.Tags = ownTags(tags)
		own.version++
		n.apply(own)
	}
}

// Leave announces to some of the others that the member leaves, and sends nothing
// afterwards. If all of these packets are lost, the others will find it failed.
func (n *Node) Leave() {
	if n.gone {
		return
	}
	own := n.self().update
	own.Status = placement.MemberLeft
	own.version++
	n.apply(own)
	for _, name := range n.sample(n.others(placement.MemberAlive), fanout) {
		n.sync(name, all)
	}
	n.gone = true
}

// Receive handles a packet. It drops invalid ones.
func (n *Node) Receive(from string, bytes []byte) {
	p, err := decode(bytes)
	if err != nil || n.gone {
		return
	}
	for _, s := range p.updates {
		n.merge(s, p.kind)
	}
	n.answer(from, p)
}

// ReceiveOfNamesake handles a packet from a node that uses another member's name. That node gets the member list in
// response, but its updates are ignored.
func (n *Node) ReceiveOfNamesake(from string, bytes []byte) {
	if p, err := decode(bytes); err == nil && !n.gone && p.kind == pushPull {
		n.answer(from, p)
	}
}

// NameIsFree reports whether this node considers a member failed or left, and would accept another machine
// under its name.
func (n *Node) NameIsFree(name string) bool {
	p, ok := n.peers[name]
	return ok && p.Status >= placement.MemberFailed
}

// answer responds to a packet.
func (n *Node) answer(from string, p packet) {
	switch p.kind {
	case ping:
		n.send(from, packet{kind: pong, seq: p.seq, target: n.config.Self})
	case pingReq:
		n.pingOnBehalf(requester{from, p.seq}, p.target)
	case pong:
		n.answered(p)
	case pushPull:
		n.sync(from, all)
	case all:
		n.joined = true
	}
}

// others lists the other members with a status, by name.
func (n *Node) others(status placement.MemberStatus) []string {
	var list []string
	for _, name := range n.names {
		if name != n.config.Self && n.peers[name].Status == status {
			list = append(list, name)
		}
	}
	return list
}

// sample returns up to k random names. It reorders names.
func (n *Node) sample(names []string, k int) []string {
	k = min(k, len(names))
	for i := range k {
		j := i + int(netsim.Below(n.chance, uint64(len(names)-i)))
		names[i], names[j] = names[j], names[i]
	}
	return names[:k]
}
