package sim

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/netsim"
)

// A link is a connection that a remote worker has dialled to a server. This file has what both ends do alike;
// the other link_*.go have the rest. Frames may be lost or doubled, as between other members.
//
//	worker ──dial──▶ server ──accept──▶ up: envelopes and pings ──close, or silence──▶ the worker dials again

// A frame of a link is its kind, the number of the connection, and a payload.
const (
	linkDial     = 'D' // with a greeting
	linkAccept   = 'A' // with a greeting
	linkRefuse   = 'R' // with a greeting that has only a refusal
	linkProbe    = '?' // the worker answers at once
	linkAnswer   = '!'
	linkResign   = 'G' // the worker gives up its key
	linkEnvelope = 'E'
	linkPing     = 'P'
	linkClose    = 'C' // also the answer to a frame of an unknown connection

	linkHeader = 1 + 8
)

// The times of the real links.
const (
	pingEvery = 3 * time.Second
	deadAfter = 9 * time.Second
)

// greeting opens a link, as JSON.
type greeting struct {
	Name        string
	Incarnation uint64
	Tags        map[string]string // of the worker: in a dial its own, in the answer with those of its token
	KeyHash     []byte            // in a dial, as are the following
	Token       uint64            // its id
	Origin      lineage.Origin    `json:",omitzero"`
	Linked      bool              `json:",omitzero"` // to another server

	Admission uint64   `json:",omitzero"` // in the answer
	Refusal   *refusal `json:",omitzero"` // in place of all else
}

// refusal is an answer to a dial that ends the worker's agent.
type refusal struct {
	Released bool            // its key is void, and it may apply with another
	Verdict  lineage.Verdict // otherwise
	Latest   uint64          // the incarnation that had the latest link
}

// link is one end of a connection.
type link struct {
	id          uint64 // later connections have higher ones
	peer        string // in the network
	incarnation uint64 // of the peer; 0: it has not accepted yet
	admission   uint64 // of the worker
	worker      string // its name, at the server's end
	stalled     bool   // behind a frame that is too large for a narrow link
	forgotten   bool   // by the NAT in front of this end
	heard       time.Duration
}

// linkRole is what differs between the ends.
type linkRole interface {
	greeted(peer string, id uint64, g greeting)
	received(l *link, kind byte, payload []byte)
	closed(l *link)
}

// links are the ends in one agent.
type links struct {
	agent  *modelAgent
	role   linkRole
	byPeer map[string]*link
}

func (ls *links) all() (all []*link) {
	for _, peer := range slices.Sorted(maps.Keys(ls.byPeer)) {
		all = append(all, ls.byPeer[peer])
	}
	return all
}

// open adds an end, which pings until it is closed.
func (ls *links) open(l *link) {
	ls.byPeer[l.peer], l.heard = l, ls.agent.member.boot()
	ls.keepAlive(l)
}

func (ls *links) keepAlive(l *link) {
	ls.agent.lane.after(pingEvery, func() {
		switch silence := ls.agent.member.boot() - l.heard; {
		case ls.byPeer[l.peer] != l:
		case silence >= deadAfter:
			ls.agent.member.world.probe(probeLinkSilent)
			ls.close(l, "no answer to a ping")
		default:
			ls.send(l, linkPing, "link ping", nil)
			ls.keepAlive(l)
		}
	})
}

// close ends a link, and tells the other end.
func (ls *links) close(l *link, why string) {
	ls.send(l, linkClose, "link close", nil)
	ls.forget(l, why)
}

func (ls *links) forget(l *link, why string) {
	m := ls.agent.member
	if l.incarnation != 0 {
		m.world.note(Noted, m.name, "link", nil, "to %s is down: %s", l.peer, why)
	}
	delete(ls.byPeer, l.peer)
	ls.role.closed(l)
}

// reset is what the kernel does with the connections of an agent that has ended.
func (ls *links) reset() {
	for _, l := range ls.all() {
		ls.send(l, linkClose, "link close", nil)
	}
}

func (ls *links) send(l *link, kind byte, what string, payload []byte) {
	m, w := ls.agent.member, ls.agent.member.world
	l.stalled = w.net.Narrowed(m.name, l.peer) && (l.stalled || frameOverhead+linkHeader+len(payload) > netsim.MaxThin)
	if l.stalled || l.forgotten {
		w.drop(netsim.Frame{From: m.name, To: l.peer}, what, "on a dead link", w.current)
		return
	}
	w.transmit(m.name, l.peer, frameLink, what, linkFrame(kind, l.id, payload), netsim.Frame{})
}

func linkFrame(kind byte, id uint64, payload []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{kind}, id), payload...)
}

// refuseLink answers a frame for a connection that does not exist.
func (m *member) refuseLink(peer string, frame []byte) {
	if frame[0] != linkClose {
		m.world.transmit(
			m.name, peer, frameLink, "link close", append([]byte{linkClose}, frame[1:linkHeader]...), netsim.Frame{},
		)
	}
}

func (ls *links) receive(peer string, frame []byte) {
	id := binary.BigEndian.Uint64(frame[1:])
	kind := frame[0]
	payload := frame[linkHeader:]
	l := ls.byPeer[peer]
	known := l != nil && l.id == id
	switch {
	case known && l.forgotten:
	case kind == linkDial && !known, (kind == linkAccept || kind == linkRefuse) && known && l.incarnation == 0:
		var g greeting
		if json.Unmarshal(payload, &g) == nil {
			ls.role.greeted(peer, id, g)
		}
	case !known:
		ls.agent.member.refuseLink(peer, frame)
	case kind == linkClose:
		ls.forget(l, "closed by the other end")
	case l.incarnation != 0:
		l.heard = ls.agent.member.boot()
		ls.role.received(l, kind, payload)
	}
}

func (g greeting) encode() []byte {
	text, _ := json.Marshal(g) // strings and numbers cannot fail
	return text
}
