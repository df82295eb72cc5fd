package gossip

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/netsim"
)

// pendingPing is a ping that has not been answered. The target is pinged directly, then indirectly, and suspected
// before the next round starts.
type pendingPing struct {
	target string
	stop   func() // cancels the next step
}

// requester is the member that asked for an indirect ping and gets its answer.
type requester struct {
	name string
	seq  uint64
}

// pingNext pings the next member of the round.
func (n *Node) pingNext() {
	name, ok := n.next()
	if !ok {
		return
	}
	n.seq++
	seq, p := n.seq, &pendingPing{target: name}
	n.pinging[seq] = p
	n.send(name, packet{kind: ping, seq: seq})
	p.stop = n.after(n.config.ProbeTimeout, func() { n.pingIndirectly(seq, p) })
}

// next returns the next member to ping. Each member that seems present is pinged once per round.
func (n *Node) next() (string, bool) {
	for range 2 {
		for len(n.round) > 0 {
			name := n.round[0]
			n.round = n.round[1:]
			if p := n.peers[name]; p.Status <= placement.MemberSuspect {
				return name, true
			}
		}
		n.round = n.sample(slices.Concat(n.others(placement.MemberAlive), n.others(placement.MemberSuspect)), len(n.peers))
	}
	return "", false
}

// enroll adds a member that has returned at a random position of the current round.
func (n *Node) enroll(name string) {
	if name != n.config.Self && !slices.Contains(n.round, name) {
		at := int(netsim.Below(n.chance, uint64(len(n.round)+1)))
		n.round = slices.Insert(n.round, at, name)
	}
}

// pingIndirectly asks some other members to ping one that has not answered.
func (n *Node) pingIndirectly(seq uint64, p *pendingPing) {
	others := slices.DeleteFunc(n.others(placement.MemberAlive), func(name string) bool { return name == p.target })
	for _, name := range n.sample(others, fanout) {
		n.send(name, packet{kind: pingReq, seq: seq, target: p.target})
	}
	p.stop = n.after(n.config.ProbeEvery*9/10-n.config.ProbeTimeout, func() { n.suspect(seq, p) })
}

// suspect suspects a member that no ping has reached, and notifies it so that it can refute.
func (n *Node) suspect(seq uint64, p *pendingPing) {
	delete(n.pinging, seq)
	known := n.peers[p.target].update
	if known.Status == placement.MemberAlive {
		known.Status = placement.MemberSuspect
		n.apply(known)
		n.send(p.target, packet{kind: ping, seq: seq})
	}
}

// pingOnBehalf pings a member for another one.
func (n *Node) pingOnBehalf(from requester, target string) {
	if p, ok := n.peers[target]; !ok || p == n.self() {
		return
	}
	n.seq++
	seq := n.seq
	n.asked[seq] = from
	n.send(target, packet{kind: ping, seq: seq})
	n.after(n.config.ProbeEvery, func() { delete(n.asked, seq) })
}

// answered handles the answer to a ping, or passes it on to the member that requested the ping.
func (n *Node) answered(answer packet) {
	if p, ok := n.pinging[answer.seq]; ok && p.target == answer.target {
		delete(n.pinging, answer.seq)
		p.stop()
	}
	if a, ok := n.asked[answer.seq]; ok {
		delete(n.asked, answer.seq)
		n.send(a.name, packet{kind: pong, seq: a.seq, target: answer.target})
	}
}

// send sends a packet with as many updates as fit.
func (n *Node) send(to string, p packet) {
	n.host.Send(to, n.piggyback(p.header(), to))
}

// An update is a statement about a member. version counts the member's statements about itself in one incarnation. A
// member refutes what others say about it with a higher version.
type update struct {
	actors.Member
	version uint64
}

// supersedes reports whether n replaces known: it has a newer incarnation, or a later version, or the same version
// and a worse status.
func (n update) supersedes(known update) bool {
	return cmp.Or(
		cmp.Compare(n.Incarnation, known.Incarnation),
		cmp.Compare(n.version, known.version),
		cmp.Compare(n.Status, known.Status),
	) > 0
}

// merge processes an update from another node.
//
// The node never accepts updates about itself. It refutes wrong ones about its current incarnation with a higher
// version. It ignores those about another incarnation of its name; the older agent finds out because it gets no
// answers.
//
// The sender of a full member list may just be coming out of a partition. Members that it calls failed, but that are
// alive here, become suspect first, so that they can refute.
func (n *Node) merge(s update, in kind) {
	if s.Name == n.config.Self {
		if own := n.self().update; s.Incarnation == own.Incarnation && s.supersedes(own) {
			own.version = s.version + 1
			n.apply(own)
		}
		return
	}
	known, ok := n.peers[s.Name]
	if ok && !s.supersedes(known.update) {
		return
	}
	if ok && known.Status == placement.MemberAlive && s.Status == placement.MemberFailed && in >= pushPull {
		s.Status = placement.MemberSuspect
	}
	n.apply(s)
}

// apply stores an update that supersedes the known state, spreads it, and notifies the Roster of changes.
//
//	       ping not answered              not refuted in time
//	alive ────────────────────▶ suspect ──────────────────────▶ failed
//	  ▲                            │                              │
//	  ├────────── refuted ─────────┴──────────────────────────────┤
//	  │                                                           │
//	  └──── new incarnation ──── left ◀──── Leave, from any ──────┘
//
// These transitions apply to the node's own findings and to received updates alike. Refuting and leaving are higher
// versions from the member itself; a node that considers it suspect or failed says so in every packet to it. A new
// incarnation leads from any state to the one it is announced in, and the first update about a member may have any
// state. Within one incarnation, nothing follows left.
func (n *Node) apply(s update) {
	p, ok := n.peers[s.Name]
	if !ok {
		p = &peer{stopSuspicion: func() {}}
		n.peers[s.Name] = p
		at, _ := slices.BinarySearch(n.names, s.Name)
		n.names = slices.Insert(n.names, at, s.Name)
	}
	previous := p.update
	p.update, p.encoded = s, s.append(nil)
	p.stopSuspicion()
	p.stopSuspicion = func() {}
	n.spread(s.Name)
	switch s.Status {
	case placement.MemberSuspect:
		n.startSuspicion(p)
	case placement.MemberAlive:
		n.enroll(s.Name)
	}
	if (ok && !previous.sameMember(s)) || (!ok && s.Name != n.config.Self) {
		// Start has already reported the node itself.
		n.notify(previous.Member, s.Member)
	}
}

func (n update) sameMember(o update) bool {
	return n.Incarnation == o.Incarnation && n.Status == o.Status && n.Server == o.Server && maps.Equal(n.Tags, o.Tags)
}

// startSuspicion declares a suspect failed unless it refutes in time. The time grows with the cluster, because
// updates then take longer to spread.
func (n *Node) startSuspicion(p *peer) {
	timeout := max(n.config.Suspicion, n.config.Suspicion*time.Duration(bits.Len(uint(len(n.peers))))/3)
	p.stopSuspicion = n.after(timeout, func() {
		failed := p.update
		failed.Status = placement.MemberFailed
		n.apply(failed)
	})
}

// Occasionally the Roster gets a misleading notification, which an adapter to the real serf could produce but lost
// packets do not. Each kind affects one change in twenty. The correct state follows within glitchFor.
const (
	glitchPPM = 50_000
	glitchFor = 2 * time.Second
)

// notify reports a change to the Roster. It may first report the member without its operator's tags, or repeat the
// previous state after the new one.
func (n *Node) notify(previous, now actors.Member) {
	forgets, stale := netsim.PPM(n.chance, glitchPPM), netsim.PPM(n.chance, glitchPPM)
	first, second := netsim.Between(n.chance, 0, glitchFor/2), netsim.Between(n.chance, 0, glitchFor/2)
	if now.Name == n.config.Self || previous.Name == "" {
		stale = false
	}
	if forgets {
		now.Tags = nil
		now.Server = false
		if server, ok := n.peers[now.Name].Tags["server"]; ok {
			now.Tags = map[string]string{"server": server}
		}
	}
	n.host.Changed(now)
	if stale {
		n.after(first, func() { n.host.Changed(previous) })
	}
	if forgets || stale {
		n.after(first+second, func() { n.host.Changed(n.peers[now.Name].Member) })
	}
}

// rumor is an update to piggyback on the next packets.
type rumor struct {
	name string
	left int // remaining transmissions
}

// spread queues the update about name for enough packets to reach all members with high probability: a small multiple
// of the logarithm of the cluster's size.
func (n *Node) spread(name string) {
	n.rumors = slices.DeleteFunc(n.rumors, func(r rumor) bool { return r.name == name })
	n.rumors = append(n.rumors, rumor{name, 3 * bits.Len(uint(len(n.peers)))})
}

// piggyback appends as many updates as fit to a packet: first the one about the receiver, if it should refute that,
// then those sent least often.
func (n *Node) piggyback(packet []byte, to string) []byte {
	if p, ok := n.peers[to]; ok && (p.Status == placement.MemberSuspect || p.Status == placement.MemberFailed) {
		packet = append(packet, p.encoded...)
	}
	slices.SortStableFunc(n.rumors, func(a, b rumor) int { return b.left - a.left })
	added, expired := 0, false
	for i := range n.rumors {
		r := &n.rumors[i]
		encoded := n.peers[r.name].encoded
		if added > 0 && len(packet)+len(encoded) > maxPacket {
			break
		}
		packet = append(packet, encoded...)
		r.left--
		added, expired = added+1, expired || r.left == 0
	}
	if expired {
		n.rumors = slices.DeleteFunc(n.rumors, func(r rumor) bool { return r.left == 0 })
	}
	return packet
}

// join contacts members of Join until one has answered.
func (n *Node) join() {
	if n.joined {
		return
	}
	names := slices.DeleteFunc(slices.Clone(n.config.Join), func(name string) bool { return name == n.config.Self })
	if len(names) == 0 {
		return
	}
	for _, name := range n.sample(names, fanout) {
		n.sync(name, pushPull)
	}
	n.after(n.config.ProbeEvery, n.join)
}

// syncNext does a full exchange with one member after d, and the next one after twice that
// time, up to SyncEvery. New nodes know the least, so they start often.
func (n *Node) syncNext(d time.Duration) {
	n.after(n.jitter(d), func() {
		for _, name := range n.sample(n.others(placement.MemberAlive), 1) {
			n.sync(name, pushPull)
		}
		n.syncNext(min(2*d, n.config.SyncEvery))
	})
}

// reconnect tries to reach lost members, some at a time in rotation: failed ones, since the
// network may have healed, and members of Join that were never heard from, since it may
// have been broken from the start.
func (n *Node) reconnect() {
	if len(n.lost) == 0 {
		n.lost = n.lostMembers()
	}
	for tries := fanout; tries > 0 && len(n.lost) > 0; {
		name := n.lost[0]
		n.lost = n.lost[1:]
		if p, ok := n.peers[name]; !ok || p.Status == placement.MemberFailed {
			n.sync(name, pushPull)
			tries--
		}
	}
}

// lostMembers returns the lost members in random order.
func (n *Node) lostMembers() []string {
	lost := n.others(placement.MemberFailed)
	for _, name := range n.config.Join {
		if n.peers[name] == nil && !slices.Contains(lost, name) {
			lost = append(lost, name)
		}
	}
	return n.sample(lost, len(lost))
}

// sync sends everything the node knows to a member, in as many packets as needed. The
// first may ask for the same in return.
func (n *Node) sync(to string, first kind) {
	b := packet{kind: first}.header()
	for _, name := range n.names {
		encoded := n.peers[name].encoded
		if len(b)+len(encoded) > maxSync {
			n.host.Send(to, b)
			b = packet{kind: all}.header()
		}
		b = append(b, encoded...)
	}
	n.host.Send(to, b)
}
