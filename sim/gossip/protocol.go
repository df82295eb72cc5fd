package gossip

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/netsim"
)

// pinged is a member that has not answered yet. It is pinged directly, then through others,
// and judged before the next round begins.
type pinged struct {
	target string
	stop   func() // cancels the next step
}

// asker is the member that requested a ping and gets its answer.
type asker struct {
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
	seq, p := n.seq, &pinged{target: name}
	n.pinging[seq] = p
	n.send(name, packet{kind: ping, seq: seq})
	p.stop = n.after(n.config.ProbeTimeout, func() { n.askOthers(seq, p) })
}

// next returns the next member to ping. Each member that seems present is pinged once per round.
func (n *Node) next() (string, bool) {
	for range 2 {
		for len(n.round) > 0 {
			name := n.round[0]
			n.round = n.round[1:]
			if p := n.peers[name]; p.Status <= actors.MemberSuspect {
				return name, true
			}
		}
		n.round = n.some(slices.Concat(n.others(actors.MemberAlive), n.others(actors.MemberSuspect)), len(n.peers))
	}
	return "", false
}

// enroll adds a member that has returned at a random position of the current round.
func (n *Node) enroll(name string) {
	if name != n.config.Self && !has(n.round, name) {
		at := int(netsim.Below(n.chance, uint64(len(n.round)+1)))
		n.round = slices.Insert(n.round, at, name)
	}
}

// askOthers asks some other members to ping one that has not answered.
func (n *Node) askOthers(seq uint64, p *pinged) {
	others := slices.DeleteFunc(n.others(actors.MemberAlive), func(name string) bool { return name == p.target })
	for _, name := range n.some(others, helpers) {
		n.send(name, packet{kind: pingFor, seq: seq, target: p.target})
	}
	p.stop = n.after(n.config.ProbeEvery*9/10-n.config.ProbeTimeout, func() { n.judge(seq, p) })
}

// judge suspects a member that nobody has reached, and informs it, as it may be alive.
func (n *Node) judge(seq uint64, p *pinged) {
	delete(n.pinging, seq)
	known := n.peers[p.target].news
	if known.Status == actors.MemberAlive {
		known.Status = actors.MemberSuspect
		n.learn(known)
		n.send(p.target, packet{kind: ping, seq: seq})
	}
}

// pingOnBehalf pings a member for another one.
func (n *Node) pingOnBehalf(who asker, target string) {
	if p, ok := n.peers[target]; !ok || p == n.self() {
		return
	}
	n.seq++
	seq := n.seq
	n.asked[seq] = who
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

// send sends a packet with as much news as fits.
func (n *Node) send(to string, p packet) {
	n.host.Send(to, n.ride(p.header(), to))
}

// news is a statement about a member. version counts the statements of the member about
// itself in one incarnation. It refutes others' statements with a higher one.
type news struct {
	actors.Member
	version uint64
}

// beats reports whether n replaces known: it has a newer incarnation, or a later version,
// or the same version and a worse status.
func (n news) beats(known news) bool {
	return cmp.Or(
		cmp.Compare(n.Incarnation, known.Incarnation),
		cmp.Compare(n.version, known.version),
		cmp.Compare(n.Status, known.Status),
	) > 0
}

// hear processes news from others.
//
// The node never accepts news about itself. It refutes wrong statements about its current
// incarnation with a higher version. It cannot judge news about another incarnation under
// its name; the older agent will find out because nobody answers it.
//
// A member that sends everything it knows may just be coming out of a partition. Members
// that it calls failed, but that are alive here, become suspect first, so that they can
// refute.
func (n *Node) hear(s news, in kind) {
	if s.Name == n.config.Self {
		if own := n.self().news; s.Incarnation == own.Incarnation && s.beats(own) {
			own.version = s.version + 1
			n.learn(own)
		}
		return
	}
	known, ok := n.peers[s.Name]
	if ok && !s.beats(known.news) {
		return
	}
	if ok && known.Status == actors.MemberAlive && s.Status == actors.MemberFailed && in >= allAndAsk {
		s.Status = actors.MemberSuspect
	}
	n.learn(s)
}

// learn stores news that are newer than what is known, passes them on, and informs the
// Roster of changes.
//
//	       ping not answered              not refuted in time
//	alive ────────────────────▶ suspect ──────────────────────▶ failed
//	  ▲                            │                              │
//	  ├────────── refuted ─────────┴──────────────────────────────┤
//	  │                                                           │
//	  └──── new incarnation ──── left ◀──── Leave, from any ──────┘
//
// These transitions apply to the node's own findings and to news alike. Refuting and
// leaving are higher versions from the member itself; whoever thinks it suspect or failed
// says so in every packet to it. A new incarnation leads from any state to the one it is
// announced in, and the first news about a member may have any state. Within one
// incarnation, nothing follows left.
func (n *Node) learn(s news) {
	p, ok := n.peers[s.Name]
	if !ok {
		p = &peer{stopSuspicion: func() {}}
		n.peers[s.Name] = p
		at, _ := slices.BinarySearch(n.names, s.Name)
		n.names = slices.Insert(n.names, at, s.Name)
	}
	former := p.news
	p.news, p.encoded = s, s.append(nil)
	p.stopSuspicion()
	p.stopSuspicion = func() {}
	n.spread(s.Name)
	switch s.Status {
	case actors.MemberSuspect:
		n.doubt(p)
	case actors.MemberAlive:
		n.enroll(s.Name)
	}
	if ok && !former.sameMember(s) || !ok && s.Name != n.config.Self { // Start has already reported the node itself
		n.tell(former.Member, s.Member)
	}
}

func (n news) sameMember(o news) bool {
	return n.Incarnation == o.Incarnation && n.Status == o.Status && n.Server == o.Server && maps.Equal(n.Tags, o.Tags)
}

// doubt declares a suspect failed unless it refutes in time. The time grows with the
// cluster, because news then take longer to travel.
func (n *Node) doubt(p *peer) {
	inTime := max(n.config.Suspicion, n.config.Suspicion*time.Duration(bits.Len(uint(len(n.peers))))/3)
	p.stopSuspicion = n.after(inTime, func() {
		failed := p.news
		failed.Status = actors.MemberFailed
		n.learn(failed)
	})
}

// Now and then the Roster is informed in an unusual way, which an adapter to the real serf could do but
// lost packets do not cause. Each kind affects one change in twenty. The correct news follow within
// untwist.
const (
	twistPPM = 50_000
	untwist  = 2 * time.Second
)

// tell informs the Roster of a change. It may first report the member without the tags that its operator
// gave it, or repeat the previous news after the new ones.
func (n *Node) tell(former, now actors.Member) {
	forgets, stale := netsim.PPM(n.chance, twistPPM), netsim.PPM(n.chance, twistPPM)
	first, second := netsim.Between(n.chance, 0, untwist/2), netsim.Between(n.chance, 0, untwist/2)
	if now.Name == n.config.Self || former.Name == "" {
		stale = false
	}
	if forgets {
		now.Tags, now.Server = nil, false
		if server, ok := n.peers[now.Name].Tags["server"]; ok {
			now.Tags = map[string]string{"server": server}
		}
	}
	n.host.Changed(now)
	if stale {
		n.after(first, func() { n.host.Changed(former) })
	}
	if forgets || stale {
		n.after(first+second, func() { n.host.Changed(n.peers[now.Name].Member) })
	}
}

// rumor is news to be passed on with the next packets.
type rumor struct {
	name string
	left int // remaining number of times
}

// spread adds the news about name to the next packets, as many as are needed to reach everybody with
// high probability: a few times the logarithm of the cluster's size.
func (n *Node) spread(name string) {
	n.rumors = slices.DeleteFunc(n.rumors, func(r rumor) bool { return r.name == name })
	n.rumors = append(n.rumors, rumor{name, 3 * bits.Len(uint(len(n.peers)))})
}

// ride appends as much news as fits to a packet: first what is thought of the receiver, if it should
// refute that, then the news sent least often.
func (n *Node) ride(packet []byte, to string) []byte {
	if p, ok := n.peers[to]; ok && (p.Status == actors.MemberSuspect || p.Status == actors.MemberFailed) {
		packet = append(packet, p.encoded...)
	}
	slices.SortStableFunc(n.rumors, func(a, b rumor) int { return b.left - a.left })
	rode, over := 0, false
	for i := range n.rumors {
		r := &n.rumors[i]
		news := n.peers[r.name].encoded
		if rode > 0 && len(packet)+len(news) > maxPacket {
			break
		}
		packet = append(packet, news...)
		r.left--
		rode, over = rode+1, over || r.left == 0
	}
	if over {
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
	for _, name := range n.some(names, helpers) {
		n.sync(name, allAndAsk)
	}
	n.after(n.config.ProbeEvery, n.join)
}

// syncNext does a full exchange with one member after d, and the next one after twice that
// time, up to SyncEvery. New nodes know the least, so they start often.
func (n *Node) syncNext(d time.Duration) {
	n.after(n.about(d), func() {
		for _, name := range n.some(n.others(actors.MemberAlive), 1) {
			n.sync(name, allAndAsk)
		}
		n.syncNext(min(2*d, n.config.SyncEvery))
	})
}

// reconnect tries to reach lost members, some at a time in turn: failed ones, since the
// network may have healed, and members of Join that were never heard from, since it may
// have been broken from the start.
func (n *Node) reconnect() {
	if len(n.lost) == 0 {
		n.lost = n.whoIsLost()
	}
	for tries := helpers; tries > 0 && len(n.lost) > 0; {
		name := n.lost[0]
		n.lost = n.lost[1:]
		if p, ok := n.peers[name]; !ok || p.Status == actors.MemberFailed {
			n.sync(name, allAndAsk)
			tries--
		}
	}
}

// whoIsLost returns the lost members in random order.
func (n *Node) whoIsLost() []string {
	lost := n.others(actors.MemberFailed)
	for _, name := range n.config.Join {
		if n.peers[name] == nil && !has(lost, name) {
			lost = append(lost, name)
		}
	}
	return n.some(lost, len(lost))
}

// sync sends everything the node knows to a member, in as many packets as needed. The
// first may ask for the same in return.
func (n *Node) sync(to string, first kind) {
	b := packet{kind: first}.header()
	for _, name := range n.names {
		news := n.peers[name].encoded
		if len(b)+len(news) > maxSync {
			n.host.Send(to, b)
			b = packet{kind: all}.header()
		}
		b = append(b, news...)
	}
	n.host.Send(to, b)
}
